package actors

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// These types are shapes of one value of state.
type (
	tallyV1 struct {
		Name string
		N    int32
		In   struct{ Seen int64 }
	}
	tallyTagged struct {
		Title string `flyball:"Name"`
		N     int64
		In    struct{ Seen int64 }
	}
	tallyRenamed struct {
		Title string
		N     int32
		In    struct{ Seen int64 }
	}
	tallyGone struct {
		N     int32
		In    struct{ Seen int64 }
		Extra []string
		_     struct{} `flyball:"gone=Name"`
	}
	tallyNested struct {
		Name string
		N    int32
		In   struct{ Met int64 }
	}
)

type tally interface{ count(i int) string }

func (t *tallyV1) count(i int) string {
	t.Name, t.N, t.In.Seen = fmt.Sprint("n", i%10), t.N+1, t.In.Seen+int64(i)
	return fmt.Sprint(t.N, " ", t.In.Seen)
}
func (t *tallyTagged) count(i int) string {
	if t.N > 0 && t.Title != fmt.Sprint("n", i%10) {
		return "the title is lost"
	}
	t.Title, t.N, t.In.Seen = fmt.Sprint("n", i%10), t.N+1, t.In.Seen+int64(i)
	return fmt.Sprint(t.N, " ", t.In.Seen)
}
func (t *tallyRenamed) count(int) string { return t.Title }
func (t *tallyGone) count(i int) string {
	t.N, t.In.Seen = t.N+1, t.In.Seen+int64(i)
	return fmt.Sprint(t.N, " ", t.In.Seen)
}
func (t *tallyNested) count(int) string { return t.Name }

// kept runs a value of state in step "s".
func kept[T any, P interface {
	*T
	tally
}](handle string, opts ...dataflow.Option) version {
	return processed(func() *tallier[T, P] {
		return &tallier[T, P]{dataflow.NewValue[T](handle)}
	}, opts...)
}

type tallier[T any, P interface {
	*T
	tally
}] struct{ v dataflow.Value[T] }

func (k *tallier[T, P]) Process(c *dataflow.Context[int, string], i int) error {
	v, err := k.v.Get(c)
	if err != nil {
		return err
	}
	c.Emit(P(&v).count(i))
	return k.v.Set(c, v)
}

// processed has a processor in step "s".
func processed[P dataflow.Processor[int, int, string]](new func() P, opts ...dataflow.Option) version {
	return around(func(s dataflow.Stream[int]) dataflow.Stream[string] {
		return printed(dataflow.Process(byTens(s), "s", new, opts...))
	})
}

// lister, mapper and classer keep the same numbers in different kinds of state.
type (
	lister struct{ v dataflow.List[tallyV1] }
	mapper struct {
		v dataflow.MapState[int, uint64]
	}
	classer struct{ v dataflow.Distinct[int] }
)

func (l *lister) Process(c *dataflow.Context[int, string], i int) error {
	n, err := l.v.Len(c)
	c.Emit(fmt.Sprint(n))
	return errors.Join(err, l.v.Append(c, tallyV1{N: int32(i)}))
}

func (m *mapper) Process(c *dataflow.Context[int, string], i int) error {
	n, err := m.v.Len(c)
	c.Emit(fmt.Sprint(n))
	return errors.Join(err, m.v.Put(c, i%700, uint64(i)))
}

func (m *classer) Process(c *dataflow.Context[int, string], i int) error {
	fresh, err := m.v.Add(c, i%700, 1)
	c.Emit(fmt.Sprint(fresh))
	return err
}

func listed() version {
	return processed(func() *lister { return &lister{dataflow.NewList[tallyV1]("v")} })
}

func mapped() version {
	return processed(func() *mapper { return &mapper{dataflow.NewMapState[int, uint64]("v")} })
}

func classed() version {
	return processed(func() *classer { return &classer{dataflow.NewDistinct[int]("v")} })
}

// waker sets a timer in the far future for each key. walled sets one in processing time.
type (
	waker  struct{ n dataflow.Value[int] }
	walled struct{ n dataflow.Value[int] }
)

