package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"
)

// replay is the traffic of a load that has run.
type replay struct {
	// Each of the clients repeats the exchanges, which count as this many operations.
	exchanges           []exchange
	clients, operations int
	// If event is set, the one exchange is a write, and each operation is a watcher that receives
	// the event. A delivery has `batch` events.
	event           []byte
	watchers, batch int
}

// floor repeats the last load against a server that only returns prepared bytes. The benchmark's
// floor/server.rs describes the protocol.
type floor struct {
	api
	replay
	watches []io.Reader
}

func addFloor(steps map[string]step, a *api, servers []server) {
	f := floor{api: api{servers: servers, time: a.time, shared: a.shared}}
	steps["floor"] = f.run
	steps["prepare floor"] = func(*result) (err error) {
		if a.sample == nil {
			return errors.New("the last load has no floor")
		}
		if f.replay, err = a.sample(); err != nil {
			return err
		}
		return f.upload()
	}
}

func (f *floor) upload() error {
	if err := f.connect(f.replay.clients + f.watchers); err != nil {
		return err
	}
	for _, e := range f.exchanges {
		header := http.Header{"Floor": {"response"}, "Content-Type": e.header["Content-Type"], "Content-Encoding": e.header["Content-Encoding"]}
		if err := f.client(0).do(request{method: "PUT", path: e.request.path, body: string(e.wire), header: header}); err != nil {
			return err
		}
	}
	f.watches = nil
	ctx := f.watchContext()
	for index := range f.watchers {
		response, err := f.client(f.replay.clients+index).open(ctx, request{method: "GET", path: "/", header: http.Header{"Floor": {"watch"}}})
		if err != nil {
			return err
		}
		f.watches = append(f.watches, response.Body)
	}
	return f.client(0).do(request{method: "PUT", path: "/", body: string(bytes.Repeat(f.event, f.batch)), header: http.Header{"Floor": {"events"}}})
}

func (f *floor) run(outcome *result) error {
	if f.event != nil {
		return f.deliver(outcome)
	}
	defer func() { outcome.Operations *= f.operations }()
	return f.repeat(f.replay.clients, outcome, func(worker, _ int) error {
		for _, e := range f.exchanges {
			if err := f.client(worker).replay(e); err != nil {
				return err
			}
		}
		return nil
	})
}

// deliver keeps writers and watchers in step. The floor's writes are so fast that its deliveries
// would otherwise be far larger than the real ones.
func (f *floor) deliver(outcome *result) error {
	defer time.AfterFunc(f.time+drainTimeout, f.streams).Stop()
	events := bytes.Repeat(f.event, f.batch)
	received := make([]byte, len(events))
	defer func() { outcome.Operations *= f.batch * f.watchers }()
	return f.repeat(1, outcome, func(int, int) error {
		err := each(f.batch, f.replay.clients, func(index int) error {
			write := f.exchanges[0]
			if index == f.batch-1 {
				write.request.header = http.Header{"Floor": {"deliver"}}
			}
			return f.client(index % f.replay.clients).replay(write)
		})
		if err != nil {
			return err
		}
		for _, watch := range f.watches {
			if _, err := io.ReadFull(watch, received); err != nil || !bytes.Equal(received, events) {
				return fmt.Errorf("a watcher did not receive the prepared events: %v", err)
			}
		}
		return nil
	})
}

func (c *client) replay(e exchange) error {
	body, err := c.once(context.Background(), e.request)
	if err == nil && !bytes.Equal(body, e.wire) {
		err = fmt.Errorf("the response to %s is not the prepared one", e.request.path)
	}
	return err
}

// replayOf sends a request, and returns it as the traffic of a load.
func (a *api) replayOf(r request, clients, events int) (replay, error) {
	e, err := a.client(0).exchange(r, events)
	return replay{exchanges: []exchange{e}, clients: clients, operations: max(events, 1)}, err
}

// withEvents adds the watchers' last event, and the number of events that they got in one read.
func (r replay) withEvents(watchers []watcher) replay {
	var events, reads int64
	for index := range watchers {
		w := &watchers[index]
		events += w.events.Load()
		reads += w.reads.Load()
		if last := w.last.Load(); last != nil {
			r.event = *last
		}
	}
	r.watchers, r.batch = len(watchers), int(max((events+reads/2)/max(reads, 1), 1))
	return r
}
