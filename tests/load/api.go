package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"time"
)

// workers is the number of concurrent requests, in fixtures and in the rows that do not say otherwise.
const workers = 64

// api has the rows of part `api`. Step `prepare ROW` creates a row's objects and connections, and step `ROW` is its measured load.
type api struct {
	servers []server
	// time is the length of a timed load.
	time time.Duration
	// shared limits the connections. If it is 0, each worker and each watcher has its own.
	shared  int
	clients []*client
	created map[string]bool
	// prepared counts preparations. Each starts at the next server, so that a lone client meets them all.
	prepared int
	// streams ends the watches of the previous row.
	streams context.CancelFunc
	// sample returns the traffic of the last load, for the floor.
	sample func() (replay, error)
}

type row struct {
	fixture fixture
	clients int
	// prepare returns the load.
	prepare func(a *api, r row, outcome *result) (step, error)
}

// fixture is a set of objects in a namespace of its own.
type fixture struct {
	namespace, plural string
	count             int
	body              func(number int) string
}

var (
	existing = fixture{"existing", "configmaps", 1000, smallMap}
	watched  = fixture{"watches", "configmaps", 100, smallMap}
	listed   = fixture{"lists", "configmaps", 6000, largeMap}
)

var rows = map[string]row{
	"create":         {fixture{"creates", "configmaps", 0, smallMap}, workers, closedLoop(createObject)},
	"get":            {existing, workers, closedLoop(getObject)},
	"patch":          {existing, workers, closedLoop(patchObject)},
	"get_lone":       {existing, 1, closedLoop(getObject)},
	"patch_lone":     {existing, 1, closedLoop(patchObject)},
	"list":           {listed, 4, lists("list", plainJSON)},
	"list_protobuf":  {listed, 4, lists("list_protobuf", protobuf)},
	"list_pods":      {fixture{"pending", "pods", 2000, podFor("absent")}, 4, lists("list_pods", protobuf)},
	"watch_100":      {watched, 100 + 16, watches("100_watchers", 16, plainJSON)},
	"watch_500":      {watched, 500 + 2, watches("500_watchers", 2, plainJSON)},
	"watch_protobuf": {watched, 100 + 16, watches("protobuf", 16, protobuf)},
	"watch_start":    {existing, 500, watchStart},
	"pods":           {fixture{"scheduled", "pods", 0, podFor("default-scheduler")}, workers, bindings},
}

func (a *api) addSteps(steps map[string]step) {
	for name, r := range rows {
		steps["prepare "+name] = func(outcome *result) (err error) {
			if err = a.prepare(r); err == nil {
				steps[name], err = r.prepare(a, r, outcome)
			}
			return err
		}
	}
}

func (a *api) client(worker int) *client { return a.clients[worker%len(a.clients)] }

// watchContext lasts until the next row is prepared, because closing watches is not part of a load.
func (a *api) watchContext() (ctx context.Context) {
	ctx, a.streams = context.WithCancel(context.Background())
	return ctx
}

func (a *api) prepare(r row) error {
	a.sample = nil
	if err := a.connect(r.clients); err != nil || a.created[r.fixture.namespace] {
		return err
	}
	a.created[r.fixture.namespace] = true
	return a.create(r.fixture)
}

// connect replaces the connections.
func (a *api) connect(count int) error {
	if a.streams != nil {
		a.streams()
	}
	for _, c := range a.clients {
		c.http.CloseIdleConnections()
	}
	if a.shared > 0 {
		count = min(count, a.shared)
	}
	a.clients = nil
	for index := range count {
		a.clients = append(a.clients, a.servers[(a.prepared+index)%len(a.servers)].connect())
	}
	a.prepared++
	return each(count, 8, func(index int) error { return a.clients[index].do(request{method: "GET", path: "/version"}) })
}

func (a *api) create(f fixture) error {
	// The peer runs no controllers, which would create the account and the ConfigMap.
	in := "/api/v1/namespaces/" + f.namespace
	for _, object := range [][2]string{{"/api/v1/namespaces", f.namespace}, {in + "/serviceaccounts", "default"}, {in + "/configmaps", "kube-root-ca.crt"}} {
		if err := a.client(0).create(object[0], `{"metadata":{"name":%q}}`, object[1]); err != nil && codeOf(err) != http.StatusConflict {
			return err
		}
	}
	return each(f.count, workers, func(number int) error { return a.client(number).do(createObject(f, number)) })
}