func (w *waker) Process(c *dataflow.Context[int, string], i int) error {
	n, err := w.n.Get(c)
	c.SetTimer(time.Unix(1_000_000, 0))
	return errors.Join(err, w.n.Set(c, n+i))
}

func (w *waker) OnTimer(c *dataflow.Context[int, string], _ time.Time) error {
	n, err := w.n.Get(c)
	c.Emit(fmt.Sprint(c.Key(), " ", n))
	return err
}

func (w *walled) Process(c *dataflow.Context[int, string], i int) error {
	n, err := w.n.Get(c)
	c.SetProcessingTimer(c.Now().Add(time.Hour))
	return errors.Join(err, w.n.Set(c, n+i))
}

func (w *walled) OnProcessingTimer(c *dataflow.Context[int, string], _ time.Time) error {
	return nil
}

func woken() version {
	return processed(func() *waker { return &waker{dataflow.NewValue[int]("n")} })
}

func walls() version {
	return processed(func() *walled { return &walled{dataflow.NewValue[int]("n")} })
}

// named counts in steps with other names.
func named(in, step, out string, aliases ...string) version {
	return func(g *dataflow.Graph, src *seconds, sink dataflow.Sink[string]) {
		read, write := []dataflow.ReadOption[int]{}, []dataflow.Option{}
		var count []dataflow.Option
		for _, a := range aliases {
			switch kind, old, _ := strings.Cut(a, "="); kind {
			case "in":
				read = append(read, dataflow.ReadAlias[int](old))
			case "step":
				count = append(count, dataflow.Alias(old))
			case "out":
				write = append(write, dataflow.Alias(old))
			}
		}
		s := dataflow.Read(g, in, src, read...)
		dataflow.Write(printed(dataflow.Rolling(byTens(s), step, agg.Count[int](), count...)), out, sink, write...)
	}
}

type city struct{ Name string }
type town struct{ Name string }
type place struct{ Called string }

func keyed[K comparable](key func(int) K) version {
	return around(func(s dataflow.Stream[int]) dataflow.Stream[string] {
		by := dataflow.KeyBy(s, "by", key)
		entries := dataflow.Aggregate(dataflow.Window(by, window.Tumbling(time.Hour)), "s", agg.Count[int]())
		return dataflow.Map(entries, "print", func(p dataflow.Pane[K, int64]) string {
			return fmt.Sprint(p.Start, p.Key, p.Value)
		})
	})
}

var v1 = kept[tallyV1]("v")

func digit(i int) string { return fmt.Sprint(i % 10) }

