package actors

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// ErrNotRereadable says that no source of a flow can read a table again.
var ErrNotRereadable = errors.New("no source can read it again")

// tablesToReread returns the sorted tables that some names stand for. The name "all" stands for all tables of the flow.
func tablesToReread(g *plan.Graph, names []string) (tables []string, err error) {
	var known []string
	for _, s := range g.Steps {
		if r, ok := operator.As[operator.Rereader](s.End()); ok {
			known = append(known, r.Tables()...)
		}
	}
	known = slices.Compact(slices.Sorted(slices.Values(known)))
	for _, name := range names {
		switch {
		case slices.Contains(known, name):
			tables = append(tables, name)
		case len(known) == 0:
			return nil, fmt.Errorf("table %q: %w; the flow reads no tables of a database", name, ErrNotRereadable)
		case name == "all":
			tables = append(tables, known...)
		default:
			return nil, fmt.Errorf("table %q: %w; want %s or all", name, ErrNotRereadable, strings.Join(known, ", "))
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(tables))), nil
}

// Rereads returns [operator.Site.Rereads]. A start refuses the names that it leaves out.
func (c Config) Rereads(g *plan.Graph) map[string]string {
	if len(c.Reread) == 0 {
		return nil
	}
	tables, _ := tablesToReread(g, c.Reread)
	labels := map[string]string{}
	for _, table := range tables {
		labels[table] = c.RereadLabel
	}
	return labels
}

// A request to read again waits for readers that are about to open or to move.
const (
	readerPause = 100 * time.Millisecond
	readerTries = 100
)

// Reread lets the sources read tables again, and delete the rows that are gone. The name "all" stands for all tables.
// It returns the tables when a durable checkpoint has the request, and does not wait for the rows.
func (j *Job) Reread(ctx context.Context, names []string) (tables []string, err error) {
	if tables, err = tablesToReread(j.graph, names); err != nil {
		return nil, err
	}
	a := j.current.Load()
	if err = a.awaitLeader(ctx); err == nil {
		err = a.reread(ctx, tables)
	}
	if errors.Is(err, ErrNotRunning) {
		err = fmt.Errorf("flow %q %w", j.graph.Flow, err)
	}
	return tables, err
}

// reread passes the request to each source of the tables.
func (a *attempt) reread(ctx context.Context, tables []string) error {
	if a.order.Restored.IsFilling() {
		return errors.New("no source reads while steps are backfilled; try again after the backfill")
	}
	for _, s := range a.plan.Graph.Steps {
		r, ok := operator.As[operator.Rereader](s.End())
		if !ok {
			continue
		}
		own := slices.DeleteFunc(slices.Clone(tables), func(t string) bool { return !slices.Contains(r.Tables(), t) })
		if len(own) == 0 {
			continue
		}
		if err := a.askReader(ctx, message.Reread{Step: s.Name, Tables: own}); err != nil {
			return err
		}
	}
	return nil
}

// askReader sends a request to all hosts, until the one that reads the tables has taken it.
func (a *attempt) askReader(ctx context.Context, request message.Reread) error {
	for range readerTries {
		answers, err := a.askHosts(ctx, a.currentHosts(), request)
		if err != nil && a.ctx.Err() != nil || errors.Is(err, message.ErrAbsent) {
			return ErrNotRunning
		} else if err != nil {
			return fmt.Errorf("step %q: %w", request.Step, err)
		}
		if slices.Contains(answers, any(message.Rereading{IsHere: true})) {
			return nil
		}
		env.Wait(ctx, readerPause)
	}
	return fmt.Errorf("step %q does not read %s now; try again when it does, or start the flow with -reread",
		request.Step, strings.Join(request.Tables, ", "))
}
