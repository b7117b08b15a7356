package file

import (
	"encoding/csv"
	"errors"
	"maps"
	"math"
	"math/big"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

type measurement struct {
	Name  string
	Value float64
}

// TestRefusedRecords writes a record that cannot be encoded with each kind of sink. It leaves nothing in the output.
func TestRefusedRecords(t *testing.T) {
	record := reflect.TypeFor[measurement]()
	good, bad := measurement{"a", 1}, measurement{"b", math.NaN()}
	checkRefusal(t, func(path string) *sink { return newCSVSink("out", path, record) }, good, bad, "a,1\n")
	const line = `{"Name":"a","Value":1}` + "\n"
	checkRefusal(t, func(path string) *sink { return newJSONSink("out", path, record) }, good, bad, line)
	checkRefusal(t, func(path string) *sink { return newJSONSink("out", path, record) }, good,
		measurement{"\xff", 1}, line)
	checkRefusal(t, func(path string) *sink { return textSink("out", path).sink }, "a", "b\nc", "a\n")
}

func checkRefusal[T any](t *testing.T, newSink func(path string) *sink, good, bad T, line string) {
	t.Helper()
	dir := t.TempDir()
	for _, path := range []string{filepath.Join(dir, "out"), standard} {
		var printed strings.Builder
		s := &sinkOf[T]{newSink(path)}
		if path == standard {
			s.stdout = &printed
		}
		var policy error
		var refused []string
		s.Start(t.Context(), operator.Site{Refuse: func(record any, _ error) error {
			refused = append(refused, operator.Describe(record.(T)))
			return policy
		}})

		w := mustOpen(t, s, place(1, 0))
		err := w.Write(t.Context(), batchOf(bad))
		if p, _ := w.Prepare(1); err != nil || p != nil {
			t.Errorf("%s: got %v and the transaction %v for a refused record alone", path, err, p)
		}
		if path == standard {
			err = w.Write(t.Context(), batchOf(good, bad, good))
		} else {
			commitOne(t, s, w, 2, good, bad, good)
			printed.WriteString(strings.Join(slices.Collect(maps.Values(tree(t, dir))), ""))
		}
		if got := strings.TrimPrefix(printed.String(), "Name,Value\n"); err != nil || got != line+line ||
			!slices.Equal(refused, slices.Repeat([]string{operator.Describe(bad)}, 2)) {
			t.Errorf("%s: got %q, %v and the refused records %q", path, got, err, refused)
		}

		policy = errors.New("stop")
		if err := w.Write(t.Context(), batchOf(bad)); !errors.Is(err, policy) {
			t.Errorf("%s: got %v, want the error of the policy", path, err)
		}
		w.Close()
	}
}

// TestFlowDropsRefusedRecords runs a flow past NaN and past a partition whose name is too long.
func TestFlowDropsRefusedRecords(t *testing.T) {
	dir := t.TempDir()
	in := put(t, filepath.Join(t.TempDir(), "in"), "name,value\na,1\nb,NaN\n"+strings.Repeat("c", 300)+",2\n")
	dataflowtest.Run(t, func(g *dataflow.Graph) {
		WriteJSONTo(ReadCSV[measurement](g, "in", in), "out", dir, func(m measurement) string { return m.Name },
			dataflow.OnRefused(dataflow.Drop))
	})
	lines, hidden := visibleLines(t, dir)
	if !slices.Equal(lines, []string{`{"Name":"a","Value":1}`}) || len(hidden) > 0 {
		t.Errorf("got %q and the hidden files %q", lines, hidden)
	}
}

// TestEscapeFormulas changes only strings that a spreadsheet would compute.
func TestEscapeFormulas(t *testing.T) {
	type row struct {
		Text *string `csv:"=text"`
		N    int
		Big  *big.Int
	}
	for text, isFormula := range map[string]bool{
		"=1+1": true, "+1": true, "-1": true, "@SUM(A1)": true, "\t=1": true, "\r\n=1": true, " =1": true,
		"\uff1d1": true, `=HYPERLINK("a","b")`: true, "a=1": false, "": false, "'a": false,
	} {
		records := []row{{&text, -1, big.NewInt(-2)}}
		escaped := text
		if isFormula {
			escaped = "'" + text
		}
		for written, want := range map[string][2]string{
			writtenCSV(t, records): {"=text", text}, writtenCSV(t, records, EscapeFormulas()): {"'=text", escaped},
		} {
			got, err := csv.NewReader(strings.NewReader(written)).ReadAll()
			cell := strings.ReplaceAll(want[1], "\r\n", "\n") // as encoding/csv has it
			if err != nil || !reflect.DeepEqual(got, [][]string{{want[0], "N", "Big"}, {cell, "-1", "-2"}}) {
				t.Errorf("%q: got %q, %v, want %q", text, got, err, want)
			}
		}
	}
}

// TestOutputNameIsNotUTF8 commits a file with such a name, and commits it again as a restart does.
func TestOutputNameIsNotUTF8(t *testing.T) {
	dir := t.TempDir()
	const base = "caf\xe9\xe9 \ufffd"
	if runtime.GOOS != "linux" {
		t.Skip("macOS refuses such names, and Windows changes them")
	}
	s := lineSink(filepath.Join(dir, base))
	token := commitOne(t, s, mustOpen(t, s, place(1, 0)), 1, "a")
	s = lineSink(filepath.Join(dir, base))
	if err := errors.Join(s.CheckToken(token), s.Commit(t.Context(), token)); err != nil {
		t.Error(err)
	}
	if got := tree(t, dir); !maps.Equal(got, map[string]string{base + "-0001-00000001-000.txt": "a\n"}) {
		t.Errorf("got %q", got)
	}
	if err := lineSink(filepath.Join(dir, "caf\xe8\xe9 \ufffd")).CheckToken(token); err == nil {
		t.Error("a sink with another name accepts the token")
	}
}

func liveBytes() int64 {
	runtime.GC()
	runtime.GC() // empties pools
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// TestBuffers compares the declared buffers with the heap of open writers and readers.
func TestBuffers(t *testing.T) {
	batch := batchOf[string]()
	for _, partition := range "abcdef" {
		batch.Append(string(partition)+"/"+strings.Repeat("0123456789", 100_000), 0)
	}
	for _, compression := range []Compression{Plain, Gzip, Zstd} {
		dir := t.TempDir()
		s := partitioned(dir, head)
		s.cfg.compression, s.cfg.openFiles = compression, batch.Len()
		least, _ := s.Buffers(1)
		s.Start(t.Context(), operator.Site{Buffers: 2 * least})
		before := liveBytes()
		w := mustOpen(t, s, operator.Place{Generation: 1, Parallelism: 1})
		if err := w.Write(t.Context(), batch); err != nil {
			t.Fatal(err)
		}
		// Half of the share is for the previous transaction. The writer keeps its latest line.
		used := liveBytes() - before - int64(cap(w.(*typedWriter[string]).output.(*writer).line))
		if slack := int64(128 << 10); used > least+slack {
			t.Errorf("a writer%s uses %d bytes, want at most %d", compression.suffix(), used, least)
		}
		w.Close()
	}
	runtime.KeepAlive(batch)

	text := strings.Repeat("0123456789\n", 300_000)
	for suffix, content := range map[string]string{"": text, ".gz": gzipped(text), ".zst": zstded(text)} {
		dir := t.TempDir()
		put(t, filepath.Join(dir, "f"+suffix), content)
		s := lineSource(filepath.Join(dir, "*"+suffix))
		splits, before := splitsOf(t, s, 1), liveBytes()
		r, err := s.Open(t.Context(), splits[0], nil)
		for i := 0; i < 100 && err == nil; i++ {
			_, err = dataflowtest.Fetch(t.Context(), r, operator.NewPool[string]().Get())
		}
		_, most := s.Buffers(1)
		used := liveBytes() - before
		if slack := int64(128 << 10); err != nil || used > most/maxReaders+slack {
			t.Errorf("a reader%s uses %d bytes, want at most %d: %v", suffix, used, most/maxReaders, err)
		}
		r.Close()
	}
}
