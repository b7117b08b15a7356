//go:build system

package history

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

const (
	rate     = 200             // records a second
	customer = "secret-person" // begins each key
)

type params struct {
	Faults string `help:"directory whose files cause faults"`
	Audit  bool   `help:"add a step"`
}

// The names of the files that cause faults.
const (
	slowWrite  = "slow-write"  // a record takes 50 ms
	slowCommit = "slow-commit" // a commit takes 700 ms
	failOnce   = "fail"        // a step panics
	refuseOnce = "refuse"      // a transaction cannot be made durable
)

// faults is a directory.
type faults string

func (f faults) cause(t *testing.T, name string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(string(f), name), nil, 0o666); err != nil {
		t.Fatal(err)
	}
}

func (f faults) has(name string) bool {
	_, err := os.Stat(filepath.Join(string(f), name))
	return err == nil
}

// take ends a fault, and reports whether there was one.
func (f faults) take(name string) bool { return os.Remove(filepath.Join(string(f), name)) == nil }

var shop = dataflow.Define("shop", dataflow.ExactlyOnce, func(g *dataflow.Graph, p params) {
	f := faults(p.Faults)
	all := dataflow.Read(g, "orders", orders{}, dataflow.ReadParallelism[string](1))
	all = dataflow.Map(all, "check", func(who string) string {
		if strings.HasSuffix(who, "-0") && f.take(failOnce) {
			panic("the price list is missing")
		}
		return who
	}, dataflow.Parallelism(1))
	if p.Audit {
		all = dataflow.Map(all, "audit", func(who string) string { return who })
	}
	byCustomer := dataflow.KeyBy(all, "by-customer", func(who string) string { return who })
	dataflow.Write(dataflow.Rolling(byCustomer, "count", agg.Count[string]()), "ledger", ledger{f})
})

// orders is a source without an end, and its reader. Records that it cannot deliver in time wait.
type orders struct {
	next *int64
	due  *time.Time
}

func (orders) Grows() bool      { return false }
func (orders) Replayable() bool { return true }
func (orders) Close() error     { return nil }
func (o orders) Offset() []byte { return binary.AppendVarint(nil, *o.next) }

func (orders) Splits(context.Context) ([]operator.Split, error) {
	return []operator.Split{{ID: "all"}}, nil
}

func (orders) Open(_ context.Context, _ operator.Split, offset []byte) (dataflow.Reader[string], error) {
	next, _ := binary.Varint(offset)
	return orders{&next, new(time.Now())}, nil
}

func (o orders) Read(ctx context.Context, in *operator.Intake[string]) error {
	env.Wait(ctx, time.Until(*o.due)+100*time.Millisecond)
	for ; !in.Full() && o.due.Before(time.Now()); *o.next++ {
		in.Append(fmt.Sprint(customer, "-", *o.next%100), operator.MinTimestamp)
		*o.due = o.due.Add(time.Second / rate)
	}
	return ctx.Err()
}

type count = dataflow.Entry[string, int64]

// ledger is a sink, its writer and its transaction.
type ledger struct{ faults }

func (ledger) Delivery() operator.Delivery                      { return operator.Transactional }
func (ledger) Recover(context.Context, operator.Recovery) error { return nil }
func (ledger) Close() error                                     { return nil }
func (l ledger) Prepare(uint64) (operator.Prepared, error)      { return l, nil }

func (l ledger) Open(context.Context, operator.Place) (dataflow.Writer[count], error) { return l, nil }

func (l ledger) Write(ctx context.Context, b *operator.Records[count]) error {
	for range b.Len() {
		if !l.has(slowWrite) {
			break
		}
		env.Wait(ctx, 50*time.Millisecond)
	}
	return ctx.Err()
}

func (l ledger) Persist(context.Context) ([]byte, error) {
	if l.take(refuseOnce) {
		return nil, fmt.Errorf("flush %q: the ledger is closed", customer)
	}
	return []byte("token"), nil
}

func (l ledger) Commit(ctx context.Context, _ []byte) error {
	if l.has(slowCommit) {
		env.Wait(ctx, 700*time.Millisecond)
	}
	return nil
}

// execute runs a command line of the program in this process.
func execute(ctx context.Context, args ...string) (stdout, stderr string, code int) {
	var out, err bytes.Buffer
	code = cluster.Run(ctx, cluster.Options{
		Flows: []*dataflow.Flow{shop}, Args: append([]string{"shop"}, args...), Stdout: &out, Stderr: &err,
		Env: func(string) string { return "" },
	})
	return out.String(), err.String(), code
}

func succeed(t *testing.T, args ...string) string {
	t.Helper()
	stdout, stderr, code := execute(t.Context(), args...)
	if code != 0 {
		t.Fatalf("%v: exit code %d: %s", args, code, stderr)
	}
	return stdout
}

// A past is the JSON of the command history.
type past struct {
	Start     time.Time
	StepNanos time.Duration
	Live      bool
	Warnings  []string
	Series    []struct {
		Key  struct{ Name, Step string }
		Mean []*float64
	}
	Gaps     []span
	Verdicts []span
	Events   []event
}

type span struct {
	From, To                   time.Time
	Verdict, Cause, Step, Help string
}

type event struct {
	Time                                      time.Time
	Kind, Node, Summary, Detail, Step, Action string
}

// ask executes the command history.
func ask(t *testing.T, args ...string) (p past) {
	t.Helper()
	text := succeed(t, append([]string{"history", "-o", "json"}, args...)...)
	if err := json.Unmarshal([]byte(text), &p); err != nil {
		t.Fatal(err)
	}
	return p
}

// value returns the mean of a figure at a time, nil in a gap.
func (p past) value(t *testing.T, name string, at time.Time) *float64 {
	t.Helper()
	for _, s := range p.Series {
		if strings.TrimPrefix(s.Key.Step+"/"+s.Key.Name, "/") == name {
			return s.Mean[at.Sub(p.Start)/p.StepNanos]
		}
	}
	t.Fatalf("no figure %s in %+v", name, p.Series)
	return nil
}

// slowSink returns the first time in which the sink was the cause.
func (p past) slowSink() (span, bool) {
	i := slices.IndexFunc(p.Verdicts, func(s span) bool {
		return s.Verdict == "behind" && s.Cause == "sink" && s.Step == "ledger" && s.Help != ""
	})
	if i < 0 {
		return span{}, false
	}
	return p.Verdicts[i], true
}

// events returns the events of a kind, oldest first.
func (p past) events(kind string) (all []event) {
	for _, e := range slices.Backward(p.Events) {
		if e.Kind == "KIND_"+kind {
			all = append(all, e)
		}
	}
	return all
}

// histories returns the files of all histories below a directory, which must have no key.
func histories(t *testing.T, dir string) (files []string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error {
		b, _ := os.ReadFile(path)
		if strings.HasSuffix(path, ".frames") {
			files = append(files, path)
			if bytes.Contains(b, []byte(customer)) {
				t.Errorf("%s has a key", path)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}
