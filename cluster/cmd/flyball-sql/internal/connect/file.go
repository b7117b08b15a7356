package connect

import (
	"cmp"
	"path/filepath"
	"strings"

	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/parquet"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/connector/rowformat"
)

// files is the connector 'file'.
type files struct{ appendOnly }

func (files) Read(g *dataflow.Graph, t *connector.Table) (s connector.Source, err error) {
	path := t.Options.Required("path", "in/*.csv")
	name := formatOf(t.Options, path)
	if err := t.Options.Err(); err != nil {
		return s, err
	}
	warnOfOrder(g, t, path)
	switch name {
	case "csv":
		s.Rows = new(readLines(g, t, rowformat.CSVInput(t), readOptions(t)))
	case "json":
		s.Rows = new(readLines(g, t, rowformat.JSONInput(t), readOptions(t)))
	case "debezium":
		s = rowformat.Store(readLines(g, t, rowformat.DebeziumInput(t), rowformat.ChangeOptions(t)), t)
	default:
		if t.Options.Bool("follow", false) {
			return s, t.Options.Fail("follow", "files of Parquet cannot be followed; the connector 'objects' can")
		}
		s.Rows = new(file.ReadFormat(g, t.Step, path, inputOf(t, name), parquetOptions(t)...))
	}
	return s, t.Options.Err()
}

// share needs no change, because the source refuses named pipes, and a query has its own standard input.
func (files) share(*connector.Table) ([]string, error) { return nil, nil }

// parquetOptions returns the options of a source of Parquet files.
func parquetOptions(t *connector.Table) []dataflow.ReadOption[row] {
	opts := appendEnabled(readOptions(t), t.Options, map[string]dataflow.ReadOption[row]{
		"skip_unreadable": file.SkipUnreadable[row](), "all_files": file.AllFiles[row](),
	})
	if t.Options.Bool("row_groups", false) {
		checkReorder(t, "row_groups")
		opts = append(opts, rowformat.RowGroups())
	}
	return opts
}

const wildcards = "*?["

// warnOfOrder warns if the rows of a key replace each other, and the path looks like a pattern or a directory.
func warnOfOrder(g *dataflow.Graph, t *connector.Table, path string) {
	if len(t.Key) > 0 && t.EventTime == nil && (strings.ContainsAny(path, wildcards) || filepath.Ext(path) == "") {
		g.Warn(t.Step, "files are read at the same time, so if several have a key, any of them may decide its row; "+
			"keep each key in one file, or order the rows with the option event_time")
	}
}

func readLines[T any](
	g *dataflow.Graph, t *connector.Table, lines rowformat.Lines[T], opts []dataflow.ReadOption[T],
) dataflow.Stream[T] {
	o := t.Options
	if o.Bool("follow", false) {
		opts = append(opts, file.Follow[T]())
		if d, ok := o.Duration("settle"); ok {
			opts = append(opts, file.Settle[T](d))
		}
	} else if formatOf(o, o.Text("path")) != "csv" { // a row of CSV may have several lines, so it cannot be cut
		if bytes := o.Count("splits"); bytes > 0 {
			checkReorder(t, "splits")
			opts = append(opts, file.Splits[T](int64(bytes)))
		}
	}
	if o.Bool("local", false) {
		opts = append(opts, file.ReadLocal[T]())
	}
	if name := o.OneOf("compression", "none", "gzip", "zstd"); name != "" {
		c := map[string]file.Compression{"none": file.Plain, "gzip": file.Gzip, "zstd": file.Zstd}[name]
		opts = append(opts, file.Decompress[T](c))
	}
	if n := o.Count("max_line"); n > 0 {
		opts = append(opts, file.MaxLine[T](n))
	}
	name := cmp.Or(o.Text("encoding"), "utf-8")
	if e, err := htmlindex.Get(name); err != nil || strings.HasPrefix(strings.ToLower(name), "utf-16") {
		o.Fail("encoding", "want one such as 'windows-1252' or 'shift_jis'; UTF-8 and UTF-16 need no option")
	} else if e != unicode.UTF8 {
		opts = append(opts, file.Encoding[T](e))
	}
	return lines.Read(g, t.Step, o.Text("path"), opts...)
}

