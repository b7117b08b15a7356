package parquet

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

func onlyLastCheckpoint(c *actors.Config) { c.CheckpointInterval, c.Parallelism = time.Hour, 1 }

// readAll returns the rows of the files that match a pattern.
func readAll[T any](pattern string) (all []T, err error) {
	paths, err := filepath.Glob(pattern)
	for _, path := range paths {
		content, readErr := os.ReadFile(path)
		rows, decodeErr := decode[T](content, container.Position{})
		all, err = append(all, rows...), errors.Join(err, readErr, decodeErr)
	}
	return all, err
}

func TestSink(t *testing.T) {
	place := func(t *testing.T) dataflowtest.Output[item] {
		dir := t.TempDir()
		return dataflowtest.Output[item]{
			Sink: func() dataflow.Sink[item] {
				return dataflowtest.SinkOf(t, func(s dataflow.Stream[item]) { Write(s, "out", dir+"/") })
			},
			Visible: func() ([]item, error) { return readAll[item](dir + "/*.parquet") },
			Refused: []item{{Name: "\xff"}},
		}
	}
	record := func(i int) item { return item{fmt.Sprint(i), []int32{int32(i)}} }
	dataflowtest.TestSink(t, place, record)
	dataflowtest.TestRewind(t, place, record)
}

func TestSource(t *testing.T) {
	dir, rows := t.TempDir(), randomRows(50_000)
	writeFile(t, dir+"/a.parquet", encode(t, rows[:700]...))
	writeFile(t, dir+"/b/empty.parquet", encode[nested](t))
	writeFile(t, dir+"/c.parquet", encode(t, rows[700:750]...))
	for _, name := range []string{"_SUCCESS", ".c.parquet.crc", "_temporary/0/d.parquet"} {
		writeFile(t, filepath.Join(dir, name), []byte("junk"))
	}
	dataflowtest.TestSource(t, func() dataflow.Source[nested] {
		return dataflowtest.SourceOf[nested](t, func(g *dataflow.Graph) { Read[nested](g, "in", dir) })
	})

	path := filepath.Join(t.TempDir(), "groups.parquet")
	writeFile(t, path, join[nested](t, encode(t, rows[:9]...), encode(t, rows[9:]...)))
	read := func(g *dataflow.Graph) dataflow.Stream[nested] { return Read(g, "in", path, RowGroups[nested]()) }
	splits, err := dataflowtest.SourceOf[nested](t, func(g *dataflow.Graph) { read(g) }).Splits(t.Context())
	if len(splits) != 2 {
		t.Errorf("got %d splits and the error %v, want one for each row group", len(splits), err)
	}
	var out *dataflowtest.Collected[nested]
	dataflowtest.Run(t, func(g *dataflow.Graph) { out = dataflowtest.Collect(read(g), "out") })
	got := slices.SortedFunc(slices.Values(out.Values()), func(a, b nested) int { return a.N - b.N })
	if !reflect.DeepEqual(got, rows) {
		t.Errorf("got %d rows, want %d", len(got), len(rows))
	}
}

// run runs a flow, and returns its error.
func run(t *testing.T, build func(g *dataflow.Graph)) error {
	flow := dataflow.Define("test", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) { build(g) })
	g, err := flow.Build(flow.Params())
	if err != nil {
		return err
	}
	j, err := actors.New(g, actors.Config{Dir: t.TempDir(), Parallelism: 1, CheckpointInterval: time.Hour})
	if err != nil {
		return err
	}
	return errors.Join(j.Run(context.Background()), j.Close())
}

