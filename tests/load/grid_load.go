package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
)

var errOutOfStock = errors.New("the stocked objects are used up")

// cellLoad sends a cell's requests, and checks each response.
type cellLoad struct {
	*grid
	cell
	kind      kind
	namespace string
	// template is the request with the placeholders that change each time.
	template request
	// form is that of the responses. A watch cell's own form is that of its events.
	form          form
	inStock       int
	started, done atomic.Int64
	// last has each of the cell's own objects as the server last returned it.
	last [ownObjects][]byte
	// sent counts each client's operations.
	sent     [gridClients]int
	latest   atomic.Pointer[[]exchange]
	watchers []watcher
}

func (l *cellLoad) prepare() error {
	if l.admission != "" && !l.created[l.admission] {
		l.created[l.admission] = true
		if err := l.configure(l.admission); err != nil {
			return err
		}
	}
	if l.on == own {
		if err := l.populate(l.kind, l.namespace, ownObjects); err != nil {
			return err
		}
	}
	if err := l.prepareTemplate(); err != nil {
		return err
	}
	switch {
	case l.on == stocked:
		return nil
	case l.watch != "":
		return l.startWatchers()
	case l.admission != "" || l.kinds == "":
		return untilAllServe(l.operate)
	}
	warmUps := 1
	if l.body == "{last}" {
		warmUps = ownObjects / gridClients
	} else if l.verb == "list" || l.verb == "list_any_version" || l.verb == "list_pages" {
		// Wheelhouse caches a list when it is repeated.
		warmUps = 2
	}
	return each(gridClients, gridClients, func(worker int) (err error) {
		for count := 0; count < warmUps && err == nil; count++ {
			err = l.operate(worker)
		}
		return err
	})
}

func (l *cellLoad) prepareTemplate() error {
	method, path, _ := strings.Cut(l.request, " ")
	if l.form = forms[l.forms]; l.watch != "" {
		l.form = forms["json"]
	}
	list := ""
	if strings.HasPrefix(l.verb, "list") {
		list = "List"
	}
	if strings.HasPrefix(path, "{name}") {
		path = l.kind.collection(l.namespace) + "/" + path
	} else if !strings.HasPrefix(path, "/") {
		path = l.kind.collection(l.namespace) + path
	}
	manifest := l.kind.manifest()
	values := strings.NewReplacer("{object}", manifest, "{unchanged}", strings.ReplaceAll(manifest, "{turn}", fill("{turn}", 0, 0)),
		"{status}", l.kind.statusManifest(), "{page}", strconv.Itoa(l.size()/10), "{List}", list)
	l.template = request{method: method, path: values.Replace(path), contentType: l.patch, body: values.Replace(l.body), accept: values.Replace(l.form.accept)}
	if l.patch == "" && l.body != "" {
		l.template.contentType = l.form.accept
	}
	if l.template.contentType != protobuf || l.body != "{object}" {
		return nil
	}
	// A dry run encodes the manifest.
	dryRun := request{method: "POST", path: path + "?dryRun=All", contentType: plainJSON, body: fill(manifest, 0, 0), accept: protobuf}
	encoded, err := l.client(0).send(dryRun)
	l.template.body = strings.ReplaceAll(string(encoded), fill("{name}", 0, 0), "{name}")
	return err
}

func (l *cellLoad) stock(outcome *result) error {
	if l.on != stocked {
		return nil
	}
	defer func() { l.inStock += outcome.Operations }()
	return l.repeat(gridClients, outcome, func(_, number int) error { return l.apply(l.kind, l.namespace, l.inStock+number) })
}

func (l *cellLoad) run(outcome *result) error {
	before := l.done.Load()
	// Running out must not hide another client's failure.
	err := l.repeat(gridClients, outcome, func(worker, _ int) error {
		err := l.operate(worker)
		if err != nil && err != errOutOfStock {
			failures.add(err)
		}
		return err
	})
	outcome.Operations = int(l.done.Load() - before)
	if err != nil || l.watch == "" {
		return nil
	}
	outcome.Operations *= l.audience()
	return until(drainTimeout, func() string {
		events := 0
		for index := range l.watchers {
			events += int(l.watchers[index].events.Load())
		}
		return lacks(events, int(l.done.Load())*l.audience(), "events arrived")
	})
}

// operate sends one request, or one for each page of a list.
func (l *cellLoad) operate(worker int) error {
	object, turn := int(l.started.Add(1))-1, int(l.turn.Add(1))
	switch {
	case l.on == collection:
		object %= l.size()
	case l.on == own:
		object = (worker + gridClients*l.sent[worker]) % ownObjects
	case l.on == stocked && object >= l.inStock:
		return errOutOfStock
	}
	l.sent[worker]++
	r := l.template
	r.path, r.body = fill(r.path, object, turn), fill(r.body, object, turn)
	var exchanges []exchange
	var err error
	if l.body == "{last}" {
		exchanges, err = l.update(l.client(worker), r, object, turn)
	} else {
		exchanges, err = l.pages(l.client(worker), r)
	}
	if err != nil {
		return err
	}
	if err := l.check(exchanges, fill(l.want, object, turn)); err != nil {
		return r.failed(0, err)
	}
	l.latest.Store(&exchanges)
	l.done.Add(1)
	return nil
}

