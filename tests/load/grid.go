package main

import (
	"cmp"
	"fmt"
	"net/http/httptest"
	"regexp"
	"sync/atomic"
	"time"
)

const (
	// One for each replica.
	gridClients = 3
	// Each client writes three objects in turn. kube-apiserver repeats a write to an object that its
	// cache has not seen yet.
	ownObjects = 3 * gridClients
	// Five for each of those objects, if they have a selector.
	gridWatchers = 5 * ownObjects
	// Every server has loaded a definition or an admission configuration after this long.
	loadTimeout = 30 * time.Second

	readNamespace  = "collections"
	writeNamespace = "scratch"
)

// grid has the steps of part `grid`:
//
//	cells         creates the collections, and reports the selected cells as extras
//	prepare CELL  creates the cell's objects, and warms the servers up
//	stock         creates more objects for a cell that uses them up
//	cell          runs the cell for a short time
//	clean         ends its watches, and deletes its objects
//
// `stock` and `cell` can be repeated, until they report no operations.
type grid struct {
	*api
	filter, webhookAddress string
	scale                  float64
	webhook                *httptest.Server
	turn                   atomic.Int64
}

func (g *grid) addSteps(steps map[string]step) {
	steps["cells"] = g.setUp
	for _, c := range cells() {
		steps["prepare "+c.name()] = func(*result) error {
			l := &cellLoad{grid: g, cell: c, kind: kinds[c.kinds], namespace: cmp.Or(c.admission, writeNamespace)}
			if c.on == collection {
				l.namespace = readNamespace
			}
			steps["stock"], steps["cell"], steps["clean"], g.sample = l.stock, l.run, l.clean, l.replay
			return l.prepare()
		}
	}
}

// size is the number of objects in a collection: at scale 1, one page of kubectl.
func (g *grid) size() int { return teams * max(int(25*g.scale), 1) }

func (g *grid) setUp(outcome *result) error {
	filter, err := regexp.Compile(g.filter)
	if err != nil {
		return fmt.Errorf("invalid selection of cells: %w", err)
	}
	// The endpoint spreads connections evenly only if they come one after the other.
	for index := range gridClients + gridWatchers {
		g.clients = append(g.clients, g.servers[index%len(g.servers)].connect())
		if err := g.client(index).do(request{method: "GET", path: "/version"}); err != nil {
			return err
		}
	}
	for _, namespace := range []string{readNamespace, writeNamespace} {
		if err := g.create(fixture{namespace: namespace}); err != nil {
			return err
		}
	}
	if err := g.define(); err != nil {
		return err
	}
	for _, c := range cells() {
		if !filter.MatchString(c.name()) {
			continue
		}
		outcome.add(c.name(), 0, "")
		if k, hasKind := kinds[c.kinds]; hasKind && c.on == collection && !g.created[k.plural] {
			g.created[k.plural] = true
			if err := g.populate(k, readNamespace, g.size()); err != nil {
				return err
			}
		}
	}
	// The caller runs this cell with another client.
	if filter.MatchString("argo_cd") {
		outcome.add("argo_cd", 0, "")
	}
	return nil
}

func (g *grid) define() error {
	definition, err := releaseDefinition()
	if err == nil {
		err = g.client(0).create("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", "%s", definition)
	}
	if err != nil {
		return err
	}
	return untilAllServe(func(worker int) error {
		list := func(kind string) error {
			return g.client(worker).do(request{method: "GET", path: kinds[kind].collection(readNamespace)})
		}
		return cmp.Or(list("custom"), list("converted"))
	})
}

// untilAllServe repeats a request until it has succeeded for each client.
func untilAllServe(send func(worker int) error) error {
	return each(gridClients, gridClients, func(worker int) error {
		return until(loadTimeout, func() string {
			if err := send(worker); err != nil {
				return err.Error()
			}
			return ""
		})
	})
}

// populate creates objects with two field managers: one for the manifest, and one for the status.
func (g *grid) populate(k kind, namespace string, count int) error {
	return each(count, gridClients, func(object int) error {
		if err := g.apply(k, namespace, object); err != nil || k.status == "" {
			return err
		}
		return g.client(object%gridClients).patch(fill(k.collection(namespace)+"/"+statusOf, object, 0), applyPatch, "%s", fill(k.statusManifest(), object, 0))
	})
}

func (g *grid) apply(k kind, namespace string, object int) error {
	path := k.collection(namespace) + "/{name}?fieldManager=gitops"
	return g.client(object%gridClients).patch(fill(path, object, 0), applyPatch, "%s", fill(k.manifest(), object, 0))
}
