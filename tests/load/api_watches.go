package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// sentAt precedes the time of a write in its object.
	sentAt = "sent-at-"
	// One watcher in this many reads that time.
	sampled = 23
	// An event that has not arrived this long after the last write is lost.
	drainTimeout = time.Minute
)

// watcher splits a watch into events, and decodes only the last one, if it has to resume.
type watcher struct {
	client       *client
	path, accept string
	// from is the version at which the body starts.
	from    string
	body    io.ReadCloser
	events  atomic.Int64
	resumes atomic.Int64
	// reads estimates the server's deliveries.
	reads atomic.Int64
	last  atomic.Pointer[[]byte]
}

func (w *watcher) Read(buffer []byte) (int, error) {
	defer w.reads.Add(1)
	return w.body.Read(buffer)
}

func (w *watcher) open(ctx context.Context, from string) error {
	response, err := w.client.open(ctx, request{method: "GET", path: w.path + "&resourceVersion=" + from, accept: w.accept})
	if err == nil {
		w.from, w.body = from, response.Body
	}
	return err
}

// run reads until the context ends. Kubernetes ends a watch that falls behind, so it resumes as client-go does.
func (w *watcher) run(ctx context.Context, handle func(event []byte)) {
	for {
		var last []byte
		for reader := bufio.NewReaderSize(w, 32<<10); ; {
			event, err := w.next(reader)
			if err != nil {
				break
			}
			last = event
			w.last.Store(&event)
			handle(event)
			w.events.Add(1)
		}
		w.body.Close()
		from, err := w.from, ctx.Err()
		// A resumed watch can fall behind again before its first event.
		if last != nil {
			from, err = versionOf(last, w.accept)
		}
		if err == nil {
			w.resumes.Add(1)
			err = w.open(ctx, from)
		}
		if err != nil {
			if ctx.Err() == nil {
				failures.add(fmt.Errorf("a watch ended: %w", err))
			}
			return
		}
	}
}

func (w *watcher) next(reader *bufio.Reader) ([]byte, error) {
	if strings.HasPrefix(w.accept, protobuf) {
		return readFrame(reader)
	}
	return reader.ReadBytes('\n')
}

// protobufObject returns the message of a watch event's object.
func protobufObject(event []byte) []byte {
	object, _ := unwrap(at(event, 2, 1))
	return object
}

func versionOf(raw []byte, contentType string) (version string, err error) {
	if strings.HasPrefix(contentType, protobuf) {
		version = string(at(protobufObject(raw), 1, 6))
	} else if decoded := (event{}); json.Unmarshal(raw, &decoded) == nil {
		version = decoded.Object.Metadata.ResourceVersion
	}
	if version == "" {
		err = errors.New("its last event has no version")
	}
	return version, err
}

func (a *api) currentVersion(collection string) (string, error) {
	var list struct {
		Metadata struct{ ResourceVersion string }
	}
	body, err := a.client(0).once(context.Background(), request{method: "GET", path: collection + "?limit=1"})
	if err == nil {
		err = json.Unmarshal(body, &list)
	}
	return list.Metadata.ResourceVersion, err
}

// age is the time since the write that an event shows, if it has one.
func age(event []byte) (time.Duration, bool) {
	_, rest, found := bytes.Cut(event, []byte(sentAt))
	// Nanoseconds since 1970 have 19 digits.
	nanos, err := strconv.ParseInt(string(rest[:min(len(rest), 19)]), 10, 64)
	return time.Since(time.Unix(0, nanos)), found && err == nil
}

func untilAllHave(watchers []watcher, events int) error {
	return until(drainTimeout, func() string {
		for index := range watchers {
			if missing := lacks(int(watchers[index].events.Load()), events, "events reached a watcher"); missing != "" {
				return missing
			}
		}
		return ""
	})
}

// watches has writers patch as fast as they can. An operation is one event that reaches one watcher, and every watcher must get every event.
func watches(suffix string, writers int, accept string) func(*api, row, *result) (step, error) {
	return func(a *api, r row, _ *result) (step, error) {
		// A controller that is still filling the new namespace would add events.
		time.Sleep(time.Second)
		from, err := a.currentVersion(r.fixture.collection())
		if err != nil {
			return nil, err
		}
		var timed latencies
		ctx, watchers := a.watchContext(), make([]watcher, r.clients-writers)
		for index := range watchers {
			w := &watchers[index]
			w.client, w.path, w.accept = a.client(writers+index), r.fixture.collection()+"?watch=true", accept
			if err := w.open(ctx, from); err != nil {
				return nil, err
			}
			go w.run(ctx, func(event []byte) {
				if index%sampled != 0 {
					return
				}
				if latency, isTimed := age(event); isTimed {
					timed.add(latency)
				}
			})
		}
		a.sample = func() (replay, error) {
			write, err := a.replayOf(patchObject(r.fixture, 0), writers, 0)
			return write.withEvents(watchers), err
		}
		return func(outcome *result) error {
			var writes result
			err := a.repeat(writers, &writes, func(worker, number int) error { return a.client(worker).do(patchObject(r.fixture, number)) })
			if err != nil {
				return err
			}
			err = untilAllHave(watchers, writes.Operations)
			resumes := int64(0)
			for index := range watchers {
				resumes += watchers[index].resumes.Load()
			}
			outcome.Operations = writes.Operations * len(watchers)
			outcome.add("watch_writes_"+suffix, float64(writes.Operations)/a.time.Seconds(), "1/s")
			outcome.add("watch_resumes_"+suffix, float64(resumes), "watches")
			timed.report(outcome)
			return err
		}, nil
	}
}