// update reads the object again after a conflict with a controller. That adds to the cost of the
// one operation.
func (l *cellLoad) update(c *client, r request, object, turn int) (_ []exchange, err error) {
	for attempt := 1; ; attempt++ {
		if l.last[object] == nil {
			path := fill(l.kind.collection(l.namespace)+"/{name}", object, turn)
			if l.last[object], err = c.once(context.Background(), request{method: "GET", path: path, accept: r.accept}); err != nil {
				return nil, err
			}
		}
		r.body = turns.ReplaceAllLiteralString(string(l.last[object]), fill("{turn}", object, turn))
		e, err := c.exchange(r, 0)
		l.last[object] = e.body
		if codeOf(err) != http.StatusConflict || attempt == attempts {
			return []exchange{e}, err
		}
	}
}

func (l *cellLoad) pages(c *client, r request) (all []exchange, _ error) {
	events := 0
	if strings.Contains(r.path, "watch=true") {
		events = l.size()
	}
	for first := r.path; ; {
		e, err := c.exchange(r, events)
		all = append(all, e)
		if err != nil || !strings.Contains(first, "limit=") {
			return all, err
		}
		token := continueToken(e.body)
		if token == "" {
			return all, nil
		}
		r.path = first + "&continue=" + url.QueryEscape(token)
	}
}

var continueField = regexp.MustCompile(`"continue":"([^"]*)"`)

func continueToken(list []byte) string {
	if message, err := unwrap(list); err == nil {
		return string(at(message, 1, 3))
	}
	if found := continueField.FindSubmatch(list); found != nil {
		return string(found[1])
	}
	return ""
}

func (l *cellLoad) check(exchanges []exchange, want string) error {
	objects := 0
	mediaType, _, _ := strings.Cut(l.form.accept, ";")
	for _, e := range exchanges {
		// kube-apiserver sends the index of OpenAPI documents as text/plain.
		if got := e.header.Get("Content-Type"); !strings.HasPrefix(got, mediaType) && e.request.path != "/openapi/v3" {
			return fmt.Errorf("the response is %s instead of %s", got, mediaType)
		}
		for _, wanted := range []string{want, l.form.want} {
			if !bytes.Contains(e.body, []byte(wanted)) && !strings.Contains(strings.Join(e.header["Warning"], ""), wanted) {
				return fmt.Errorf("the response lacks %s: %.300s", wanted, e.body)
			}
		}
		objects += bytes.Count(e.body, []byte(marker))
	}
	wanted, isCounted := map[amount]int{oneObject: 1, allObjects: l.size(), oneTeam: l.size() / teams}[l.objects]
	if isCounted && objects != wanted {
		return fmt.Errorf("the response has %d objects instead of %d", objects, wanted)
	}
	return nil
}

func (l *cellLoad) startWatchers() error {
	path, events := l.kind.collection(l.namespace), forms[l.forms]
	from, err := l.currentVersion(path)
	if err != nil {
		return err
	}
	ctx := l.watchContext()
	l.watchers = make([]watcher, gridWatchers)
	for index := range l.watchers {
		w := &l.watchers[index]
		w.client, w.path = l.client(gridClients+index), path+fill(l.watch, index*ownObjects/gridWatchers, 0)
		w.accept = strings.ReplaceAll(events.accept, "{List}", "")
		if err := w.open(ctx, from); err != nil {
			return err
		}
		go w.run(ctx, func(event []byte) {
			for _, wanted := range []string{"MODIFIED", marker, events.want} {
				// The deletions of step `clean` can overtake the end of the watch.
				if ctx.Err() == nil && !bytes.Contains(event, []byte(wanted)) {
					failures.add(fmt.Errorf("an event lacks %q: %.100q", wanted, event))
				}
			}
		})
	}
	return nil
}

// audience is the number of watchers that see one write.
func (l *cellLoad) audience() int {
	if strings.Contains(l.watch, "{name}") {
		return len(l.watchers) / ownObjects
	}
	return len(l.watchers)
}

func (l *cellLoad) replay() (replay, error) {
	latest := l.latest.Load()
	if latest == nil {
		return replay{}, errors.New("the cell has not run")
	}
	traffic := replay{exchanges: *latest, clients: gridClients, operations: 1}.withEvents(l.watchers)
	traffic.watchers = l.audience()
	return traffic, nil
}

func (l *cellLoad) clean(*result) error {
	if l.streams != nil {
		l.streams()
	}
	// Namespaces cannot be deleted as a collection, and only one cell creates any.
	if l.on == collection || l.kinds == "namespace" {
		return nil
	}
	all := l.kind.collection(l.namespace) + "?labelSelector=team"
	return l.client(0).do(request{method: "DELETE", path: all, contentType: plainJSON, body: `{"kind":"DeleteOptions","apiVersion":"v1","gracePeriodSeconds":0}`})
}