func (f fixture) collection() string { return "/api/v1/namespaces/" + f.namespace + "/" + f.plural }

// object is the path of one of its objects. Numbers wrap around.
func (f fixture) object(number int) string { return f.collection() + "/" + objectName(number%f.count) }

// total includes `kube-root-ca.crt`.
func (f fixture) total() int {
	if f.plural == "configmaps" {
		return f.count + 1
	}
	return f.count
}

func createObject(f fixture, number int) request {
	return request{method: "POST", path: f.collection(), contentType: protobuf, accept: protobuf, body: f.body(number)}
}

func getObject(f fixture, number int) request {
	return request{method: "GET", path: f.object(number), accept: protobuf}
}

// patchObject writes the time into the object, after `sentAt`.
func patchObject(f fixture, number int) request {
	value := fmt.Sprintf(`{"turn":"%s%d"}`, sentAt, time.Now().UnixNano())
	body := `{"data":` + value + `}`
	if f.plural == "pods" {
		body = `{"metadata":{"annotations":` + value + `}}`
	}
	return request{method: "PATCH", path: f.object(number), contentType: merge, accept: protobuf, body: body}
}

func closedLoop(next func(fixture, int) request) func(*api, row, *result) (step, error) {
	return func(a *api, r row, _ *result) (step, error) {
		// A step that runs again continues the numbers, so that it creates new names.
		first := 0
		a.sample = func() (replay, error) { return a.replayOf(next(r.fixture, first), r.clients, 0) }
		return func(outcome *result) error {
			err := a.repeat(r.clients, outcome, func(worker, number int) error { return a.client(worker).do(next(r.fixture, first+number)) })
			first += outcome.Operations
			return err
		}, nil
	}
}

// repeat has each worker send its next request as soon as the last one is answered, until the time is over.
func (a *api) repeat(workers int, outcome *result, send func(worker, number int) error) error {
	var timed latencies
	var numbers atomic.Int64
	end := time.Now().Add(a.time)
	err := each(workers, workers, func(worker int) error {
		for sent, isFirst := time.Now(), true; isFirst || sent.Before(end); sent, isFirst = time.Now(), false {
			if err := send(worker, int(numbers.Add(1))-1); err != nil {
				return err
			}
			timed.add(time.Since(sent))
		}
		return nil
	})
	outcome.Operations = int(numbers.Load())
	timed.report(outcome)
	return err
}

// lists reads a whole collection, consistently, after a change of one object. It counts the items of a first list, and then compares lengths.
func lists(name, accept string) func(*api, row, *result) (step, error) {
	return func(a *api, r row, prepared *result) (step, error) {
		list := request{method: "GET", path: r.fixture.collection(), accept: accept}
		sent := time.Now()
		first, err := a.client(0).once(context.Background(), list)
		if err != nil {
			return nil, err
		}
		prepared.add(name+"_first", time.Since(sent).Seconds()*1e3, "ms")
		prepared.add(name+"_size", float64(len(first))/1e6, "MB")
		if items, err := countItems(first, accept); err != nil || items != r.fixture.total() {
			return nil, fmt.Errorf("the list has %d items instead of %d: %v", items, r.fixture.total(), err)
		}
		length := int64(len(first))
		return func(outcome *result) error {
			defer func() { outcome.Bytes = int64(outcome.Operations) * length }()
			return a.repeat(r.clients, outcome, func(worker, number int) error {
				if err := a.client(worker).do(patchObject(r.fixture, number)); err != nil {
					return err
				}
				response, err := a.client(worker).open(context.Background(), list)
				if err != nil {
					return err
				}
				defer response.Body.Close()
				// A patch never shortens an object.
				if read, err := io.Copy(io.Discard, response.Body); err != nil || read < length {
					return fmt.Errorf("a list has %d bytes instead of %d: %v", read, length, err)
				}
				return nil
			})
		}, nil
	}
}

func countItems(list []byte, contentType string) (count int, err error) {
	if !strings.HasPrefix(contentType, protobuf) {
		var decoded struct{ Items []struct{} }
		err = json.Unmarshal(list, &decoded)
		return len(decoded.Items), err
	}
	message, err := unwrap(list)
	for range fields(message, 2) {
		count++
	}
	return count, err
}