// TestRemedies follows the advice of the errors for a file that is not Parquet and for a row that does not fit.
func TestRemedies(t *testing.T) {
	type wide struct{ N int64 }
	type narrow struct {
		N      int8
		Region string `parquet:"-"`
	}
	dir := t.TempDir()
	opts := []dataflow.ReadOption[narrow]{FromPartition("region", func(v *narrow, region string) { v.Region = region })}
	for _, c := range []struct {
		file   string
		data   []byte
		want   string
		remedy dataflow.ReadOption[narrow]
	}{
		{"1.parquet", []byte("N\n1\n"), `1.parquet": the file does not end like Parquet`, SkipUnreadable[narrow]()},
		{"2.parquet", encode(t, wide{1}, wide{300}, wide{3}),
			`2.parquet": row 2: column "N", field narrow.N: a int8 cannot`, dataflow.OnError[narrow](dataflow.Drop)},
	} {
		writeFile(t, dir+"/region=a%2Fb/"+c.file, c.data) // one at a time, because files are read side by side
		err := run(t, func(g *dataflow.Graph) { dataflowtest.Collect(Read(g, "in", dir, opts...), "out") })
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Fatalf("got %v, want %s", err, c.want)
		}
		opts = append(opts, c.remedy)
	}
	var out *dataflowtest.Collected[narrow]
	err := run(t, func(g *dataflow.Graph) { out = dataflowtest.Collect(Read(g, "in", dir, opts...), "out") })
	if want := []narrow{{1, "a/b"}, {3, "a/b"}}; err != nil || !slices.Equal(out.Values(), want) {
		t.Errorf("got %v, %v, want %v", out.Values(), err, want)
	}
}

// TestTables reads a directory that has the log of a table, in several ways.
func TestTables(t *testing.T) {
	const refused = -1
	for log, want := range map[string][5]int{
		"_delta_log/0.json": {refused, refused, 2, 2, 1}, ".hoodie/hoodie.properties": {2, 2, 2, 2, 1},
		"_spark_metadata/0": {1, 1, 1, 1, 1},
	} {
		dir := t.TempDir()
		writeFile(t, dir+"/t/k=1/a.parquet", encode(t, item{}))
		writeFile(t, dir+"/t/k=1/b.parquet", encode(t, item{}))
		writeFile(t, dir+"/t/"+log, []byte("v1\n"+`{"path":"file:///t/k=1/b.parquet","action":"add"}`))
		count := func(path string, opts ...dataflow.ReadOption[item]) int {
			s := dataflowtest.SourceOf[item](t, func(g *dataflow.Graph) { Read(g, "in", dir+path, opts...) })
			starter, _ := operator.As[operator.Starter](s)
			err := starter.Start(t.Context(), operator.Site{Log: slog.New(slog.DiscardHandler)})
			splits, listErr := s.Splits(t.Context())
			if err = errors.Join(err, listErr); strings.Contains(fmt.Sprint(err), "parquet.AllFiles") {
				return refused
			}
			return len(splits)
		}
		got := [5]int{count(""), count("/t/"), count("/t/k=1/"), count("/t/*/*.parquet"), count("/t/k=1/a.parquet")}
		if all := count("/t", AllFiles[item]()); got != want || all != 2 {
			t.Errorf("%s: got %v files and %d with the remedy, want %v and 2", log, got, all, want)
		}
	}
}

func TestChangedFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a.parquet")
	writeFile(t, path, encode(t, item{Name: "a"}))
	dir := container.Directory{Path: path}
	files, err := dir.List(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, path, encode(t, item{Name: "b"}))
	if _, err := dir.Open(files.Files[0]); !errors.As(err, &container.Unreadable{}) {
		t.Errorf("got %v, want an unreadable file", err)
	}
}

// TestHiddenPartitions reads partitions whose names the source would leave out.
func TestHiddenPartitions(t *testing.T) {
	dir, want := t.TempDir(), []string{".a", "_default", "_delta_log", "a/_b"}
	err := run(t, func(g *dataflow.Graph) {
		items := dataflow.Map(dataflowtest.FromSlice(g, "names", want), "items", func(n string) item {
			return item{Name: n}
		})
		Write(items, "out", dir, file.Partition(func(v item) string { return v.Name }))
	})
	var out *dataflowtest.Collected[item]
	read := func(g *dataflow.Graph) { out = dataflowtest.Collect(Read[item](g, "in", dir), "out") }
	err = errors.Join(err, run(t, read))
	var got []string
	for _, v := range out.Values() {
		got = append(got, v.Name)
	}
	slices.Sort(got)
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
}