// watchStart starts all watchers at once on existing objects, and then changes one. Its latency is that of the new event.
func watchStart(a *api, r row, _ *result) (step, error) {
	a.sample = func() (replay, error) {
		return a.replayOf(request{method: "GET", path: r.fixture.collection() + "?watch=true", accept: protobuf}, r.clients, r.fixture.total())
	}
	return func(outcome *result) error {
		var timed latencies
		var synced atomic.Int64
		ctx, watchers, started, objects := a.watchContext(), make([]watcher, r.clients), time.Now(), int64(r.fixture.total())
		err := each(len(watchers), len(watchers), func(index int) error {
			w := &watchers[index]
			w.client, w.path, w.accept = a.client(index), r.fixture.collection()+"?watch=true", protobuf
			if err := w.open(ctx, ""); err != nil {
				return err
			}
			go w.run(ctx, func(event []byte) {
				if before := w.events.Load(); before == objects-1 {
					synced.Store(int64(time.Since(started)))
				} else if before == objects {
					latency, _ := age(event)
					timed.add(latency)
				}
			})
			return nil
		})
		if err != nil {
			return err
		}
		outcome.add("watch_start_established", time.Since(started).Seconds()*1e3, "ms")
		if err := a.client(0).do(patchObject(r.fixture, 0)); err != nil {
			return err
		}
		err = untilAllHave(watchers, int(objects)+1)
		outcome.Operations = len(watchers) * (int(objects) + 1)
		outcome.add("watch_start_synced", time.Duration(synced.Load()).Seconds()*1e3, "ms")
		timed.report(outcome)
		return err
	}, nil
}

// bindings creates pods and watches the scheduler bind them. The nodes are only objects, so no pod starts.
func bindings(a *api, r row, _ *result) (step, error) {
	// Both sides get the same number of pods, because a scheduler's work depends on how full the nodes are. They have room for 33,000.
	const nodes, podsPerSecond, maxPods = 300, 600, 30000
	count := min(int(a.time.Seconds())*podsPerSecond, maxPods)
	if err := each(nodes, workers, func(number int) error { return addNode(a.client(number), number) }); err != nil {
		return nil, fmt.Errorf("failed to create the nodes: %w", err)
	}
	from, err := a.currentVersion(r.fixture.collection())
	if err != nil {
		return nil, err
	}
	var sent sync.Map
	var timed latencies
	var bound atomic.Int64
	ctx := a.watchContext()
	w := &watcher{client: a.servers[0].connect(), path: r.fixture.collection() + "?watch=true&fieldSelector=spec.nodeName%21%3D", accept: protobuf}
	if err := w.open(ctx, from); err != nil {
		return nil, err
	}
	go w.run(ctx, func(event []byte) {
		if began, isNew := sent.LoadAndDelete(string(at(protobufObject(event), 1, 1))); isNew {
			timed.add(time.Since(began.(time.Time)))
			bound.Add(1)
		}
	})
	bind := func(first, count int) error {
		err := each(count, workers, func(index int) error {
			sent.Store(objectName(first+index), time.Now())
			return a.client(index).do(createObject(r.fixture, first+index))
		})
		if err != nil {
			return err
		}
		return until(5*time.Minute, func() string { return lacks(int(bound.Load()), first+count, "pods were bound") })
	}
	// One pod shows that the scheduler has started and knows the nodes.
	err = bind(0, 1)
	timed.all = nil
	return func(outcome *result) error {
		outcome.Operations = count
		defer timed.report(outcome)
		return bind(1, count)
	}, err
}

func addNode(c *client, number int) error {
	const room = `{"cpu":"16","memory":"64Gi","pods":"110","ephemeral-storage":"100Gi"}`
	name, now := objectName(number), time.Now().UTC().Format(time.RFC3339)
	labels := fmt.Sprintf(`{"kubernetes.io/hostname":%q,"kubernetes.io/os":"linux","topology.kubernetes.io/zone":"zone-%d"}`, name, number%3)
	ready := fmt.Sprintf(`{"type":"Ready","status":"True","reason":"KubeletReady","lastHeartbeatTime":%q,"lastTransitionTime":%[1]q}`, now)
	err := c.create("/api/v1/nodes", `{"metadata":{"name":%q,"labels":%s},"status":{"capacity":%s,"allocatable":%s,"conditions":[%s]}}`, name, labels, room, room, ready)
	if err != nil {
		return err
	}
	// Admission taints a new node as not ready, and the peer has no controller that removes the taint.
	return c.patch("/api/v1/nodes/"+name, merge, `{"spec":{"taints":null}}`)
}
