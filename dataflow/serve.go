package dataflow

import (
	"errors"

	tablesteps "github.com/flyball-stream/flyball/dataflow/internal/steps/table"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Serve lets clients look up the rows of a table while the flow runs: as JSON at
// GET /tables/NAME/KEY, and by the TableService of the node API. A single process needs
// the flag -http. In a cluster, any node answers. Requests need the credentials of the
// port, such as its -read-token. KEY is the text of a string or an
// [encoding.TextUnmarshaler], and JSON for other keys, such as 42. It is percent-encoded,
// and may also be given as /tables/NAME?key=KEY. A service that embeds the flow reads rows
// with cluster.Job.Row.
//
// GET /watch/NAME/KEY streams the row and then its changes, as do the TableService and
// cluster.Job.WatchKey. To list or watch all rows, the step needs the option [Listable].
//
// A read sees the latest commit, so no failure rolls its result back. A change starts
// a commit, unless the flow commits only at checkpoints; the command plan tells. During a
// restart or a move, a read waits for a few seconds and then fails with the status 503.
// While a source loads its tables, a read gets the last complete row, or that status if
// there is none.
//
// Serve keeps the rows as state. It also keeps the committed value of each row that has
// changed since; these go to the disk like the rows. It adds two steps: one called name, and
// before it one called name/key, which brings each row to the subtask of its key.
func Serve[K comparable, V any](t Table[K, V], name string, opts ...Option) {
	t.updates.g.mustBeOpen(name)
	serve(t.byKey(name+"/key"), name, (*operator.Keyed[K, Update[K, V]])(nil), opts)
}

// Listable lets clients of [Serve] list and watch all rows of the table: at GET /watch/NAME, by
// the TableService, and with cluster.Job.Watch. Without it they get only the rows whose keys they
// know. With it, each client that may look up a key can read the whole table. The option may be
// added or removed between runs.
func Listable() Option { return newSetting(listable, true, "Serve") }

// listable names the setting of [Listable].
const listable = "Listable"

// serve adds the step of Serve. Its batches have the type of the nil pointer batch.
//
//go:noinline
func serve(in port, name string, batch operator.Batch, opts []Option) {
	view := operator.ViewOf(batch)
	row, _ := view.Value.Reflect().FieldByName("After")
	text, err := tablesteps.NewText(view.Key.Reflect(), row.Type)
	if name == "." || name == ".." {
		err = errors.Join(err, errors.New("the name cannot be part of a URL; choose another one"))
	}
	in.g.failIf(name, err)
	in.g.add(&plan.Step{
		Name: name, Verb: plan.Serve, Kind: "serve", NeedsRows: true, Publishes: true, Served: text,
		IsListable: settingOf(opts, listable) != nil,
		New:        func() operator.Operator { return tablesteps.NewServer(view) },
	}, []port{in}, takes(opts, listable))
}
