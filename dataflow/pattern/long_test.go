package pattern_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/pattern"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// A letter is a record. Its time is At seconds.
type letter struct {
	At   int
	Kind byte
}

type letters = pattern.Match[int, letter]

func ofKind(kind byte) func(letter) bool { return func(l letter) bool { return l.Kind == kind } }

func lettersOf(text string) (all []letter) {
	for i := range len(text) {
		all = append(all, letter{i, text[i]})
	}
	return all
}

func randomLetters(n int, kinds string) []letter {
	r, text := rand.New(rand.NewPCG(1, 2)), make([]byte, n)
	for i := range text {
		text[i] = kinds[r.IntN(len(kinds))]
	}
	return lettersOf(string(text))
}

// repeats is the pattern a+ b+ c.
var repeats = pattern.Begin("a", ofKind('a')).Times(1, pattern.Many).
	Then("b", ofKind('b')).Times(1, pattern.Many).Then("c", ofKind('c')).Overlapping()

// repeatsByLoops returns the matches of repeats, with a limit of some seconds. The last b before the c ends the a.
func repeatsByLoops(all []letter, limit int) (found []string) {
	for end, c := range all {
		if c.Kind != 'c' {
			continue
		}
		for start := max(0, end-limit+1); start < end; start++ {
			between := all[start:end]
			b := slices.IndexFunc(between, ofKind('b'))
			if between[0].Kind != 'a' || b < 0 || slices.ContainsFunc(between[b:], ofKind('c')) {
				continue
			}
			var as, bs, held []letter
			for _, l := range between {
				if l.Kind == 'a' {
					held = append(held, l)
				} else if l.Kind == 'b' {
					if len(held) > 0 {
						as, bs, held = append(as, held...), nil, nil
					}
					bs = append(bs, l)
				}
			}
			found = append(found, fmt.Sprint(pattern.Steps[letter]{
				{Name: "a", Records: as}, {Name: "b", Records: bs}, {Name: "c", Records: []letter{c}},
			}))
		}
	}
	return found
}

func describe(m letters) string { return fmt.Sprint(m.Steps) }

func find(s dataflow.Stream[letter], p pattern.Pattern[letter], limit int) dataflow.Stream[letters] {
	found, _ := pattern.Find(dataflow.KeyBy(s, "key", func(letter) int { return 0 }), "find", p,
		time.Duration(limit)*time.Second)
	return found
}

func expect(t *testing.T, all []letter, p pattern.Pattern[letter], limit int, want []string) {
	if len(want) < 10 {
		t.Fatalf("the input has only %d matches", len(want))
	}
	script := dataflowtest.NewScript[letter]()
	for _, l := range all {
		if l.At%3 == 0 {
			script.Watermark(time.Duration(l.At) * time.Second)
		}
		script.At(time.Duration(l.At)*time.Second, l)
	}
	dataflowtest.Operator(t, script, func(s dataflow.Stream[letter]) {
		dataflowtest.Expect(dataflow.Map(find(s, p, limit), "text", describe), "found", want...)
	})
}

func TestLongRepetitions(t *testing.T) {
	long.Gate(t)
	all := randomLetters(90, "aaabbx")
	for i := 35; i < 60; i++ {
		all[i].Kind = "bbbx"[i%4]
	}
	all[60].Kind, all[89].Kind = 'c', 'c'
	expect(t, all, repeats, 50, repeatsByLoops(all, 50))
}

// TestLongRepetitionsWithCondition has partial matches that refuse records which others take.
func TestLongRepetitionsWithCondition(t *testing.T) {
	long.Gate(t)
	const limit = 45
	refuses := func(first, l letter) bool { return (l.At-first.At)%23 == 22 }
	p := pattern.Begin("a", ofKind('a')).Times(1, pattern.Many).If(func(taken pattern.Steps[letter], l letter) bool {
		return len(taken.All("a")) == 0 || !refuses(taken.First("a"), l)
	}).Then("c", ofKind('c')).Overlapping()

	all := append(randomLetters(50, "aaax"), letter{50, 'c'})
	var want []string
	for start := 50 - limit + 1; start < 50; start++ {
		as := slices.DeleteFunc(slices.Clone(all[start:]), func(l letter) bool {
			return l.Kind != 'a' || refuses(all[start], l)
		})
		if all[start].Kind == 'a' {
			want = append(want, fmt.Sprint(pattern.Steps[letter]{
				{Name: "a", Records: as}, {Name: "c", Records: all[50:]},
			}))
		}
	}
	expect(t, all, p, limit, want)
}

// A checkpoint has the blocks of a step by state, all of one key group.
type checkpoint struct {
	Schemas []state.Schema
	Blocks  map[string][][]byte
}

