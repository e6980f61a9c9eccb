package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

// keptKinds bounds the kinds of failure that one step describes. Further ones are only counted.
const keptKinds = 8

// failedRequest is a request that was refused or cut, or a watch that broke.
type failedRequest struct {
	verb, path string
	// code is the HTTP status, or 0 without a response.
	code  int
	cause error
}

func (r request) failed(code int, cause error) error {
	path, query, _ := strings.Cut(r.path, "?")
	if strings.Contains(query, "watch=true") {
		return failedRequest{"WATCH", path, code, cause}
	}
	return failedRequest{r.method, path, code, cause}
}

func (f failedRequest) kind() string {
	if f.code == 0 {
		return fmt.Sprintf("%s %s, no status", f.verb, resourceOf(f.path))
	}
	return fmt.Sprintf("%s %s, status %d", f.verb, resourceOf(f.path), f.code)
}

func (f failedRequest) Error() string {
	return fmt.Sprintf("%s: %.400q (%s)", f.kind(), f.cause.Error(), f.path)
}

func (f failedRequest) Unwrap() error { return f.cause }

// codeOf returns the HTTP status of an error, or 0.
func codeOf(err error) int {
	failed, _ := errors.AsType[failedRequest](err)
	return failed.code
}

// resourceOf returns a path's resource with its subresource, such as pods/status.
func resourceOf(path string) string {
	parts, prefix := strings.Split(strings.TrimPrefix(path, "/"), "/"), 2
	if parts[0] == "apis" {
		prefix = 3
	}
	if len(parts) <= prefix {
		return path
	}
	if parts = parts[prefix:]; parts[0] == "namespaces" && len(parts) > 2 {
		parts = parts[2:]
	}
	if len(parts) > 2 {
		return parts[0] + "/" + parts[2]
	}
	return parts[0]
}

// messageOf returns the message of a Status in JSON or protobuf, and any other body as it is.
func messageOf(body []byte) string {
	if status, err := unwrap(body); err == nil {
		return string(at(status, 3))
	}
	var status struct{ Message string }
	if json.Unmarshal(body, &status) == nil && status.Message != "" {
		return status.Message
	}
	return string(body)
}

// failures collects what went wrong in any goroutine.
var failures failureLog

type failureLog struct {
	sync.Mutex
	count int
	kinds []failureKind
}

// failureKind has the failures of one verb, resource and status.
type failureKind struct {
	name, first string
	count       int
}

func (log *failureLog) add(err error) {
	name := err.Error()
	if failed, isRequest := errors.AsType[failedRequest](err); isRequest {
		name = failed.kind()
	}
	log.Lock()
	defer log.Unlock()
	log.count++
	if index := slices.IndexFunc(log.kinds, func(kind failureKind) bool { return kind.name == name }); index >= 0 {
		log.kinds[index].count++
	} else if len(log.kinds) < keptKinds {
		log.kinds = append(log.kinds, failureKind{name, err.Error(), 1})
	}
}

// take returns the number of failures since the last call, and the first of each kind.
func (log *failureLog) take() (count int, first []string) {
	log.Lock()
	defer log.Unlock()
	for _, kind := range log.kinds {
		first = append(first, fmt.Sprintf("%d x %s", kind.count, kind.first))
	}
	count, log.count, log.kinds = log.count, 0, nil
	return count, first
}

// outage follows the watches that have broken and are not open again.
var outage watchOutage

type watchOutage struct {
	sync.Mutex
	broken int
	// The first break, and the last break or resumption.
	first, last time.Time
}

func (o *watchOutage) note(isBroken bool) {
	o.Lock()
	defer o.Unlock()
	if o.last = time.Now(); o.first.IsZero() {
		o.first = o.last
	}
	if isBroken {
		o.broken++
	} else {
		o.broken--
	}
}

func (o *watchOutage) state() (broken int, lasted time.Duration) {
	o.Lock()
	defer o.Unlock()
	return o.broken, o.last.Sub(o.first)
}
