// Command load is the client of `make bench`. It uses Go's HTTP/2 client with client-go's settings, as nearly all Kubernetes software does.
//
//	load [flags] KUBECONFIG...
//
// Clients take the kubeconfigs in turn. It reads one step's name per line from standard input, runs the step, and prints one line of JSON. So its
// caller can measure the servers, or stop one, between two steps.
package main

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// result is what a step reports.
type result struct {
	Step       string `json:"step"`
	Operations int    `json:"operations"`
	// Seconds is the length of the step, unless the step sets it.
	Seconds float64 `json:"seconds"`
	// P50 and P99 are in milliseconds, and zero if the step timed nothing.
	P50   float64 `json:"p50"`
	P99   float64 `json:"p99"`
	Bytes int64   `json:"bytes"`
	// Extras are further figures.
	Extras []extra `json:"extras,omitempty"`
	// Failures counts the requests that failed and the watches that broke since the last step.
	Failures int `json:"failures"`
	// FirstFailures describes the first few kinds of them.
	FirstFailures []string `json:"firstFailures,omitempty"`
	// Error is set if the step did not reach its end.
	Error string `json:"error,omitempty"`
}

type extra struct {
	Name  string  `json:"name"`
	Value float64 `json:"value"`
	Unit  string  `json:"unit"`
}

func (r *result) add(name string, value float64, unit string) {
	r.Extras = append(r.Extras, extra{name, value, unit})
}

type step func(*result) error

func main() {
	var shape shape
	flag.IntVar(&shape.nodes, "nodes", 200, "simulated nodes")
	flag.IntVar(&shape.pods, "pods", 6000, "pods in all")
	flag.IntVar(&shape.replicas, "replicas", 30, "pods of each Deployment")
	flag.IntVar(&shape.namespaces, "namespaces", 10, "namespaces of the Deployments")
	flag.DurationVar(&shape.timeout, "timeout", 10*time.Minute, "limit of one step")
	rows := api{created: map[string]bool{}}
	flag.DurationVar(&rows.time, "time", 5*time.Second, "length of a row's timed load")
	flag.IntVar(&rows.shared, "connections", 0, "connections that a row's workers and watchers share; 0 gives each its own")
	sweep := grid{api: &rows}
	flag.StringVar(&sweep.filter, "cells", "", "regular expression that selects cells of the grid")
	flag.Float64Var(&sweep.scale, "scale", 1, "factor for the size of the grid's collections")
	flag.StringVar(&sweep.webhookAddress, "webhook", "127.0.0.1:0", "listen address of the grid's admission webhook")
	var floorServers []server
	flag.Func("floor", "kubeconfig of the server that returns prepared bytes", func(path string) (err error) {
		floorServers, err = readServers([]string{path})
		return err
	})
	flag.Parse()
	servers, err := readServers(flag.Args())
	if err == nil && min(shape.nodes, shape.replicas, shape.namespaces, shape.pods/max(shape.replicas, 1)) < 1 {
		err = fmt.Errorf("need at least one node, one namespace and one Deployment")
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "load:", err)
		os.Exit(2)
	}
	steps := newLife(servers, shape).steps()
	rows.servers = servers
	rows.addSteps(steps)
	sweep.addSteps(steps)
	if floorServers != nil {
		addFloor(steps, &rows, floorServers)
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		if err := json.NewEncoder(os.Stdout).Encode(run(lines.Text(), steps[lines.Text()])); err != nil {
			os.Exit(1)
		}
	}
}

func run(name string, step step) result {
	outcome := result{Step: name}
	if step == nil {
		outcome.Error = "unknown step"
		return outcome
	}
	started := time.Now()
	if err := step(&outcome); err != nil {
		outcome.Error = err.Error()
	}
	if outcome.Seconds == 0 {
		outcome.Seconds = time.Since(started).Seconds()
	}
	outcome.Failures, outcome.FirstFailures = failures.take()
	return outcome
}

type latencies struct {
	sync.Mutex
	all []time.Duration
}

func (l *latencies) add(latency time.Duration) {
	l.Lock()
	defer l.Unlock()
	l.all = append(l.all, latency)
}

func (l *latencies) report(outcome *result) {
	l.Lock()
	defer l.Unlock()
	if len(l.all) == 0 {
		return
	}
	slices.Sort(l.all)
	percentile := func(percent int) float64 { return l.all[(len(l.all)*percent+99)/100-1].Seconds() * 1e3 }
	outcome.P50, outcome.P99 = percentile(50), percentile(99)
}

// each calls do for 0 to count-1 on several goroutines, and stops at the first error.
func each(count, workers int, do func(index int) error) error {
	var next atomic.Int64
	var failed atomic.Pointer[error]
	var running sync.WaitGroup
	for range workers {
		running.Go(func() {
			for index := int(next.Add(1)) - 1; index < count && failed.Load() == nil; index = int(next.Add(1)) - 1 {
				if err := do(index); err != nil {
					failed.CompareAndSwap(nil, &err)
				}
			}
		})
	}
	running.Wait()
	if err := failed.Load(); err != nil {
		return *err
	}
	return nil
}

// until polls `missing` until it returns an empty string, which otherwise describes what is not true yet.
func until(timeout time.Duration, missing func() string) error {
	for deadline := time.Now().Add(timeout); ; time.Sleep(50 * time.Millisecond) {
		state := missing()
		if state == "" {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("after %v: %s", timeout, state)
		}
	}
}
