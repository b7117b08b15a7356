//go:build system

package nexmark

import (
	"cmp"
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/examples/nexmark/query"
	"github.com/flyball-stream/flyball/test/kit/law"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/nexmark/model"
)

var (
	size = flag.Int("nexmark.n", 0, "events of each stream; by default 500 to 2000")
	seed = flag.Uint64("nexmark.seed", 1, "seed of the streams and of the moments at which processes die")
)

// events returns the number of events in a stream.
func events() int { return cmp.Or(*size, long.Cases(500, 1000, 2000)) }

func TestEveryQueryHasAModel(t *testing.T) {
	var queries, models []string
	for _, q := range query.All() {
		queries = append(queries, q.Name)
	}
	for _, m := range model.All() {
		models = append(models, m.Name)
	}
	if !slices.Equal(queries, models) || len(queries) != 23 {
		t.Errorf("got queries %q and models %q, want q0 to q22", queries, models)
	}
}

// TestToTheEnd runs the queries without interruption at several parallelisms.
func TestToTheEnd(t *testing.T) {
	t.Parallel()
	streams := []stream{mixed(t, *seed, events()), benchmark(t, *seed, events()), mixed(t, *seed+1, events())}
	for _, s := range streams[:long.Cases(2, 2, 3)] {
		for _, v := range variants() {
			for _, p := range []int{3, 1, 2}[:long.Cases(1, 1, 3)] {
				t.Run(fmt.Sprint(s.name, "/", v, "/", p), func(t *testing.T) {
					spec := s.spec(t, v)
					spec.Parallelism = p
					mustEnd(t, spec.run(t.Context()))
					s.check(t, v, spec.Out)
				})
			}
		}
	}
}

// TestSettings runs the queries with other settings than the benchmark's.
func TestSettings(t *testing.T) {
	t.Parallel()
	for i := range uint64(long.Cases(1, 1, 3)) {
		s := mixed(t, *seed+10+i, events())
		for _, v := range variants() {
			v.other = true
			if !v.final {
				continue
			}
			t.Run(fmt.Sprint(s.name, "/", v), func(t *testing.T) {
				spec := s.spec(t, v)
				mustEnd(t, spec.run(t.Context()))
				s.check(t, v, spec.Out)
			})
		}
	}
}

// TestLaws runs the queries under the policies that a job can have. By default each query runs under one of them.
func TestLaws(t *testing.T) {
	t.Parallel()
	s := mixed(t, *seed, events())
	for i, v := range variants() {
		for j, name := range law.Names() {
			if all := len(law.Names()); (i+j)%all >= long.Cases(1, 1, all) {
				continue
			}
			t.Run(fmt.Sprint(v, "/", name), func(t *testing.T) {
				spec := s.spec(t, v)
				spec.Law, spec.Interval, spec.Hosts = name, 5*time.Millisecond, 1+2*((i+j)%2)
				mustEnd(t, spec.run(t.Context()))
				s.check(t, v, spec.Out)
			})
		}
	}
}

func mustEnd(t *testing.T, r report) {
	t.Helper()
	if r.Err != "" || r.Stopped {
		t.Fatalf("got %+v, want the end of the input", r)
	}
}

// gated returns a run with at least as many checkpoints as parts.
func (s spec) gated(parts int) spec {
	splits := generatedSplits
	if s.In != "" {
		splits = s.N * lineBytes / splitBytes
	}
	s.Gate, s.Interval = max(1, splits/parts), 5*time.Millisecond
	return s
}

// lineBytes is the approximate size of an event in a file.
const lineBytes = 200

// TestResume stops the queries after at least three checkpoints and resumes them with another parallelism.
func TestResume(t *testing.T) {
	t.Parallel()
	for i, s := range []stream{mixed(t, *seed, events()), benchmark(t, *seed, events())}[:long.Cases(1, 1, 2)] {
		for _, v := range variants() {
			t.Run(fmt.Sprint(s.name, "/", v), func(t *testing.T) {
				first := s.spec(t, v).gated(8)
				first.StopAfter = 3 + i
				second := first
				second.Parallelism, second.StopAfter, second.Gate = 3, 0, 0
				if r := first.run(t.Context()); r.Err != "" || !r.Stopped {
					t.Fatalf("first run: got %+v, want it to stop", r)
				}
				r := second.run(t.Context())
				mustEnd(t, r)
				if r.Restored < 3 {
					t.Errorf("second run: got checkpoint %d restored, want one from 3 on", r.Restored)
				}
				s.check(t, v, second.Out)
			})
		}
	}
}
