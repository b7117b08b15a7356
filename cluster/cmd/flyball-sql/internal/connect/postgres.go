package connect

import (
	"cmp"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/connector/rowformat"
)

// databases is the connector 'postgres'.
type databases struct {
	feeds []*feed
	sinks []postgres.Database

	results results
}

// A feed is the source of all tables of a URL.
type feed struct {
	*postgres.Feed
	feedOptions
	first string // the name of a table, for messages
	spec  *plan.SourceSpec
}

type feedOptions struct {
	db postgres.Database
	// name identifies the feed's position and its slot. It is not derived from the URL or a table, which may change.
	name, publication string
	rereads, drops    bool
	maxWait           time.Duration // 0 for the default
}

// targetOf returns the table of a database that a table of the script stands for.
func targetOf(t *connector.Table) postgres.Target {
	o := t.Options
	o.Required("url", "postgres://USER@HOST/DATABASE")
	return postgres.Target{
		Database: connectionOf[postgres.Database](o),
		Table:    cmp.Or(o.Text("table"), quotedName(t)),
	}
}

func (d *databases) Read(g *dataflow.Graph, t *connector.Table) (s connector.Source, err error) {
	o, from := t.Options, targetOf(t)
	if t.EventTime != nil {
		o.Fail("event_time", "a table of PostgreSQL has none, because its changes are in the order of their commits; "+
			"remove the option")
	}
	var opts []postgres.TableOption
	if o.Bool("fixed_keys", false) {
		opts = append(opts, postgres.FixedKeys())
	}
	if label := o.Text("reread"); label != "" {
		opts = append(opts, postgres.Reread(label))
	}
	maxWait, ok := o.Duration("max_transaction_wait")
	if ok && maxWait == 0 {
		o.Fail("max_transaction_wait", "want a duration above 0")
	}
	f, err := d.feedOf(g, t, feedOptions{
		db: from.Database, name: cmp.Or(o.Text("feed"), "postgres"), publication: o.Text("publication"),
		rereads: o.Bool("auto_reread", false), drops: t.Drops, maxWait: maxWait,
	})
	if err != nil {
		return s, err
	}
	if t.Preload {
		f.spec.Preload, f.spec.Drift = true, -1 // as dataflow.Read does for the option Preload
	}
	rows := postgres.Dynamic[row](rowformat.Cells(t))
	rows.KeysChange = !o.Bool("fixed_keys", true)
	if t.Key == nil {
		s.Bag = new(rows.ReadBag(f.Feed, t.Step, from.Table, opts...))
	} else {
		s.Table = new(rows.ReadTable(f.Feed, t.Step, from.Table, opts...))
	}
	return s, nil
}

// share needs no change, because each state has its own slot.
func (*databases) share(*connector.Table) ([]string, error) { return nil, nil }

// feedOf returns the feed of a table, and adds it if it is new.
func (d *databases) feedOf(g *dataflow.Graph, t *connector.Table, o feedOptions) (*feed, error) {
	if err := t.Options.Err(); err != nil {
		return nil, err
	}
	for _, f := range d.feeds {
		switch {
		case f.feedOptions == o:
			return f, nil
		case f.db.URL == o.db.URL:
			return nil, t.Options.Fail("url", "the table shares a feed with %q; give both the same options password, "+
				"feed, publication, auto_reread, max_transaction_wait and on_error", f.first)
		case f.name == o.name:
			return nil, t.Options.Fail("url", "table %q has another one; if that is meant, give the tables of the "+
				"newer database an option such as feed = 'second'", f.first)
		}
	}
	f := &feed{feedOptions: o, first: t.Name}
	opts := append(connector.ReadOptions[postgres.Event](t, nil), func(r *dataflow.Reading[postgres.Event]) error {
		f.spec = r.Step.Source
		return nil
	})
	if o.publication != "" {
		opts = append(opts, postgres.Publication(o.publication))
	}
	if o.rereads {
		opts = append(opts, postgres.AutoReread())
	}
	if o.maxWait > 0 {
		opts = append(opts, postgres.MaxTransactionWait(o.maxWait))
	}
	f.Feed, d.feeds = postgres.Follow(g, o.name+"/feed", o.db, opts...), append(d.feeds, f)
	return f, nil
}

// sinkOf is targetOf for a sink.
func (d *databases) sinkOf(t *connector.Table) postgres.Target {
	to := targetOf(t)
	for _, db := range d.sinks {
		if db.URL == to.Database.URL && db != to.Database {
			t.Options.Fail("password", "all sinks of a URL commit in one transaction; give them the same one")
		}
	}
	d.sinks = append(d.sinks, to.Database)
	return to
}

// writtenRows describes the rows of a sink.
func writtenRows(t *connector.Table) postgres.Dynamic[row] {
	d := postgres.Dynamic[row](rowformat.Cells(t))
	creates := cmp.Or(t.Options.OneOf("create", "table", "index", "nothing"), "table")
	d.CreatesTable, d.CreatesIndex = creates == "table", creates != "nothing"
	if schema := t.Options.Text("ledger"); schema != "" {
		d.Ledger = pgx.Identifier{schema}.Sanitize()
	}
	d.Yields = t.Options.Bool("yield", false)
	return d
}

// HasBags implements [connector.Keeper].
func (*databases) HasBags() bool { return true }

func (d *databases) Append(rows dataflow.Stream[row], t *connector.Table, opts ...dataflow.Option) error {
	if to := d.sinkOf(t); t.Options.Err() == nil {
		writtenRows(t).Write(rows, t.Step, to, sinkOptions[dataflow.Option](t, opts)...)
	}
	return t.Options.Err()
}

func (d *databases) Upsert(rows dataflow.Table[row, row], t *connector.Table, opts ...dataflow.Option) error {
	to, rows := d.sinkOf(t), d.results.add(rows, t)
	to.Others = map[string]postgres.OtherRows{
		"delete": postgres.DeleteOthers, "keep": postgres.KeepOthers,
	}[t.Options.OneOf("others", "delete", "keep")]
	if t.Options.Err() == nil {
		writtenRows(t).WriteTable(rows, t.Step, to, sinkOptions[dataflow.Option](t, opts)...)
	}
	return t.Options.Err()
}