var ofSteps = []evolution{
	{name: "value", was: v1, is: v1, parallel: 2},
	{name: "renamed with a tag", was: v1, is: kept[tallyTagged]("v")},
	{name: "gone with a tag", was: v1, is: kept[tallyGone]("v")},
	{name: "renamed", was: v1, is: kept[tallyRenamed]("v"), drop: true,
		refused: []string{`step "s": state "v"`, "has lost Name and gained Title", `flyball:"gone=Name"`}},
	{name: "renamed within", was: v1, is: kept[tallyNested]("v"),
		refused: []string{`state "v"`, "tallyNested.In has lost Seen and gained Met"}},
	{name: "another handle", was: v1, is: kept[tallyV1]("w"), drop: true,
		refused: []string{`step "s": state "v"`, "no longer has it"}},
	{name: "value to list", was: v1, is: listed(), drop: true,
		refused: []string{`step "s": state "v"`, `kind was "value" and is "list"`}},
	{name: "list", was: listed(), is: listed()},
	{name: "list to map", was: listed(), is: mapped(), drop: true,
		refused: []string{`state "v"`, `kind was "list" and is "map"`, `state "v/full"`}},
	{name: "map", was: mapped(), is: mapped()},
	{name: "map to classes", was: mapped(), is: classed(), refused: []string{`state "v"`, `values is "classes"`}},
	{name: "timers", was: woken(), is: woken(), parallel: 2},
	{name: "timers of another clock", was: woken(), is: walls(), drop: true,
		refused: []string{`step "s": state "timers/event"`, "no longer has it"}},
	{name: "keys of another type", was: keyed(digit), is: keyed(func(i int) int { return i % 10 }), drop: true,
		refused: []string{`step "s": state "windows"`, "key has changed: .Key was string and is int"}},
	{name: "wider keys", was: keyed(func(i int) int32 { return int32(i % 10) }),
		is:      keyed(func(i int) int64 { return int64(i % 10) }),
		refused: []string{`step "s": state "windows"`, ".Key was int32 and is int64"}},
	{name: "a field of keys", was: keyed(func(i int) city { return city{digit(i)} }),
		is:      keyed(func(i int) place { return place{digit(i)} }),
		refused: []string{`step "s": state "windows"`, "key has changed"}},
	{name: "the name of the type of keys", was: keyed(func(i int) city { return city{digit(i)} }),
		is: keyed(func(i int) town { return town{digit(i)} })},

	{name: "step renamed", was: named("in", "s", "out"), is: named("in", "t", "out"), drop: true,
		refused: []string{`step "s": the flow no longer has the step`, `its state "acc"`, `dataflow.Alias("s")`}},
	{name: "step with alias", was: named("in", "s", "out"), is: named("in", "t", "out", "step=s")},
	{name: "source renamed", was: named("in", "s", "out"), is: named("from", "s", "out"), drop: true,
		refused: []string{`step "in": the flow no longer has the step`, "how far it has read"}},
	{name: "source with alias", was: named("in", "s", "out"), is: named("from", "s", "out", "in=x", "in=in")},
	{name: "sink renamed", was: named("in", "s", "out"), is: named("in", "s", "to")},
	{name: "sink with alias", was: named("in", "s", "out"), is: named("in", "s", "to", "out=out")},
	{name: "all at once", was: named("in", "s", "out"), is: named("a", "b", "c", "in=in", "step=s", "out=out")},
	{name: "everything is gone", was: named("in", "s", "out"), is: named("a", "b", "c"), drop: true,
		refused: []string{`step "in"`, `step "s"`}},
	{name: "a sink became a step", was: named("in", "s", "out"), is: named("in", "out", "sink", "step=s")},
	{name: "a step became a source", was: named("in", "s", "out"), is: named("s", "t", "out"),
		refused: []string{`step "s": state "acc": the step no longer has it`, `step "in"`}},
}

// TestAliasOfTwo lets one step take over the state of two former steps.
func TestAliasOfTwo(t *testing.T) {
	t.Parallel()
	two := around(func(s dataflow.Stream[int]) dataflow.Stream[string] {
		a := dataflow.Rolling(byTens(s), "a", agg.Count[int]())
		b := dataflow.Rolling(dataflow.KeyBy(s, "by2", func(i int) int { return i % 3 }), "b", agg.Count[int]())
		return printed(dataflow.Union(a, "both", b))
	})
	one := func(name string, aliases ...string) version {
		return around(func(s dataflow.Stream[int]) dataflow.Stream[string] {
			var opts []dataflow.Option
			for _, a := range aliases {
				opts = append(opts, dataflow.Alias(a))
			}
			return printed(dataflow.Rolling(byTens(s), name, agg.Count[int](), opts...))
		})
	}
	for _, is := range []version{one("c", "a", "b"), one("a", "b")} {
		t.Run("", evolution{was: two, is: is, drop: true,
			refused: []string{`under its alias "b"`, "it cannot take over both"}}.test)
	}
}

// stateful opens its state only when it runs, where a comparison with a checkpoint does not see it.
type stateful struct{}

func (s *stateful) Process(*dataflow.Context[int, string], int) error { return nil }

func (s *stateful) Open(rt *operator.Runtime) error {
	_, err := state.Open(rt.State, state.Spec[int, int]{Name: "hidden"})
	return err
}

func TestStateMustBeDeclared(t *testing.T) {
	t.Parallel()
	err := runVersion(t, processed(func() *stateful { return &stateful{} }), newLedger[string](), false, Config{})
	if err == nil || !strings.Contains(err.Error(), `state "hidden"`) || !strings.Contains(err.Error(), `step "s"`) {
		t.Errorf("got %v, want an error with the step and the state", err)
	}
}