// TestPartitions writes more than the buffers hold, to partitions in turn. Each becomes one file.
func TestPartitions(t *testing.T) {
	const partitions, records = 40, 20_000
	dir := t.TempDir()
	record := func(i int64) nested { return nested{N: int(i), Last: strings.Repeat("x", 1000)} }
	err := run(t, func(g *dataflow.Graph) {
		Write(gen.Records(g, "in", records, record, gen.Splits[nested](1)), "out", dir,
			file.Partition(func(r nested) string { return fmt.Sprint("p=", r.N%partitions) }))
	})
	if paths, _ := filepath.Glob(dir + "/*/*.parquet"); err != nil || len(paths) != partitions {
		t.Fatalf("got %d files and the error %v, want %d", len(paths), err, partitions)
	}
	for p := range partitions {
		var want []nested
		for i := p; i < records; i += partitions {
			want = append(want, record(int64(i)))
		}
		if got, err := readAll[nested](fmt.Sprintf("%s/p=%d/*", dir, p)); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("partition %d: got %d rows and the error %v, want %d", p, len(got), err, len(want))
		}
	}
}

// TestRoll joins the rows of many checkpoints in one file.
func TestRoll(t *testing.T) {
	const records = 300
	dir := t.TempDir()
	virtual.Test(t, func(t *testing.T) {
		dataflowtest.Run(t, func(g *dataflow.Graph) {
			in := gen.Records(g, "in", records, func(i int64) nested { return nested{N: int(i)} },
				gen.Splits[nested](1), gen.Rate[nested](1000))
			Write(in, "out", dir+"/", file.Roll(1<<20, time.Hour), dataflow.Parallelism(1))
		})
	})
	paths, _ := filepath.Glob(dir + "/*.parquet")
	got, err := readAll[nested](dir + "/*.parquet")
	if err != nil || len(paths) != 1 || strings.Contains(paths[0], "-00000001-") || len(got) != records {
		t.Fatalf("got %d rows in %q and the error %v, want %d in one file", len(got), paths, err, records)
	}
	for i, row := range got {
		if row.N != i {
			t.Fatalf("row %d has the number %d", i, row.N)
		}
	}
}

func TestPartitionBy(t *testing.T) {
	build := func(opts ...file.WriteOption) string {
		flow := dataflow.Define("test", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
			Write(Read[item](g, "in", "in"), "out", "out", opts...)
		})
		g, err := flow.Build(flow.Params())
		if err != nil {
			return err.Error()
		}
		return fmt.Sprint(g.Warnings)
	}
	name := func(i item) string { return i.Name }
	by := func(level string) file.WriteOption { return file.PartitionBy(level, name) }
	for want, opts := range map[string][]file.WriteOption{
		"hide the column Name": {by("a"), by("name")}, "[]": {by("a"), by("b")},
		"want a new name": {by("a"), by("a")}, "of letters": {by("../a")},
		"exclude each other": {by("a"), file.Partition(name)},
	} {
		if got := build(opts...); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// TestPartitionHidesColumn has a level whose name is known only when the flow runs.
func TestPartitionHidesColumn(t *testing.T) {
	sink := dataflowtest.SinkOf(t, func(s dataflow.Stream[item]) {
		Write(s, "out", t.TempDir(), file.Partition(func(i item) string { return "sizes/name=" + i.Name }))
	})
	var log strings.Builder
	starter, _ := operator.As[operator.Starter](sink)
	err := starter.Start(t.Context(), operator.Site{Log: slog.New(slog.NewTextHandler(&log, nil))})
	w, openErr := sink.Open(t.Context(), operator.Place{Parallelism: 1})
	if err = errors.Join(err, openErr); err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	err = w.Write(t.Context(), &operator.Records[item]{Values: []item{{Name: "a"}, {Name: "b"}}})
	if got := log.String(); err != nil || strings.Count(got, "WARN") != 1 || !strings.Contains(got, "column Name") {
		t.Errorf("got %v and the log %q, want one warning", err, got)
	}
}

func TestMistakes(t *testing.T) {
	for want, build := range map[string]func(g *dataflow.Graph){
		"must be a struct":   func(g *dataflow.Graph) { Write(gen.Sequence(g, "in", 1), "out", "out/") },
		"standard output":    func(g *dataflow.Graph) { Write(Read[item](g, "in", "in"), "out", "-") },
		"compressed as a wh": func(g *dataflow.Graph) { Write(Read[item](g, "in", "in"), "out", "out.gz") },
		"not a path":         func(g *dataflow.Graph) { Write(Read[item](g, "in", ""), "out", "out/") },
		"reads":              func(g *dataflow.Graph) { Write(Read[item](g, "in", "data/out-*"), "out", "data/") },
		"no such file":       func(g *dataflow.Graph) { dataflowtest.Collect(Read[item](g, "in", "missing"), "out") },
	} {
		if err := run(t, build); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
