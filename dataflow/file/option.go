package file

import (
	"errors"
	"fmt"
	"math"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/internal/plaintext"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Compression is how files are compressed.
type Compression int

// The kinds of compression. Their values are those of [text.Format].
const (
	// ByContent recognizes gzip and zstd by the first bytes of a file. It reads UTF-16 with a byte
	// order mark as UTF-8, and refuses files that begin like other formats.
	ByContent Compression = iota
	// Plain accepts any bytes as they are.
	Plain
	// Gzip is the format of gzip(1).
	Gzip
	// Zstd is the format of zstd(1).
	Zstd
)

// suffix returns the end of the names of compressed files.
func (c Compression) suffix() string { return [...]string{"", "", ".gz", ".zst", ""}[c] }

// config has the options of a source.
type config struct {
	watch *plaintext.Watch // of the fields of JSON; may be nil

	compression Compression
	splitBytes  int64
	maxLine     int
	maxTable    int64
	follow      bool
	local       bool
	quietPeriod time.Duration
	patience    time.Duration // how long a row of CSV waits for its closing quote in an input that still grows
	encoding    *charset      // of the lines; nil is UTF-8
	setPosition positionFunc  // nil without the option Position
	csv         plaintext.CSV
	csvOption   string // name of an option that is an error for other formats; empty if none is set
}

// Defaults of options.
const (
	wholeFile          = math.MaxInt64
	defaultLine        = 1 << 20
	defaultTable       = 256 << 20
	defaultQuietPeriod = 10 * time.Second
	// defaultPatience is short, because a stray quote delays the lines below it for so long.
	defaultPatience = 3 * time.Second
)

func defaults() config {
	return config{
		splitBytes: wholeFile, maxLine: defaultLine, maxTable: defaultTable,
		quietPeriod: defaultQuietPeriod, patience: defaultPatience,
	}
}

func option[T any](name string, set func(*config) error) dataflow.ReadOption[T] {
	return func(r *dataflow.Reading[T]) error { return configure(r.Source, name, set) }
}

// configure applies an option to a source, which may be of another package.
func configure(connector any, name string, set func(*config) error) error {
	src, ok := operator.As[*source](connector)
	if !ok {
		return foreignError(connector, name)
	}
	if err := set(&src.cfg); err != nil {
		return fmt.Errorf("option file.%s: %w", name, err)
	}
	return nil
}

// foreignError returns the error of an option for a source that does not take it.
func foreignError(connector any, name string) error {
	if s, ok := operator.As[*container.Source](connector); ok && s.Package == packageName {
		return fmt.Errorf("option file.%s does not apply to file.ReadFormat; give the format its options, or use "+
			"another source of package file", name)
	}
	return fmt.Errorf("option file.%s: the source is not one of package file", name)
}

// Decompress sets how the files are compressed. By default it is recognized by their first bytes.
func Decompress[T any](c Compression) dataflow.ReadOption[T] {
	return option[T]("Decompress", func(cfg *config) error {
		if c < ByContent || c > Zstd {
			return fmt.Errorf("unknown compression %d", c)
		}
		cfg.compression = c
		return nil
	})
}

// Splits cuts plain files into pieces of about that many bytes, which different subtasks read at
// the same time. The records of a file then lose their order, even if one subtask reads all pieces,
// and steps that depend on the order get a warning. By default a file is one piece. Compressed
// files, CSV whose lines end in a lone carriage return, and files that are read with [MultiLine] or
// [Follow] are never cut.
func Splits[T any](bytes int64) dataflow.ReadOption[T] {
	return option[T]("Splits", func(cfg *config) error {
		if bytes < 1 {
			return fmt.Errorf("%d bytes: want more than 0", bytes)
		}
		cfg.splitBytes = bytes
		return nil
	})
}

// MaxLine sets the length of the longest line, in bytes without its end; the default is 1 MiB. A
// longer line is not a record, see [dataflow.OnError].
func MaxLine[T any](bytes int) dataflow.ReadOption[T] {
	return option[T]("MaxLine", func(cfg *config) error {
		if bytes < 1 || bytes > 1<<30 {
			return fmt.Errorf("%d bytes is not between 1 and 1 GiB", bytes)
		}
		cfg.maxLine = bytes
		return nil
	})
}

// MaxTable sets how much decompressed text, in bytes, [SideCSV] and [SideJSON] read for a table;
// the default is 256 MiB. A larger table is an error. In the memory of each subtask a table takes
// about as much as its text, or a few times that if its rows are short.
func MaxTable[T any](bytes int64) dataflow.ReadOption[T] {
	return option[T]("MaxTable", func(cfg *config) error {
		if bytes < 1 {
			return fmt.Errorf("%d bytes: want more than 0", bytes)
		}
		cfg.maxTable = bytes
		return nil
	})
}

// Position calls set for each record, before its event time is taken. The arguments are the number
// of the record's file in the order of names, from 0, and the offset of its line in bytes in the
// decompressed text. Both are the same in every run over the same files, whatever the splits and
// restarts, and grow in reading order. The number of standard input is 0. Followed files have no
// numbers.
func Position[T any](set func(v *T, file int, offset int64)) dataflow.ReadOption[T] {
	return func(r *dataflow.Reading[T]) error {
		// Only the source of T itself is known to have records of T; another one may wrap it.
		src, ok := r.Source.(*typedSource[T])
		if !ok {
			return foreignError(r.Source, "Position")
		}

		if set == nil {
			return errors.New("option file.Position: the function is nil")
		}
		src.source.cfg.setPosition = func(record unsafe.Pointer, file int, offset int64) {
			set((*T)(record), file, offset)
		}
		return nil
	}
}

// Follow reads files as they grow, like tail -F, and files that appear. The source never ends. The
// package comment describes how it handles rotated files.
func Follow[T any]() dataflow.ReadOption[T] {
	return option[T]("Follow", func(cfg *config) error { cfg.follow = true; return nil })
}

// ReadLocal makes each machine read its own files at the path. By default all machines that a flow
// runs on must see the same files. See the package comment.
func ReadLocal[T any]() dataflow.ReadOption[T] {
	return option[T]("ReadLocal", func(cfg *config) error { cfg.local = true; return nil })
}

// Settle sets how long a renamed file must have been silent before the source closes it; the
// default is 10 seconds. Text that is written to the old file later is not read. For the same time
// the source searches for a copy of text that was gone before it was read.
func Settle[T any](d time.Duration) dataflow.ReadOption[T] {
	return option[T]("Settle", func(cfg *config) error {
		if d < 0 {
			return fmt.Errorf("%v is negative", d)
		}
		cfg.quietPeriod = d
		return nil
	})
}
