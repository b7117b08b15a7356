package check

import (
	"go/ast"
	"slices"
	"strings"
)

// A row relates two lists of patterns, for a reason.
type row struct{ subject, allowed, why string }

// find returns the first row whose subject matches p.
func find(rows []row, p string) (row, bool) {
	for _, r := range rows {
		if match(r.subject, p) {
			return r, true
		}
	}
	return row{}, false
}

// layers says which of our packages a part of the repository may import. Test files may import anything.
var layers = []row{
	{"proto/...", "proto/...", "schemas know nothing of those who use them"},
	{"dataflow/dataflowtest", "dataflow/... actors actors/env", "users' tests run flows on the real engine"},
	{"dataflow/kafka/transactions", "dataflow/kafka cluster",
		"commands of a connector are apart from it, for programs without a command line"},
	{"dataflow/postgres/internal/pgtest", "test/kit/...", "only tests import it"},
	{"dataflow/brokers/internal/drivertest", "dataflow/... test/kit/...", "only tests import it"},
	{"dataflow/...", "dataflow/...", "what the user says does not depend on how it is run"},
	{"governor/...", "governor/... dataflow/heap dataflow/invariants", "regulation knows no plan, task or message"},
	{"actors/stats", "dataflow/... governor/...", "what was measured is judged without what measured it"},
	{"actors/internal/lead", "actors/env actors/message actors/restore actors/snapshot actors/stats " +
		"dataflow/... governor/...", "the leader reaches tasks by messages alone: they may run in another process"},
	{"actors/internal/tuner", "actors/env actors/stats dataflow/... governor/...",
		"the tuner knows its job by an interface"},
	{"actors/internal/task", "actors/internal/channel actors/internal/probe actors/env actors/memory actors/message " +
		"actors/aside actors/internal/registry actors/meter actors/restore actors/snapshot actors/spill actors/stats " +
		"actors/internal/outlet dataflow/... governor/...",
		"a task does not know who leads it, and reaches other tasks only by channels and messages"},
	{"actors/...", "actors/... dataflow/... governor/... proto/...",
		"running in one process does not depend on there being others"},
	{"cluster/...", "cluster/... actors/... dataflow/... governor/... proto/...",
		"a node does not depend on particular flows"},
	{"examples/...", "examples/nexmark/... examples/results dataflow/... cluster", "an example uses what a user would"},
	{"test/...", "test/... examples/... cluster/... actors/... dataflow/... governor/... proto/...",
		"tests may look at anything"},
}

func checkLayers(t *tree) {
	for _, f := range t.product {
		layer, ok := find(layers, f.dir)
		if !ok {
			t.report(f.Name, "%s is in no layer", f.dir)
		}
		for _, spec := range f.Imports {
			if dir, ours := strings.CutPrefix(importPath(spec), module+"/"); ours && !match(layer.allowed, dir) {
				t.report(spec, "%s may not import %s: %s", f.dir, dir, layer.why)
			}
		}
	}
}

// libraries says who may import the heavy libraries. A connector's client needs no row, because
// only the connector's module requires it.
var libraries = []row{
	{"github.com/dgraph-io/badger/...", "actors/snapshot/volume", "one package knows what Badger does to files"},
	{"github.com/asynkron/protoactor-go/...", "actors/host", "one package decides how tasks are scheduled"},
	{"github.com/hashicorp/memberlist/...", "cluster/internal/member", "one package knows who the members are"},
	{"github.com/hashicorp/raft/... go.etcd.io/bbolt/...", "cluster/internal/control",
		"one package knows how nodes agree"},
	{"github.com/prometheus/client_golang/... connectrpc.com/connect/... github.com/urfave/cli/...",
		"cluster/... examples/service proto/node/v1/nodev1connect",
		"metrics, the node API and the command line are at the edge"},
	{"go.opentelemetry.io/otel/...", "cluster cluster/command cluster/internal/tracing",
		"steps and connectors get an operator.Tracer, and cost nothing without one"},
	{"github.com/sqlc-dev/oliphant/...", "dataflow/sql/...", "only users of SQL get its parser"},
	{"net/http/pprof", "", "importing it adds routes to the DefaultServeMux of a service that embeds a flow"},
	{"google.golang.org/protobuf/...", "proto/... actors/... cluster/... dataflow/registry/... dataflow/sql/...",
		"schemas are for disk and wire; operators and deciders see Go types"},
}

func checkLibraries(t *tree) {
	for _, f := range t.product {
		own := t.moduleOf(f.dir)
		for _, spec := range f.Imports {
			p := importPath(spec)
			if l, ok := find(libraries, p); ok && !match(l.allowed+" test/...", f.dir) {
				t.report(spec, "%s may not import %s: %s", f.dir, p, l.why)
			}

			dir, ours := strings.CutPrefix(p, module+"/")
			if other := t.moduleOf(dir); ours && other != "." && other != own && match("dataflow/...", own) {
				t.report(spec, "%s may not import %s: the user of one connector gets no other's client", own, other)
			}
		}
	}
}

const (
	// deciders are tested with scripts, in any order of events. They have no goroutine, lock, clock or I/O.
	deciders = `governor/... actors/restore actors/stats actors/internal/balancer actors/internal/lead
		cluster/internal/capacity cluster/internal/layout cluster/internal/overview cluster/internal/place
		cluster/timeouts
		dataflow dataflow/agg dataflow/pattern dataflow/plan dataflow/spatial dataflow/state dataflow/table
		dataflow/window dataflow/internal/steps/interval dataflow/internal/steps/table dataflow/internal/steps/window`
	// operators may share memory and read the clock, but leave I/O to connectors.
	operators = `dataflow/codec/... dataflow/operator dataflow/internal/process dataflow/internal/steps/...`

	io      = "os/... net/... syscall"
	sharing = "sync/... log"
)

var clocks = strings.Fields("Now Since Until Sleep After AfterFunc Tick NewTimer NewTicker")

func checkPurity(t *tree) {
	for _, f := range t.product {
		decides := match(deciders, f.dir)
		for _, spec := range f.Imports {
			p := importPath(spec)
			if decides && match(sharing, p) || (decides || match(operators, f.dir)) && match(io, p) {
				t.report(spec, "%s is pure, and may not import %s", f.dir, p)
			}
		}
		if !decides {
			continue
		}
		for n := range ast.Preorder(f.File) {
			switch n := n.(type) {
			case *ast.GoStmt:
				t.report(n, "%s is pure, and may not start goroutines", f.dir)
			case *ast.SelectorExpr:
				if f.packageOf(n) == "time" && slices.Contains(clocks, n.Sel.Name) {
					t.report(n, "%s is pure, and may not read the clock", f.dir)
				}
			}
		}
	}
}