func (c *checkpoint) Buffer(int) []byte { return nil }

func (c *checkpoint) Block(b state.Block) { c.Blocks[b.State] = append(c.Blocks[b.State], b.Data) }

func (c *checkpoint) Schema(name string) (state.Schema, bool) {
	if i := slices.IndexFunc(c.Schemas, func(s state.Schema) bool { return s.State == name }); i >= 0 {
		return c.Schemas[i], true
	}
	return state.Schema{}, false
}

func (c *checkpoint) Each(name string, f func(state.Stored) error) error {
	for _, data := range c.Blocks[name] {
		if err := f(state.Stored{Data: data}); err != nil {
			return err
		}
	}
	return nil
}

// A subtask is the operator of a Find of repeats, with its matches so far.
type subtask struct {
	t     *testing.T
	op    operator.Operator
	state *state.Backend
	found []string
}

func (s *subtask) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func openSubtask(t *testing.T, limit int, from *checkpoint) *subtask {
	s := &subtask{t: t, state: state.NewBackend(state.Config{Groups: 1, Owned: []int{0}, Restore: from})}
	f := dataflow.Define("flow", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		in := dataflowtest.FromSlice(g, "in", []letter{}, dataflow.EventTime(func(letter) (_ time.Time) { return }, 0))
		dataflowtest.Collect(find(in, repeats, limit), "out")
	})
	g, err := f.Build(f.Params())
	s.must(err)
	s.op = g.Step("find").New()
	s.must(s.op.(operator.Opener).Open(&operator.Runtime{
		Parallelism: 1, State: s.state, Watermark: operator.MinTimestamp,
		Now: func() operator.Timestamp { return 0 }, Count: func(string, int) {}, Stopped: func() error { return nil },
	}))
	return s
}

func (s *subtask) Emit(port int, b operator.Batch) error {
	for _, m := range b.(*operator.Records[letters]).Values {
		if port == 0 {
			s.found = append(s.found, describe(m))
		}
	}
	return nil
}

func (s *subtask) process(all []letter) {
	hash, _ := codec.HashFor[int]()
	pool := operator.NewKeyedPool[int, letter]()
	for _, l := range all {
		in, at := pool.Get(), operator.TimestampOf(time.Unix(int64(l.At), 0))
		in.Keys, in.Hashes = append(in.Keys, 0), append(in.Hashes, hash(0))
		in.Values, in.Times = append(in.Values, l), append(in.Times, at)
		s.must(s.op.Process(0, in, s))
		s.must(s.op.(operator.Watermarker).Watermark(at+1, s))
	}
}

func (s *subtask) capture() *checkpoint {
	c := &checkpoint{s.state.Schemas(), map[string][][]byte{}}
	s.must(s.state.Capture(c, true))
	_, err := s.state.Encode(1 << 30)
	s.must(err)
	return c
}

// TestStateIsLinear has a key whose records all start partial matches, and alternate between two steps.
func TestStateIsLinear(t *testing.T) {
	size := func(n int) (memory int64, stored int) {
		s := openSubtask(t, n, &checkpoint{})
		s.process(randomLetters(n, "ab"))
		s.state.Measure()
		for _, block := range s.capture().Blocks["partial matches"] {
			stored += len(block)
		}
		return s.state.Memory(), stored
	}
	memory, stored := size(200)
	if m, s := size(800); m > 6*memory || s > 6*stored {
		t.Errorf("200 records take %d bytes in memory and %d stored, and 800 take %d and %d", memory, stored, m, s)
	}
}

// TestStoredPartialMatches resumes from the state that release f0b52644 had after 30 records, with each take listed.
func TestStoredPartialMatches(t *testing.T) {
	all := lettersOf("aabaaxaaabaaaaaaabbbbbbbbbbbxb" + "bbbbbbbbbbbbbbxbbbbbbbbbbbcaaaaaaaaaaaaaaaaaaaabc")
	other := lettersOf("aabaaxaaabaaaaaaabbbbbbbbbbbxb" + "aaaaaaaaaaaaaaaaaaaaabaaaaaaaaaaaabbc")
	var c checkpoint
	data, err := os.ReadFile("testdata/f0b52644.json")
	if err == nil {
		err = json.Unmarshal(data, &c)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, all := range [][]letter{all, other} {
		s := openSubtask(t, 64, &c)
		s.process(all[30:])
		if want := repeatsByLoops(all, 64); len(want) == 0 || !reflect.DeepEqual(s.found, want) {
			t.Errorf("got %q\nwant %q", s.found, want)
		}
	}
}
