package file

import (
	"bytes"
	"compress/gzip"
	"encoding/csv"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

func noError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// useTmpfs moves the directories of a test with many syncs into memory. Other tests need the inodes of a real disk.
func useTmpfs(t *testing.T) {
	t.Setenv("TMPDIR", os.Getenv("TMPDIR"))
	virtual.UseTmpfs()
}

type serial struct{ N int }

// A rig plays the engine for a sink that writes the numbers 0, 1, 2 and so on as CSV, with two subtasks.
type rig struct {
	t          testing.TB
	dir        string
	hasFormat  bool
	hasInterim bool
	partitions int
	opts       []WriteOption

	sink                   *sinkOf[serial]
	writers                []dataflow.Writer[serial]
	generation, checkpoint uint64
	next, atBarrier        int                 // numbers written so far, and before the latest barrier
	prepared               []operator.Prepared // since the durable checkpoint
	tokens                 [][]byte            // of the first of these
	durable                rigCheckpoint
	kept                   []uint64 // only set to go back
	consent                operator.Consent
}

type rigCheckpoint struct {
	id     uint64
	next   int
	tokens [][]byte
}

// eachRig runs f with a sink of lines, and with one of a format.
func eachRig(t *testing.T, f func(t *testing.T, r *rig), opts ...WriteOption) {
	useTmpfs(t)
	for _, kind := range []string{"lines", "format"} {
		t.Run(kind, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				f(t, &rig{t: t, dir: t.TempDir(), hasFormat: kind == "format", opts: opts})
			})
		})
	}
}

func (r *rig) newSink() *sinkOf[serial] {
	record := reflect.TypeFor[serial]()
	s := newCSVSink("out", r.dir+"/", record)
	if r.hasFormat {
		s, _ = newFormatSink("out", r.dir+"/", container.Handle(format.CSVFile[serial]()), record, nil)
	}
	if r.partitions > 0 {
		s.partition = func(v any) string { return fmt.Sprint("p=", v.(*serial).N%r.partitions) }
	}
	s.configure(append([]WriteOption{OpenFiles(2)}, r.opts...))
	noError(r.t, s.invalid)
	return &sinkOf[serial]{s}
}

// tryStart begins an attempt in a new process. The writers of the previous one stay as they are.
func (r *rig) tryStart() error {
	r.generation++
	r.sink, r.writers, r.prepared, r.tokens, r.next = r.newSink(), nil, nil, nil, r.durable.next
	s, ctx := r.sink, r.t.Context()
	trial := operator.Trial{
		Flow: "flow", State: "state", Step: "out", IsOwner: true, Generation: r.generation, Restored: r.durable.id,
		Tokens: r.durable.tokens, Kept: r.kept, Consent: r.consent,
	}
	for _, step := range []func() error{
		func() error { return r.eachToken(s.CheckToken) },
		func() error { return s.Check(ctx, trial) },
		func() error { return s.Start(ctx, trial.Site()) },
		func() error { return s.Claim(ctx, trial.Recovery()) },
		r.commit,
		func() error { return s.Recover(ctx, trial.Recovery()) },
	} {
		if err := step(); err != nil {
			return err
		}
	}
	for subtask := range 2 {
		p := place(r.generation, subtask)
		p.Interim = r.hasInterim
		r.writers = append(r.writers, mustOpen(r.t, s, p))
	}
	return nil
}

func (r *rig) start() {
	r.t.Helper()
	noError(r.t, r.tryStart())
}

// wantRefusal starts an attempt that must fail without a change.
func (r *rig) wantRefusal(text string) error {
	r.t.Helper()
	before, err := tree(r.t, r.dir), r.tryStart()
	if err == nil || !strings.Contains(err.Error(), text) || !maps.Equal(before, tree(r.t, r.dir)) {
		r.t.Fatalf("got %v, want a refusal with %q that changes nothing", err, text)
	}
	return err
}

func (r *rig) eachToken(f func([]byte) error) error {
	for _, token := range r.durable.tokens {
		if err := f(token); err != nil {
			return err
		}
	}
	return nil
}

func (r *rig) commit() error {
	return r.eachToken(func(token []byte) error { return r.sink.Commit(r.t.Context(), token) })
}

func (r *rig) write(subtask, n int) {
	for range n {
		noError(r.t, r.writers[subtask].Write(r.t.Context(), &operator.Records[serial]{Values: []serial{{r.next}}}))
		r.next++
	}
}

func prepareAt(w dataflow.Writer[serial], b operator.Barrier) (operator.Prepared, error) {
	if w, ok := operator.As[operator.BarrierPreparer](w); ok {
		return w.PrepareAt(b)
	}
	return w.Prepare(b.Checkpoint)
}

func (r *rig) barrier(b operator.Barrier) {
	r.checkpoint++
	b.Checkpoint, r.atBarrier = r.checkpoint, r.next
	for _, w := range r.writers {
		p, err := prepareAt(w, b)
		noError(r.t, err)
		if p != nil {
			r.prepared = append(r.prepared, p)
		}
	}
}

