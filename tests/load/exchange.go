package main

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"net/http"
	"time"
)

// exchangeTimeout ends a response that lacks an event.
const exchangeTimeout = 2 * time.Minute

// exchange is a request with its response.
type exchange struct {
	request request
	header  http.Header
	// wire is the body as the server sent it, which may be compressed.
	wire, body []byte
}

// exchange reads a whole response or, if `events` is not 0, that many events of a watch.
func (c *client) exchange(r request, events int) (exchange, error) {
	ctx, cancel := context.WithTimeout(context.Background(), exchangeTimeout)
	defer cancel()
	// With this header, Go leaves the body compressed.
	r.header = http.Header{"Accept-Encoding": {"gzip"}}
	response, err := c.open(ctx, r)
	if err != nil {
		return exchange{}, err
	}
	defer response.Body.Close()
	var wire, body bytes.Buffer
	reader := io.TeeReader(response.Body, &wire)
	if response.Header.Get("Content-Encoding") == "gzip" {
		if reader, err = gzip.NewReader(reader); err != nil {
			return exchange{}, r.failed(0, err)
		}
	}
	if events == 0 {
		_, err = body.ReadFrom(reader)
	} else {
		stream, w := bufio.NewReader(io.TeeReader(reader, &body)), watcher{accept: r.accept}
		for ; events > 0 && err == nil; events-- {
			_, err = w.next(stream)
		}
	}
	if err != nil {
		return exchange{}, r.failed(0, fmt.Errorf("%w after %.300s", err, body.Bytes()))
	}
	return exchange{r, response.Header, wire.Bytes(), body.Bytes()}, nil
}
