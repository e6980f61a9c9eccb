package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
)

// tally sums a number over the objects of a watch.
type tally struct {
	sync.Mutex
	of     func(*event) int
	counts map[string]int
	sum    int
}

func (t *tally) handle(change *event) {
	t.Lock()
	defer t.Unlock()
	if change.Type == restarted {
		t.counts, t.sum = map[string]int{}, 0
		return
	}
	key := change.Object.Metadata.Namespace + "/" + change.Object.Metadata.Name
	t.sum -= t.counts[key]
	delete(t.counts, key)
	if change.Type != "DELETED" {
		t.counts[key] = t.of(change)
		t.sum += t.counts[key]
	}
}

// lacks describes the sum unless it is the wanted one.
func (t *tally) lacks(wanted int, what string) string {
	t.Lock()
	defer t.Unlock()
	return lacks(t.sum, wanted, what)
}

func lacks(have, wanted int, what string) string {
	if have == wanted {
		return ""
	}
	return fmt.Sprintf("%d of %d %s; ", have, wanted, what)
}

func readyEndpoints(slice *event) (ready int) {
	for _, endpoint := range slice.Object.Endpoints {
		if endpoint.Conditions.Ready && strings.HasPrefix(slice.Object.Metadata.Namespace, "life-") {
			ready++
		}
	}
	return ready
}

// finishedGeneration is a Deployment's generation once its rollout is complete, and otherwise 0.
func finishedGeneration(deployment *event) int {
	var status struct{ ObservedGeneration, Replicas, UpdatedReplicas, AvailableReplicas int }
	wanted, meta := deployment.Object.Spec.Replicas, deployment.Object.Metadata
	if json.Unmarshal(deployment.Object.Status, &status) != nil || !strings.HasPrefix(meta.Namespace, "life-") {
		return 0
	}
	if status.ObservedGeneration != meta.Generation || status.Replicas != wanted || status.UpdatedReplicas != wanted || status.AvailableReplicas != wanted {
		return 0
	}
	return meta.Generation
}

// unready counts the events of nodes that were not Ready.
var unready atomic.Int64

// usableNode is 1 for a Ready node with a pod range. A simulated node always reports Ready, so any other state is a failure.
func usableNode(node *event) int {
	var status struct {
		Conditions []struct{ Type, Status string }
	}
	if err := json.Unmarshal(node.Object.Status, &status); err != nil {
		failures.add(err)
	}
	for _, condition := range status.Conditions {
		if condition.Type == "Ready" && condition.Status != "True" {
			failures.add(fmt.Errorf("node %s is not Ready", node.Object.Metadata.Name))
			unready.Add(1)
			return 0
		}
	}
	return min(len(node.Object.Spec.PodCIDR), 1)
}
