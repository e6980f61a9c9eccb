package main

import (
	"fmt"
	"net/http"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

const (
	restFor = 20 * time.Second
	// kube-controller-manager takes some seconds to start.
	controllersStart = 2 * time.Minute
)

type shape struct {
	nodes, pods, replicas, namespaces int
	timeout                           time.Duration
}

// life is a cluster's day: nodes join, Deployments with Services start, a tenth of them roll, and the first namespace is deleted.
type life struct {
	shape
	servers []server
	admins  []*client
	prober  prober
	// writer is the connection of the timed writes.
	writer *client
	// Pods that the nodes have reported ready, and whose end they have confirmed.
	started, stopped atomic.Int64
	// The first nodes decode their EndpointSlices. A step ends when they know every ready pod, so a lost event fails it.
	witnesses           [3]tally
	usable, deployments tally
	// awaited has a channel for each pod whose binding is timed, by name.
	awaited sync.Map
	lone    atomic.Int64
}

func newLife(servers []server, shape shape) *life {
	l := &life{shape: shape, servers: servers, writer: servers[0].connect()}
	l.pods = l.apps() * l.replicas
	for index := range 6 {
		l.admins = append(l.admins, servers[index%len(servers)].connect())
	}
	for index := range l.witnesses {
		l.witnesses[index].of = readyEndpoints
	}
	l.usable.of, l.deployments.of = usableNode, finishedGeneration
	return l
}

func (l *life) steps() map[string]step {
	var timed probe
	probed, delegated := l.prober.beside, l.prober.delegate
	return map[string]step{
		"prepare": l.prepare, "nodes": probed(l.joinAll), "start": probed(l.start), "rest": probed(l.rest), "roll": probed(l.roll),
		"delete": probed(l.delete), "refill": l.refill, "list": l.list, "usable": l.stayedUsable, "resumed": l.resumed,
		"paced": l.awaitingStart(l.pacedByProber), "paced-to-node": l.awaitingStart(l.paced),
		"write": delegated("probe-until-written"), "bind": delegated("probe-binding"),
		// The prober's steps.
		"begin-probe": func(*result) error { return timed.begin(l.writer) }, "end-probe": timed.end, "probe-until-written": l.write,
		"watch-bindings": l.watchBindings, "probe-paced": l.paced, "probe-binding": func(*result) error { return l.bindOne() },
		"collect-garbage": func(*result) error { runtime.GC(); return nil },
		// Step `failures` only reports those since the last step.
		"failures": func(*result) error { return nil },
	}
}

func (l *life) admin(index int) *client { return l.admins[index%len(l.admins)] }

func (l *life) apps() int { return l.pods / l.replicas }

func (l *life) namespace(app int) string { return fmt.Sprintf("life-%d", app%l.namespaces) }

// every counts the apps whose index is a multiple of `stride`.
func (l *life) every(stride int) int { return (l.apps() + stride - 1) / stride }

func (l *life) prepare(*result) error {
	if err := l.prober.start(); err != nil {
		return err
	}
	admin := l.admin(0)
	// Kubernetes' nodes may not read what kube-proxy and a network plugin watch.
	const rbac = "/apis/rbac.authorization.k8s.io/v1/"
	rules := `[{"apiGroups":["","discovery.k8s.io","networking.k8s.io"],"verbs":["list","watch"],` +
		`"resources":["nodes","namespaces","services","endpointslices","networkpolicies","configmaps"]}]`
	binding := `"roleRef":{"kind":"ClusterRole","name":"life"},"subjects":[{"kind":"Group","name":"system:nodes"}]`
	objects := [][2]string{
		{rbac + "clusterroles", `{"metadata":{"name":"life"},"rules":` + rules + `}`},
		{rbac + "clusterrolebindings", `{"metadata":{"name":"life"},` + binding + `}`},
		{"/api/v1/namespaces/default/configmaps", `{"metadata":{"name":"probe"}}`},
	}
	go admin.follow(watch{Path: "/api/v1/nodes"}, l.usable.handle)
	go l.admin(1).follow(watch{Path: "/apis/apps/v1/deployments"}, l.deployments.handle)
	if err := each(len(objects), 1, func(index int) error { return admin.create(objects[index][0], "%s", objects[index][1]) }); err != nil {
		return err
	}
	return each(l.namespaces, 1, l.createNamespace)
}

// createNamespace waits for the ServiceAccount that pods need. It shows that the controllers run, so their start does not count in the first phase.
func (l *life) createNamespace(index int) error {
	admin, name := l.admin(0), l.namespace(index)
	if err := admin.create("/api/v1/namespaces", `{"metadata":{"name":%q}}`, name); err != nil {
		return err
	}
	return until(controllersStart, func() string {
		if err := admin.do(request{method: "GET", path: "/api/v1/namespaces/" + name + "/serviceaccounts/default"}); err != nil {
			return "the controllers have not created a ServiceAccount: " + err.Error()
		}
		return ""
	})
}

func (l *life) joinAll(outcome *result) error {
	outcome.Operations = l.nodes
	if err := each(l.nodes, 32, l.join); err != nil {
		return err
	}
	return until(l.timeout, func() string { return l.usable.lacks(l.nodes, "nodes are Ready and have a pod range") })
}

// settle waits for the counts of pods that started and stopped, for the Deployments' statuses, and for the witnesses.
func (l *life) settle(started, stopped, generations int) error {
	err := until(l.timeout, func() string {
		missing := lacks(min(int(l.started.Load()), started), started, "pods started") + lacks(min(int(l.stopped.Load()), stopped), stopped, "pods stopped")
		missing += l.deployments.lacks(generations, "generations rolled out")
		for index := range min(len(l.witnesses), l.nodes) {
			missing += l.witnesses[index].lacks(l.pods, "endpoints reached a node")
		}
		return missing
	})
	if surplus := int(l.started.Load()) - started; surplus > 0 {
		failures.add(fmt.Errorf("%d pods too many started", surplus))
	}
	return err
}

const container = `{"name":"main","image":"app:1","env":[{"name":"A","value":"1"}],"ports":[{"containerPort":80}],` +
	`"resources":{"requests":{"cpu":"100m","memory":"64Mi"}}}`

// Apps take these in turn: no rule, a spread over zones, and a preference for different nodes.
var placements = []string{
	`"nodeSelector":{},%.0s`,
	`"topologySpreadConstraints":[{"maxSkew":1,"topologyKey":"topology.kubernetes.io/zone","whenUnsatisfiable":"DoNotSchedule",` +
		`"labelSelector":{"matchLabels":%s}}],`,
	`"affinity":{"podAntiAffinity":{"preferredDuringSchedulingIgnoredDuringExecution":[{"weight":100,"podAffinityTerm":` +
		`{"topologyKey":"kubernetes.io/hostname","labelSelector":{"matchLabels":%s}}}]}},`,
}

func (l *life) start(outcome *result) error { return l.startEvery(1, outcome) }

// refill follows `delete`, and brings the cluster back to its full size.
func (l *life) refill(outcome *result) error {
	if err := l.createNamespace(0); err != nil {
		return err
	}
	return l.startEvery(l.namespaces, outcome)
}

// startEvery creates the apps whose index is a multiple of `stride`. All others must be running.
func (l *life) startEvery(stride int, outcome *result) error {
	outcome.Operations = l.every(stride) * l.replicas
	started := int(l.started.Load()) + outcome.Operations
	err := each(l.every(stride), 8, func(index int) error {
		app := index * stride
		name, admin, in := fmt.Sprintf("app-%05d", app), l.admin(app), "/namespaces/"+l.namespace(app)
		labels := fmt.Sprintf(`{"app":%q}`, name)
		if err := admin.create("/api/v1"+in+"/services", `{"metadata":{"name":%q},"spec":{"selector":%s,"ports":[{"port":80}]}}`, name, labels); err != nil {
			return err
		}
		template := fmt.Sprintf(`{"metadata":{"labels":%s},"spec":{%s"containers":[%s]}}`, labels, fmt.Sprintf(placements[app%len(placements)], labels), container)
		return admin.create("/apis/apps/v1"+in+"/deployments",
			`{"metadata":{"name":%q},"spec":{"replicas":%d,"selector":{"matchLabels":%s},"template":%s}}`, name, l.replicas, labels, template)
	})
	if err != nil {
		return err
	}
	return l.settle(started, 0, l.apps())
}

func (l *life) rest(outcome *result) error {
	outcome.Operations = l.nodes
	time.Sleep(restFor)
	return nil
}

func (l *life) roll(outcome *result) error {
	const stride = 10
	rolled := l.every(stride)
	outcome.Operations = rolled * l.replicas
	started, stopped := int(l.started.Load())+outcome.Operations, int(l.stopped.Load())+outcome.Operations
	err := each(rolled, 8, func(index int) error {
		path := fmt.Sprintf("/apis/apps/v1/namespaces/%s/deployments/app-%05d", l.namespace(index*stride), index*stride)
		return l.admin(index).patch(path, strategic, `{"spec":{"template":{"spec":{"containers":[{"name":"main","image":"app:2"}]}}}}`)
	})
	if err != nil {
		return err
	}
	return l.settle(started, stopped, l.apps()+rolled)
}

// delete follows `roll`. With 1 or 10 namespaces, the first has all the Deployments that rolled.
func (l *life) delete(outcome *result) error {
	deleted := l.every(l.namespaces)
	outcome.Operations = deleted * l.replicas
	path, stopped := "/api/v1/namespaces/"+l.namespace(0), int(l.stopped.Load())+outcome.Operations
	if err := l.admin(0).delete(path); err != nil {
		return err
	}
	err := until(l.timeout, func() string {
		time.Sleep(200 * time.Millisecond)
		if _, err := l.admin(0).send(request{method: "GET", path: path}); codeOf(err) != http.StatusNotFound {
			return "the namespace still exists"
		}
		return ""
	})
	if err != nil {
		return err
	}
	// A ReplicaSet may have replaced some pods before it was deleted itself.
	return until(l.timeout, func() string {
		missing := lacks(min(int(l.stopped.Load()), stopped), stopped, "pods stopped") + l.deployments.lacks(l.apps()-deleted, "Deployments remain")
		return missing + l.witnesses[0].lacks(l.pods-outcome.Operations, "endpoints remain on a node")
	})
}

// stayedUsable fails if a node was ever seen as not Ready.
func (l *life) stayedUsable(*result) error {
	if count := unready.Load(); count > 0 {
		return fmt.Errorf("nodes were not Ready %d times", count)
	}
	return until(l.timeout, func() string { return l.usable.lacks(l.nodes, "nodes are Ready") })
}
