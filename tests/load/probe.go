package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"sync/atomic"
	"time"
)

const (
	probePath  = "/api/v1/namespaces/default/configmaps/probe"
	probeEvery = 100 * time.Millisecond
)

// probe times a small write ten times a second, from step `begin-probe` to step `end-probe`.
type probe struct {
	timed   *latencies
	running sync.WaitGroup
	isDone  atomic.Bool
}

func (p *probe) begin(writer *client) error {
	p.timed = &latencies{}
	p.isDone.Store(false)
	p.running.Go(func() {
		for ; !p.isDone.Load(); time.Sleep(probeEvery) {
			sent := time.Now()
			if err := writer.patch(probePath, merge, `{"data":{"at":"%d"}}`, sent.UnixNano()); err != nil {
				failures.add(err)
			}
			p.timed.add(time.Since(sent))
		}
	})
	return nil
}

func (p *probe) end(outcome *result) error {
	if p.timed == nil {
		return errors.New("no probe runs")
	}
	p.isDone.Store(true)
	p.running.Wait()
	p.timed.report(outcome)
	return nil
}

// prober is a second process of this program, which sends the timed writes and pods. In the first, collecting the garbage of 5,000 nodes stalls every request
// for seconds. The process ends with its standard input, so with the first.
type prober struct {
	steps   io.Writer
	results *json.Decoder
}

func (p *prober) start() error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	second := exec.Command(self, os.Args[1:]...)
	second.Stderr = os.Stderr
	steps, inputErr := second.StdinPipe()
	printed, outputErr := second.StdoutPipe()
	if err := errors.Join(inputErr, outputErr, second.Start()); err != nil {
		return fmt.Errorf("failed to start the prober: %w", err)
	}
	p.steps, p.results = steps, json.NewDecoder(printed)
	return nil
}

// run has the second process run a step, and takes over its failures.
func (p *prober) run(name string) (outcome result, err error) {
	if p.steps == nil {
		return outcome, errors.New("step prepare has not run")
	}
	if _, err = io.WriteString(p.steps, name+"\n"); err == nil {
		err = p.results.Decode(&outcome)
	}
	for range outcome.Failures {
		failures.add(fmt.Errorf("the prober: %v", outcome.FirstFailures))
	}
	if outcome.Error != "" {
		err = errors.New(outcome.Error)
	}
	return outcome, err
}

// delegate returns a step that the second process runs and times.
func (p *prober) delegate(name string) step {
	return func(outcome *result) error {
		done, err := p.run(name)
		outcome.Operations, outcome.P50, outcome.P99 = done.Operations, done.P50, done.P99
		return err
	}
}

// beside runs the probe for as long as a step takes.
func (p *prober) beside(inner step) step {
	return func(outcome *result) error {
		if _, err := p.run("begin-probe"); err != nil {
			return err
		}
		err := inner(outcome)
		timed, probeErr := p.run("end-probe")
		outcome.P50, outcome.P99 = timed.P50, timed.P99
		return errors.Join(err, probeErr)
	}
}
