package main

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	cryptorand "crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	_ "embed"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"
)

const (
	leaseEvery  = 10 * time.Second
	statusEvery = 5 * time.Minute
	leases      = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
	csrs        = "/apis/certificates.k8s.io/v1/certificatesigningrequests"
)

// agentWatches lists the watches of the real agent. A test that starts one keeps the two equal.
//
//go:embed agent-watches.json
var agentWatches []byte

// node is a kubelet without containers. It has its own certificate and connection, and reports each of its pods as ready at once.
type node struct {
	life   *life
	index  int
	name   string
	client *client
	// pods is true for those that it has stopped, by uid.
	pods      map[string]bool
	addresses int
}

func (l *life) join(index int) error {
	n := &node{life: l, index: index, name: fmt.Sprintf("life-%05d", index), pods: map[string]bool{}}
	identity, err := certify(l.admin(index), n.name)
	if err != nil {
		return err
	}
	n.client = l.servers[index%len(l.servers)].as(identity).connect()
	labels := fmt.Sprintf(`{"kubernetes.io/hostname":%q,"kubernetes.io/os":"linux","topology.kubernetes.io/zone":"z%d"}`, n.name, index%3)
	if err := n.client.create("/api/v1/nodes", `{"apiVersion":"v1","kind":"Node","metadata":{"name":%q,"labels":%s},"status":%s}`, n.name, labels, n.status()); err != nil {
		return err
	}
	var watches []watch
	if err := json.Unmarshal([]byte(strings.ReplaceAll(string(agentWatches), "$NODE", n.name)), &watches); err != nil {
		return err
	}
	for _, w := range watches {
		var handle func(*event)
		if strings.HasPrefix(w.FieldSelector, "spec.nodeName=") && strings.HasSuffix(w.Path, "/pods") {
			handle = n.runPod
		} else if index < len(l.witnesses) && strings.HasSuffix(w.Path, "/endpointslices") {
			handle = l.witnesses[index].handle
		}
		go n.client.follow(w, handle)
	}
	go n.beat()
	return nil
}

// certify has the cluster sign a certificate for a node.
func certify(admin *client, name string) (tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), cryptorand.Reader)
	if err != nil {
		return tls.Certificate{}, err
	}
	subject := pkix.Name{CommonName: "system:node:" + name, Organization: []string{"system:nodes"}}
	der, err := x509.CreateCertificateRequest(cryptorand.Reader, &x509.CertificateRequest{Subject: subject}, key)
	if err != nil {
		return tls.Certificate{}, err
	}
	encoded := base64.StdEncoding.EncodeToString(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der}))
	spec := fmt.Sprintf(`{"request":%q,"signerName":"kubernetes.io/kube-apiserver-client-kubelet","usages":["digital signature","client auth"]}`, encoded)
	if err := admin.create(csrs, `{"apiVersion":"certificates.k8s.io/v1","kind":"CertificateSigningRequest","metadata":{"name":%q},"spec":%s}`, name, spec); err != nil {
		return tls.Certificate{}, err
	}
	// Both control planes approve it themselves, because an administrator may request a node's certificate.
	var issued *pem.Block
	err = until(time.Minute, func() string {
		var csr struct{ Status struct{ Certificate []byte } }
		body, err := admin.send(request{method: "GET", path: csrs + "/" + name})
		if err == nil && json.Unmarshal(body, &csr) == nil {
			issued, _ = pem.Decode(csr.Status.Certificate)
		}
		if issued == nil {
			return fmt.Sprintf("no certificate for %s", name)
		}
		return ""
	})
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.Certificate{Certificate: [][]byte{issued.Bytes}, PrivateKey: key}, nil
}

func (n *node) status() string {
	now := time.Now().UTC().Format(time.RFC3339)
	size := `{"cpu":"32","memory":"256Gi","pods":"110"}`
	addresses := fmt.Sprintf(`[{"type":"InternalIP","address":"198.18.%d.%d"}]`, n.index/250, n.index%250+1)
	ready := fmt.Sprintf(`{"type":"Ready","status":"True","reason":"KubeletReady","lastHeartbeatTime":%q}`, now)
	return fmt.Sprintf(`{"capacity":%s,"allocatable":%s,"addresses":%s,"conditions":[%s]}`, size, size, addresses, ready)
}