func (files) Append(rows dataflow.Stream[row], t *connector.Table, opts ...dataflow.Option) error {
	path := t.Options.Required("path", "out/"+t.Name+".csv")
	if path == "-" {
		return t.Options.Fail("path", "for standard output, use connector = 'print'")
	}
	f, compression := outputOf(t, path)
	age, rolls := t.Options.Duration("roll")
	if err := t.Options.Err(); err != nil {
		return err
	}
	stem, _, _ := splitPath(path)
	all := append(sinkOptions[file.WriteOption](t, opts), file.Compress(compression))
	if rolls {
		all = append(all, file.Roll(rolledBytes, age))
	}
	if t.Options.Bool("local", false) {
		all = append(all, file.Local())
	}
	file.WriteFormat(rows, t.Step, stem, f, all...)
	return nil
}

var extensions = map[string]string{
	".csv": "csv", ".tsv": "csv", ".json": "json", ".jsonl": "json", ".ndjson": "json", ".parquet": "parquet",
}

// splitPath removes the extensions of a format and of a compression, and returns the first and the name of the second.
func splitPath(path string) (stem, extension, compression string) {
	if compression = map[string]string{".gz": "gzip", ".zst": "zstd"}[filepath.Ext(path)]; compression != "" {
		path = strings.TrimSuffix(path, filepath.Ext(path))
	}
	if extension = strings.ToLower(filepath.Ext(path)); extensions[extension] == "" {
		extension = ""
	}
	return path[:len(path)-len(extension)], extension, compression
}

// formatOf returns the option format, or else the format that a path shows.
func formatOf(o *connector.Options, path string) string {
	_, extension, _ := splitPath(path)
	name := cmp.Or(o.OneOf("format", "csv", "json", "parquet", "debezium"), extensions[extension])
	if name == "" {
		o.Fail("format", "the path does not show it; add format = 'csv', 'json' or 'parquet'")
	}
	return name
}

// inputOf returns a format of whole files of rows.
func inputOf(t *connector.Table, name string) format.File[row] {
	switch name {
	case "csv":
		return rowformat.CSVInput(t).File()
	case "json":
		return rowformat.JSONInput(t).File()
	}
	return rowformat.Parquet(t, parquet.Format[row](), true)
}

// outputOf returns the format of a sink's files, and their compression as a whole.
func outputOf(t *connector.Table, path string) (format.File[row], file.Compression) {
	o := t.Options
	_, extension, implied := splitPath(path)
	name := formatOf(o, path)
	if name == "parquet" {
		c := map[string]parquet.Compression{
			"none": parquet.Uncompressed, "gzip": parquet.Gzip, "zstd": parquet.Zstd,
		}[cmp.Or(o.OneOf("compression", "none", "gzip", "zstd", "snappy"), implied)]
		return rowformat.Parquet(t, parquet.Format[row](parquet.Compress(c)), false), file.ByContent
	}
	c := map[string]file.Compression{
		"gzip": file.Gzip, "zstd": file.Zstd,
	}[cmp.Or(o.OneOf("compression", "none", "gzip", "zstd"), implied)]
	if extension == ".tsv" {
		o.Fail("path", `the files would end in .csv; write that, and delimiter = '\t'`)
	}
	checkChanges(t, name)
	if name == "csv" {
		return rowformat.CSVOutput(t), c
	}
	return rowformat.JSONOutput(t), c
}

// checkChanges refuses a sink in the format of Debezium whose rows are no such events.
func checkChanges(t *connector.Table, format string) {
	if format == "debezium" && t.Changes != format {
		t.Options.Fail("format", "to write the events of Debezium, set format = 'json' and changes = 'debezium'")
	}
}
