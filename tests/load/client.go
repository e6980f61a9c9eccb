package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"os/exec"
	"strings"
	"time"
)

const (
	plainJSON = "application/json"
	merge     = "application/merge-patch+json"
	strategic = "application/strategic-merge-patch+json"
	protobuf  = "application/vnd.kubernetes.protobuf"

	// attempts bounds the repetitions of a failed request.
	attempts = 30
)

// server is the address and the administrator's credential of a kubeconfig.
type server struct {
	url string
	tls *tls.Config
}

func readServers(kubeconfigs []string) ([]server, error) {
	if len(kubeconfigs) == 0 {
		return nil, errors.New("name at least one kubeconfig")
	}
	var servers []server
	for _, path := range kubeconfigs {
		server, err := readServer(path)
		if err != nil {
			return nil, fmt.Errorf("failed to read %s: %w", path, err)
		}
		servers = append(servers, server)
	}
	return servers, nil
}

// readServer lets kubectl parse the file, because Go's library has no YAML.
func readServer(path string) (server, error) {
	printed, err := exec.Command("kubectl", "--kubeconfig", path, "config", "view", "--raw", "--minify", "--flatten", "-o", "json").Output()
	if err != nil {
		return server{}, err
	}
	var file struct {
		Clusters [1]struct {
			Cluster struct {
				Server string
				CA     []byte `json:"certificate-authority-data"`
				Name   string `json:"tls-server-name"`
			}
		}
		Users [1]struct {
			User struct {
				Certificate []byte `json:"client-certificate-data"`
				Key         []byte `json:"client-key-data"`
			}
		}
	}
	if err := json.Unmarshal(printed, &file); err != nil {
		return server{}, err
	}
	cluster, user := file.Clusters[0].Cluster, file.Users[0].User
	identity, err := tls.X509KeyPair(user.Certificate, user.Key)
	config := &tls.Config{ServerName: cluster.Name, RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{identity}}
	config.RootCAs.AppendCertsFromPEM(cluster.CA)
	return server{strings.TrimSuffix(cluster.Server, "/"), config}, err
}

// client has one connection. Like client-go it asks for gzip, and checks a silent connection after 30 s.
type client struct {
	url  string
	http *http.Client
}

func (s server) connect() *client {
	pings := &http.HTTP2Config{SendPingTimeout: 30 * time.Second, PingTimeout: 15 * time.Second, StrictMaxConcurrentRequests: true}
	transport := &http.Transport{TLSClientConfig: s.tls.Clone(), ForceAttemptHTTP2: true, MaxConnsPerHost: 1, HTTP2: pings}
	return &client{s.url, &http.Client{Transport: transport}}
}

func (s server) as(identity tls.Certificate) server {
	config := s.tls.Clone()
	config.Certificates = []tls.Certificate{identity}
	return server{s.url, config}
}

type request struct {
	method, path, contentType, body string
	// accept defaults to JSON.
	accept string
	header http.Header
}

// open returns a successful response, whose body the caller closes.
func (c *client) open(ctx context.Context, r request) (*http.Response, error) {
	sent, err := http.NewRequestWithContext(ctx, r.method, c.url+r.path, strings.NewReader(r.body))
	if err != nil {
		return nil, err
	}
	sent.Header.Set("Accept", plainJSON)
	if r.accept != "" {
		sent.Header.Set("Accept", r.accept)
	}
	if r.contentType != "" {
		sent.Header.Set("Content-Type", r.contentType)
	}
	maps.Copy(sent.Header, r.header)
	response, err := c.http.Do(sent)
	if err != nil {
		return nil, r.failed(0, err)
	}
	if response.StatusCode/100 == 2 {
		return response, nil
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	return nil, r.failed(response.StatusCode, errors.New(messageOf(body)))
}

// once sends a request and reads its response.
func (c *client) once(ctx context.Context, r request) ([]byte, error) {
	response, err := c.open(ctx, r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	var body bytes.Buffer
	body.Grow(int(max(response.ContentLength, 0)) + bytes.MinRead)
	if _, err := body.ReadFrom(response.Body); err != nil {
		return nil, r.failed(0, err)
	}
	return body.Bytes(), nil
}

// do sends a request once, and drops its response.
func (c *client) do(r request) error {
	_, err := c.once(context.Background(), r)
	return err
}

// send repeats a request that was throttled or cut, as a kubelet does. Each such attempt counts as a failure.
func (c *client) send(r request) ([]byte, error) {
	for attempt := 1; ; attempt++ {
		body, err := c.once(context.Background(), r)
		code := codeOf(err)
		// An earlier attempt has created the object.
		if attempt > 1 && r.method == "POST" && code == http.StatusConflict {
			return nil, nil
		}
		if err == nil || (code/100 == 4 && code != http.StatusTooManyRequests) || attempt == attempts {
			return body, err
		}
		failures.add(err)
		backOff()
	}
}

func (c *client) create(path, format string, values ...any) error {
	_, err := c.send(request{method: "POST", path: path, contentType: plainJSON, body: fmt.Sprintf(format, values...)})
	return err
}

func (c *client) patch(path, kind, format string, values ...any) error {
	_, err := c.send(request{method: "PATCH", path: path, contentType: kind, body: fmt.Sprintf(format, values...)})
	return err
}

func (c *client) delete(path string) error {
	_, err := c.send(request{method: "DELETE", path: path})
	return err
}

// backOff waits for a random time, so that thousands of clients do not return at once.
func backOff() {
	time.Sleep(500*time.Millisecond + rand.N(2*time.Second))
}