// beat renews the lease and reports the status, each at a random phase of its period. As in the agent, a slow response does not move the phase.
func (n *node) beat() {
	report := time.Now().Add(rand.N(statusEvery))
	var lease []byte
	for phase := time.Now().Add(-rand.N(leaseEvery)); ; {
		var err error
		if lease, err = n.renew(lease); err != nil {
			failures.add(err)
		}
		if time.Now().After(report) {
			report = report.Add(statusEvery)
			if err := n.client.patch("/api/v1/nodes/"+n.name+"/status", strategic, `{"status":%s}`, n.status()); err != nil {
				failures.add(err)
			}
		}
		time.Sleep(leaseEvery - time.Since(phase)%leaseEvery)
	}
}

// renew writes back the lease of the last response, as a kubelet does, and reads it only if there was none.
func (n *node) renew(lease []byte) (renewed []byte, err error) {
	path := leases + "/" + n.name
	now := time.Now().UTC().Format("2006-01-02T15:04:05.000000Z")
	if lease == nil {
		lease, err = n.client.send(request{method: "GET", path: path})
	}
	if codeOf(err) == http.StatusNotFound {
		const body = `{"metadata":{"name":%[1]q},"spec":{"holderIdentity":%[1]q,"leaseDurationSeconds":40,"renewTime":%[2]q}}`
		return n.client.send(request{method: "POST", path: leases, contentType: plainJSON, body: fmt.Sprintf(body, n.name, now)})
	}
	if err != nil {
		return nil, err
	}
	// The time has a fixed length, so the lease need not be decoded.
	_, renewTime, found := bytes.Cut(lease, []byte(`"renewTime":"`))
	if !found {
		return nil, fmt.Errorf("the lease of %s has no renewTime", n.name)
	}
	copy(renewTime, now)
	return n.client.send(request{method: "PUT", path: path, contentType: plainJSON, body: string(lease)})
}

// runPod reports a new pod as ready, and confirms the end of a deleted one.
func (n *node) runPod(change *event) {
	if change.Type == restarted {
		return
	}
	pod := change.Object.Metadata
	path := "/api/v1/namespaces/" + pod.Namespace + "/pods/" + pod.Name
	// A pod may be gone before its node writes.
	check := func(err error) {
		if err != nil && codeOf(err) != http.StatusNotFound {
			failures.add(err)
		}
	}
	isStopped, isKnown := n.pods[pod.UID]
	switch {
	case isStopped:
	case change.Type == "DELETED":
		n.pods[pod.UID] = true
		n.life.stopped.Add(1)
	case pod.DeletionTimestamp != "":
		n.pods[pod.UID] = true
		go func() {
			check(n.client.delete(path + "?gracePeriodSeconds=0"))
			n.life.stopped.Add(1)
		}()
	case !isKnown:
		n.pods[pod.UID] = false
		n.life.bound(pod.Name)
		n.addresses++
		address := fmt.Sprintf("10.%d.%d.%d", 128+n.index/256, n.index%256, n.addresses%250+2)
		go func() {
			check(n.client.patch(path+"/status", strategic, runningStatus, address, time.Now().UTC().Format(time.RFC3339)))
			n.life.started.Add(1)
		}()
	}
}

const runningStatus = `{"status":{"phase":"Running","podIP":%[1]q,"podIPs":[{"ip":%[1]q}],"startTime":%[2]q,` +
	`"conditions":[{"type":"Ready","status":"True","lastTransitionTime":%[2]q},{"type":"ContainersReady","status":"True","lastTransitionTime":%[2]q}],` +
	`"containerStatuses":[{"name":"main","ready":true,"started":true,"restartCount":0,"image":"app:1","imageID":"app@sha256:1",` +
	`"state":{"running":{"startedAt":%[2]q}}}]}}`