func (r *rig) persist() {
	for _, p := range r.prepared[len(r.tokens):] {
		token, err := p.Persist(r.t.Context())
		noError(r.t, err)
		r.tokens = append(r.tokens, token)
	}
}

// save makes the checkpoint of the latest barrier durable.
func (r *rig) save() {
	r.persist()
	r.durable, r.prepared, r.tokens = rigCheckpoint{r.checkpoint, r.atBarrier, r.tokens}, nil, nil
}

// complete takes a checkpoint and commits it.
func (r *rig) complete(b operator.Barrier) {
	r.barrier(b)
	r.save()
	noError(r.t, r.commit())
}

// visible returns the numbers in the visible files, in the order of their names, and the sizes of their texts.
func (r *rig) visible() (numbers, sizes []int) {
	r.t.Helper()
	files := tree(r.t, r.dir)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if filepath.Base(name)[0] == '.' {
			continue
		}
		text := unpack(r.t, name, files[name])
		rows, err := csv.NewReader(bytes.NewReader(text)).ReadAll()
		if err != nil || len(rows) < 2 || rows[0][0] != "N" {
			r.t.Fatalf("%s has %q, want a header and records: %v", name, text, err)
		}
		for _, row := range rows[1:] {
			n, err := strconv.Atoi(row[0])
			if err != nil || r.partitions > 0 && filepath.Dir(name) != fmt.Sprint("p=", n%r.partitions) {
				r.t.Fatalf("%s has the row %q", name, row)
			}
			numbers = append(numbers, n)
		}
		sizes = append(sizes, len(text))
	}
	return numbers, sizes
}

func unpack(t testing.TB, name, content string) []byte {
	var in io.Reader = strings.NewReader(content)
	var err error
	switch filepath.Ext(name) {
	case ".gz":
		in, err = gzip.NewReader(in)
	case ".zst":
		in, err = zstd.NewReader(in, zstd.WithDecoderConcurrency(1))
	}
	noError(t, err)
	text, err := io.ReadAll(in)
	noError(t, err)
	return text
}

// want checks that exactly the numbers below n are visible.
func (r *rig) want(n int) {
	r.t.Helper()
	got, _ := r.visible()
	slices.Sort(got)
	if len(got) != n || n > 0 && (got[0] != 0 || got[n-1] != n-1 || len(slices.Compact(slices.Clone(got))) != n) {
		r.t.Fatalf("visible are %v, want the numbers below %d", got, n)
	}
}

