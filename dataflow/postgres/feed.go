package postgres

import (
	"errors"
	"fmt"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/internal/changes"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A Feed is the changes of a database, in the order of their commits. [ReadTable] and [ReadChanges] choose its tables.
type Feed struct {
	events dataflow.Stream[Event]
	source *source
}

// An Event is the type of the records within a [Feed]. Flows name it only in options, such as
// dataflow.Preload[postgres.Event]().
type Event struct {
	table  int            // index in source.tables
	change unsafe.Pointer // to the table's Change. The steps that read it are in the source's task
}

// String returns the kind of the change. The step of its table shows the row.
func (e Event) String() string {
	if e.change == nil {
		return "no change"
	}
	return fmt.Sprintf("%s in table %d of the feed", (*changeHead)(e.change).op, e.table+1)
}

// Follow adds a source that reads the changes of a database by logical replication. It reads the rows of one
// table after the other, between the changes and without blocking writers. Checkpoints are taken between the database's
// transactions.
//
// The source creates a publication and a replication slot, which are named after the flow's state. The slot retains WAL
// while the flow is stopped. Both are dropped when the flow is drained or its state is forgotten.
//
// A value that does not fit its field is handled as [dataflow.OnError] says. Without that option, such a row of
// [ReadTable] holds results back until it is corrected. It stops the flow if raw updates or lookups depend on it.
func Follow(g *dataflow.Graph, name string, db Database, opts ...dataflow.ReadOption[Event]) *Feed {
	s := newSource(db, process.BuilderOf(g).Steps)
	single := func(r *dataflow.Reading[Event]) error {
		if r.Step.Parallelism > 1 {
			return errors.New("option ReadParallelism: the changes of a database are one sequence, which one task " +
				"reads")
		}
		r.Step.Parallelism, s.spec = 1, r.Step.Source
		return nil
	}
	events := dataflow.Read(g, name, s, append(opts[:len(opts):len(opts)], single)...)
	s.groups = changes.Groups(g)
	return &Feed{events, s}
}

// Publication uses a publication that exists, for a user that does not own the tables. The source neither changes nor
// drops it.
func Publication(name string) dataflow.ReadOption[Event] {
	return feedOption("Publication", func(s *source, _ *plan.SourceSpec) error {
		s.publication = name
		if name == "" {
			return errors.New("the name is empty")
		}
		return nil
	})
}

// AutoReread reads a table again whenever the flow's rows may differ from it, and deletes the rows that are gone; see
// [Reread]. Without the option the flow stops, or for partitions warns, until a user asks for that.
//
// It applies to a table whose columns, key or partitions have changed, or that was made anew, and to all tables if the
// slot is lost, the database is restored or upgraded, or the flow goes back to an earlier checkpoint. So the flow also
// follows a URL that names another database by mistake. It repeats no rows into steps that have counted them; see
// [ReadChanges].
//
// After a failover it refuses to follow the former primary, which is on an older timeline.
func AutoReread() dataflow.ReadOption[Event] {
	return feedOption("AutoReread", func(s *source, _ *plan.SourceSpec) error {
		s.isAuto = true
		return nil
	})
}

// CommitTime makes the time of a change's commit its event time. The rows of a snapshot have the time that the feed has
// reached when they are read. Event time never falls, so no record is late, and it follows the server's clock while no
// table changes.
func CommitTime() dataflow.ReadOption[Event] {
	return feedOption("CommitTime", func(s *source, spec *plan.SourceSpec) error {
		s.isTimed, spec.EventTime = true, true
		return nil
	})
}

// MaxTransactionWait limits the time for which a checkpoint waits until a large transaction has been read. After that
// the checkpoint divides the transaction, and the counter "divided" counts it. Tables that depend on the feed are
// held back until the rest has come. The default is 10 seconds. A stop must fit this time into -stop-timeout.
func MaxTransactionWait(d time.Duration) dataflow.ReadOption[Event] {
	return feedOption("MaxTransactionWait", func(s *source, _ *plan.SourceSpec) error {
		s.transactionWait = d
		if d <= 0 {
			return fmt.Errorf("%v; want more than 0", d)
		}
		return nil
	})
}

func feedOption(name string, set func(*source, *plan.SourceSpec) error) dataflow.ReadOption[Event] {
	return func(r *dataflow.Reading[Event]) error {
		if err := set(r.Source.(*source), r.Step.Source); err != nil { // only this package makes events
			return fmt.Errorf("option postgres.%s: %w", name, err)
		}
		return nil
	}
}