// opener counts how often it is opened.
type opener struct {
	n      dataflow.Value[int64]
	opened *int
}

func (o *opener) Process(c *dataflow.Context[int, string], i int) error {
	c.Emit("")
	return o.n.Set(c, int64(i))
}

func (o *opener) Open(*operator.Runtime) error { *o.opened++; return nil }

// TestCheckRunsNobody refuses a restore before it calls any function of the flow's author.
func TestCheckRunsNobody(t *testing.T) {
	t.Parallel()
	opened, loaded := 0, 0
	flow := func(handle string) version {
		return around(func(s dataflow.Stream[int]) dataflow.Stream[string] {
			side := dataflow.SideFunc[int, int](func() (map[int]int, error) { loaded++; return nil, nil })
			looked := dataflow.Lookup(s, "look", side, func(i int) int { return i },
				func(i, _ int, _ bool) (int, bool) { return i, true })
			return printed(dataflow.Process(byTens(looked), "s", func() *opener {
				return &opener{dataflow.NewValue[int64](handle), &opened}
			}))
		})
	}
	cfg := Config{Dir: t.TempDir()}
	if err := runVersion(t, flow("v"), newLedger[string](), true, cfg); err != nil {
		t.Fatal(err)
	}
	if opened != 1 || loaded != 1 {
		t.Fatalf("opened %d times and loaded %d times, want once", opened, loaded)
	}
	err := runVersion(t, flow("w"), newLedger[string](), false, cfg)
	var refusal *restore.Error
	if !errors.As(err, &refusal) || opened != 1 || loaded != 1 {
		t.Errorf("got error %v, opened %d times, loaded %d times; want a refusal before", err, opened, loaded)
	}
}

// TestResume asks from which checkpoint a flow would resume.
func TestResume(t *testing.T) {
	t.Parallel()
	cfg := Config{Dir: t.TempDir()}
	was := named("in", "s", "out")
	out := newLedger[string]()
	resume := func(v version, cfg Config) (*Resumption, error) {
		f := dataflow.Define("test", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
			v(g, &seconds{n: evolveRecords}, out)
		})
		g, err := f.Build(f.Params())
		if err != nil {
			t.Fatal(err)
		}
		return Resume(g, cfg)
	}
	if r, err := resume(was, cfg); err != nil || r.Manifest != nil {
		t.Errorf("of nothing: got %+v, %v", r, err)
	}
	if err := runVersion(t, was, out, true, cfg); err != nil {
		t.Fatal(err)
	}
	r, err := resume(named("in", "t", "out", "step=s"), cfg)
	if err != nil || r.Manifest == nil || len(r.Manifest.SplitsOf("in")) != 1 {
		t.Fatalf("of a step with an alias: got %+v, %v", r, err)
	}
	entries := 0
	for _, task := range r.Manifest.Tasks {
		for _, s := range task.States {
			for _, ref := range s.Segments {
				if s.Step == "t" { // as the step is called now
					entries += int(ref.Entries)
				}
			}
		}
	}
	if entries != 10 {
		t.Errorf("of a step with an alias: got %d entries, want 10", entries)
	}
	var refusal *restore.Error
	if _, err := resume(named("in", "t", "out"), cfg); !errors.As(err, &refusal) {
		t.Errorf("of a renamed step: got %v", err)
	}
	cfg.DropState = true
	if r, err := resume(named("in", "t", "out"), cfg); err != nil || len(r.Left) != 1 {
		t.Errorf("of a renamed step, with DropState: got %+v, %v", r, err)
	}
	if err := runVersion(t, was, out, false, cfg); err != nil {
		t.Fatal(err)
	}
	if r, err := resume(was, cfg); err != nil || r.Manifest == nil || !r.Manifest.Final {
		t.Errorf("of a flow that has ended: got %+v, %v", r, err)
	}
	if !slices.Equal(sorted(out.all()), whole(t, was)) {
		t.Error("asking has changed the results")
	}
}

func sorted(s []string) []string { slices.Sort(s); return s }
