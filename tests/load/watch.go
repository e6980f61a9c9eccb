package main

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"
)

// feedType is the media type of Wheelhouse's feeds: frames of a length and gzipped watch events. Other servers answer with a plain watch.
const feedType = "application/vnd.wheelhouse.feed"

// watch is one line of agent-watches.json.
type watch struct {
	Path, FieldSelector, LabelSelector string
	Feed                               bool
}

// event has the fields that the load reads, of any kind.
type event struct {
	Type   string
	Object struct {
		Code     int
		Message  string
		Metadata struct {
			Name, Namespace, UID, ResourceVersion, DeletionTimestamp string
			Generation                                               int
		}
		Spec struct {
			Replicas int
			PodCIDR  string
		}
		// An object, but a string in an ERROR event.
		Status    json.RawMessage
		Endpoints []struct{ Conditions struct{ Ready bool } }
	}
}

// restarted is the type of a made-up event: the objects so far no longer count, and all are sent again.
const restarted = "RESTARTED"

// follow keeps a watch open for ever, as an informer does. Without `handle` it reads the stream and decodes as little as it can, so that
// thousands of nodes leave the CPU to the servers.
func (c *client) follow(w watch, handle func(*event)) {
	from, isBroken := "", false
	setBroken := func(now bool) {
		if now != isBroken {
			isBroken = now
			outage.note(now)
		}
	}
	for {
		if from == "" && handle != nil {
			handle(&event{Type: restarted})
		}
		err := c.stream(w, &from, func() { setBroken(false) }, handle)
		if codeOf(err) == http.StatusGone {
			from = ""
		}
		if err == io.EOF {
			continue
		}
		failed, isRequest := errors.AsType[failedRequest](err)
		if !isRequest {
			failed.cause = err
		}
		failed.verb, failed.path = "WATCH", w.Path
		failures.add(failed)
		setBroken(true)
		backOff()
	}
}

// stream reads one response, and moves `from` to where the next one can resume.
func (c *client) stream(w watch, from *string, opened func(), handle func(*event)) error {
	query := url.Values{"watch": {"true"}, "allowWatchBookmarks": {"true"}, "resourceVersion": {*from}}
	if *from == "" {
		query.Set("sendInitialEvents", "true")
		query.Set("resourceVersionMatch", "NotOlderThan")
	}
	for name, selector := range map[string]string{"fieldSelector": w.FieldSelector, "labelSelector": w.LabelSelector} {
		if selector != "" {
			query.Set(name, selector)
		}
	}
	accept := plainJSON
	if w.Feed && handle == nil {
		// kube-proxy and network plugins ask Kubernetes for protobuf, which costs it less.
		accept = feedType + ", " + protobuf
	} else if w.Feed {
		accept = feedType + ", " + plainJSON
	}
	response, err := c.open(context.Background(), request{method: "GET", path: w.Path + "?" + query.Encode(), accept: accept})
	if err != nil {
		return err
	}
	defer response.Body.Close()
	opened()
	switch contentType := response.Header.Get("Content-Type"); {
	case strings.HasPrefix(contentType, feedType):
		return readFeed(response.Body, from, handle)
	case strings.HasPrefix(contentType, protobuf):
		return skimProtobuf(response.Body, from)
	default:
		return readEvents(response.Body, from, handle)
	}
}

// readEvents returns io.EOF at a clean end.
func readEvents(body io.Reader, from *string, handle func(*event)) error {
	for decoder := json.NewDecoder(body); ; {
		var next event
		if err := decoder.Decode(&next); err != nil {
			return err
		}
		if next.Type == "ERROR" {
			return failedRequest{code: next.Object.Code, cause: errors.New(next.Object.Message)}
		}
		// Initial events are not in the order of their versions, and end with a bookmark.
		if next.Type == "BOOKMARK" || *from != "" {
			*from = next.Object.Metadata.ResourceVersion
		}
		if next.Type != "BOOKMARK" && handle != nil {
			handle(&next)
		}
	}
}

// skimProtobuf reads only the events' versions. kube-apiserver closes a watch that falls behind, and an informer then resumes it. Starting again
// would cost kube-apiserver all objects.
func skimProtobuf(body io.Reader, from *string) error {
	for {
		frame, err := readFrame(body)
		if err != nil {
			return err
		}
		object, err := unwrap(at(frame, 2, 1))
		if err != nil {
			return err
		}
		switch kind := string(at(frame, 1)); {
		case kind == "ERROR":
			failed := failedRequest{cause: errors.New(string(at(object, 3)))}
			if reason := string(at(object, 4)); reason == "Expired" || reason == "Gone" {
				failed.code = http.StatusGone
			}
			return failed
		case kind == "BOOKMARK" || *from != "":
			*from = string(at(object, 1, 6))
		}
	}
}

// readFeed decodes every frame if there is a handler, and otherwise only the last one, whose bookmark says where to resume.
func readFeed(body io.Reader, from *string, handle func(*event)) error {
	var last []byte
	for {
		frame, err := readFrame(body)
		if err != nil {
			if last != nil {
				*from = ""
				if failed := decodeFrame(last, from, nil); failed != nil {
					return failed
				}
			}
			return err
		}
		if handle == nil {
			last = frame
		} else if err := decodeFrame(frame, from, handle); err != nil {
			return err
		}
	}
}

func readFrame(body io.Reader) ([]byte, error) {
	var length [4]byte
	if _, err := io.ReadFull(body, length[:]); err != nil {
		return nil, err
	}
	frame := make([]byte, binary.BigEndian.Uint32(length[:]))
	_, err := io.ReadFull(body, frame)
	return frame, err
}

func decodeFrame(frame []byte, from *string, handle func(*event)) error {
	lines, err := gzip.NewReader(bytes.NewReader(frame))
	if err == nil {
		err = readEvents(lines, from, handle)
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}