func (r *rig) pending() (names []string) {
	for name := range tree(r.t, r.dir) {
		if strings.HasSuffix(name, ".pending") {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// failOver starts an attempt while the writers of the previous one go on.
func (r *rig) failOver() {
	r.t.Helper()
	lost := r.writers
	r.start()
	if left := r.pending(); len(left) > 0 {
		r.t.Fatalf("after a start, %q are pending", left)
	}
	for _, w := range lost { // their calls may fail
		if w.Write(r.t.Context(), batchOf(serial{1e6})) == nil {
			if p, _ := prepareAt(w, operator.Barrier{Checkpoint: r.checkpoint + 1}); p != nil {
				_, _ = p.Persist(r.t.Context())
			}
		}
		_ = w.Close()
	}
	r.want(r.durable.next)
}

// TestRollIsExact draws writes, aborted checkpoints, savepoints and failovers. Each attempt may have other options.
func TestRollIsExact(t *testing.T) {
	eachRig(t, func(t *testing.T, r *rig) {
		for seed := range long.Cases(4, 16, 300) {
			t.Log("seed", seed)
			*r = rig{t: t, dir: t.TempDir(), hasFormat: r.hasFormat, partitions: seed % 2 * 3}
			r.play(rand.New(rand.NewPCG(uint64(seed), 0)))
		}
	})
}

func (r *rig) play(random *rand.Rand) {
	failOver := func() {
		compression := []Compression{Plain, Plain, Plain, Gzip, Gzip, Zstd}[random.IntN(6)]
		r.opts = []WriteOption{Compress(compression), Roll(10+random.Int64N(60), time.Minute)}
		if random.IntN(8) == 0 {
			r.opts = r.opts[:1]
		}
		if r.hasInterim {
			r.opts = r.opts[1 : 1+random.IntN(len(r.opts))]
		}
		r.failOver()
	}
	failOver()
	for range 50 {
		r.write(random.IntN(2), random.IntN(4))
		time.Sleep(time.Duration(random.IntN(20)) * time.Second)
		kind := random.IntN(12)
		r.barrier(operator.Barrier{Savepoint: kind == 0, Interim: r.hasInterim && kind > 2})
		r.write(random.IntN(2), random.IntN(2))
		switch random.IntN(12) {
		case 0, 1: // aborted
		case 2, 3:
			r.persist()
		case 4:
			r.persist()
			failOver()
		case 5:
			r.save()
			failOver()
		default:
			r.save()
			noError(r.t, r.commit())
		}
	}
	r.complete(operator.Barrier{Last: true})
	r.want(r.next)
}

func TestRollByAge(t *testing.T) {
	eachRig(t, func(t *testing.T, r *rig) {
		r.start()
		for i := range 6 {
			r.write(0, max(0, 3-i)) // then the input is silent
			r.complete(operator.Barrier{})
			r.want(0)
			time.Sleep(10 * time.Second)
		}
		r.complete(operator.Barrier{})
		r.want(6)
		r.complete(operator.Barrier{})
		if _, sizes := r.visible(); len(sizes) != 1 || len(r.durable.tokens) > 0 || len(r.pending()) > 0 {
			t.Errorf("%d files, tokens %q and %q, want one file alone", len(sizes), r.durable.tokens, r.pending())
		}
	}, Roll(1<<20, time.Minute))
}

func TestRollBySize(t *testing.T) {
	const size = 40_000
	eachRig(t, func(t *testing.T, r *rig) {
		r.start()
		for _, n := range []int{100, 100, 30_000, 3000, 3000, 3000} {
			r.write(0, n)
			r.complete(operator.Barrier{})
		}
		numbers, sizes := r.visible()
		if len(sizes) < 4 || slices.Min(sizes) < size*99/100 || slices.Max(sizes) > size*9/8 {
			t.Errorf("the files have %v bytes, want about %d", sizes, size)
		}
		if !slices.IsSorted(numbers) {
			t.Error("the names do not have the order of the records")
		}
		r.complete(operator.Barrier{Savepoint: true})
		r.want(r.next)
	}, Roll(size, time.Hour), Compress(Gzip))
}

// TestRollRemainder resumes from what a bucket keeps of a committed checkpoint.
func TestRollRemainder(t *testing.T) {
	eachRig(t, func(t *testing.T, r *rig) {
		r.start()
		r.write(0, 3)
		var remainders [][]byte
		for range 2 {
			r.barrier(operator.Barrier{})
			p := r.prepared[0].(operator.Remainder)
			r.save()
			open, isEmpty := p.Remainder()
			remainders = append(remainders, open)
			if !isEmpty || !bytes.Equal(open, remainders[0]) {
				t.Errorf("an idle file has the remainders %q, and isEmpty is %v", remainders, isEmpty)
			}
		}
		r.durable.tokens = remainders[1:]
		r.failOver()
	}, Roll(1<<20, time.Hour), Compress(Gzip))
}

func TestRollLimitsOpenFiles(t *testing.T) {
	defer maxOpen.Set(20)()
	eachRig(t, func(t *testing.T, r *rig) {
		r.partitions = 100
		r.start()
		before, _ := os.ReadDir("/proc/self/fd")
		r.write(0, 25)
		r.complete(operator.Barrier{})
		if after, _ := os.ReadDir("/proc/self/fd"); len(after) > len(before)+2 {
			t.Errorf("%d descriptors have become %d", len(before), len(after))
		}
		r.want(5)
		r.failOver()
	}, Roll(1<<20, time.Hour))
}

func TestRollRefusesDamage(t *testing.T) {
	eachRig(t, func(t *testing.T, r *rig) {
		r.start()
		r.write(0, 3)
		r.complete(operator.Barrier{})
		name := r.pending()[0]
		path, good := filepath.Join(r.dir, name), tree(t, r.dir)[name]
		for _, bad := range []string{good[:len(good)-2], strings.Replace(good, "1\n", "7\n", 1)} {
			put(t, path, bad)
			r.wantRefusal("has changed")
		}
		noError(t, os.Remove(path))
		r.wantRefusal("put it back")
		put(t, path, good)
		r.failOver()
	}, Roll(1<<20, time.Hour))
}

// TestRollGoesOnAfterLoss empties an open file, and follows the remedy that gives up its records.
func TestRollGoesOnAfterLoss(t *testing.T) {
	eachRig(t, func(t *testing.T, r *rig) {
		r.start()
		r.write(0, 3)
		r.complete(operator.Barrier{})
		noError(t, os.Truncate(filepath.Join(r.dir, r.pending()[0]), 0))
		_, quoted, _ := strings.Cut(r.wantRefusal("has changed").Error(), "create the empty file ")
		empty := strings.Split(quoted, `"`)[1]
		put(t, empty, "")
		r.start()
		r.complete(operator.Barrier{})
		noError(t, os.Remove(empty))
		r.start()
		if left := r.pending(); len(left) > 0 {
			t.Errorf("the files %q are left", left)
		}
	}, Roll(1<<20, time.Hour))
}

func TestRollMistakes(t *testing.T) {
	for path, o := range map[string]WriteOption{
		"no size": Roll(0, time.Hour), "no age": Roll(1, 0), "large": Roll(3<<30, time.Hour), "-": Roll(1, time.Hour),
	} {
		s := lineSink(path)
		s.configure([]WriteOption{o})
		if s.invalid == nil || !strings.Contains(s.invalid.Error(), "file.Roll") {
			t.Errorf("%s: got %v", path, s.invalid)
		}
	}
}
