package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"time"
)

const (
	// The paced steps create this many pods a second, for this many seconds.
	pacedRate, pacedSeconds = 50, 20
	lonePods                = "/api/v1/namespaces/default/pods"
)

// bound is called when this process first sees a pod on a node: by that node, or in the prober by `watchBindings`.
func (l *life) bound(pod string) {
	if seen, isAwaited := l.awaited.LoadAndDelete(pod); isAwaited {
		close(seen.(chan struct{}))
	}
}

// watchBindings lets the prober, which has no nodes, see bindings. It ends when the watch is open.
func (l *life) watchBindings(*result) error {
	go l.writer.follow(watch{Path: lonePods, FieldSelector: "spec.nodeName!="}, func(change *event) { l.bound(change.Object.Metadata.Name) })
	return l.bindOne()
}

// bindOne creates a pod without an owner, and waits until it is bound.
func (l *life) bindOne() error {
	number := int(l.lone.Add(1))
	name, seen := fmt.Sprintf("lone-%d-%d", os.Getpid(), number), make(chan struct{})
	l.awaited.Store(name, seen)
	if err := l.admin(number).create(lonePods, `{"metadata":{"name":%q},"spec":{"containers":[%s]}}`, name, container); err != nil {
		return err
	}
	select {
	case <-seen:
		return nil
	case <-time.After(l.timeout):
		return fmt.Errorf("pod %s was not bound within %v", name, l.timeout)
	}
}

// paced times each pod from when it is due, so a stall counts for every pod that it delays.
func (l *life) paced(outcome *result) error {
	outcome.Operations = pacedRate * pacedSeconds
	var timed latencies
	defer timed.report(outcome)
	began := time.Now()
	return each(outcome.Operations, outcome.Operations, func(index int) error {
		due := began.Add(time.Duration(index) * time.Second / pacedRate)
		time.Sleep(time.Until(due))
		defer func() { timed.add(time.Since(due)) }()
		return l.bindOne()
	})
}

func (l *life) pacedByProber(outcome *result) error {
	if _, err := l.prober.run("watch-bindings"); err != nil {
		return err
	}
	err := l.prober.delegate("probe-paced")(outcome)
	// The pod of `watchBindings` starts too.
	outcome.Operations++
	return err
}

// awaitingStart also waits until the nodes have started a pod for each of the step's operations.
func (l *life) awaitingStart(inner step) step {
	return func(outcome *result) error {
		before := int(l.started.Load())
		if err := inner(outcome); err != nil {
			return err
		}
		return until(l.timeout, func() string { return lacks(int(l.started.Load())-before, outcome.Operations, "pods started") })
	}
}

// list reads all pods in one response, three times.
func (l *life) list(outcome *result) error {
	outcome.Operations = 3
	var timed latencies
	defer timed.report(outcome)
	return each(outcome.Operations, 1, func(index int) error {
		sent := time.Now()
		response, err := l.admin(index).open(context.Background(), request{method: "GET", path: "/api/v1/pods", accept: protobuf})
		if err != nil {
			return err
		}
		defer response.Body.Close()
		read, err := io.Copy(io.Discard, response.Body)
		outcome.Bytes += read
		timed.add(time.Since(sent))
		return err
	})
}

// write ends with the first acknowledged write. It follows the loss of a host, so it expects failures.
func (l *life) write(*result) error {
	return until(l.timeout, func() string {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		body := fmt.Sprintf(`{"data":{"at":"%d"}}`, time.Now().UnixNano())
		if _, err := l.writer.once(ctx, request{method: "PATCH", path: probePath, contentType: merge, body: body}); err != nil {
			return err.Error()
		}
		return ""
	})
}

// resumed waits until no watch is broken, and reports the time from the first break until then.
func (l *life) resumed(outcome *result) error {
	return until(l.timeout, func() string {
		broken, lasted := outage.state()
		outcome.Seconds = lasted.Seconds()
		if broken > 0 {
			return fmt.Sprintf("%d watches are broken", broken)
		}
		return ""
	})
}
