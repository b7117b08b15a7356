package objects

import (
	"errors"
	"fmt"
	"path"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/internal/container"
)

// A Place is a part of a bucket.
type Place struct {
	bucket Bucket
	prefix string
}

// At returns the object whose key is the prefix, and all below the prefix as a directory. "" is the whole bucket.
func (b Bucket) At(prefix string) Place { return Place{b, prefix} }

// Read reads the records of the objects at a place, in a format. It leaves out empty objects, and names below the
// prefix that begin with a dot or an underscore, such as _SUCCESS and _temporary. Objects in a format of text may be
// compressed with gzip or zstd.
//
// Without [Follow], it reads the objects that are there when the flow first starts. If one is replaced or deleted
// before it is read to its end, the flow stops; see [SkipUnreadable]. A record that cannot be decoded fails the flow,
// unless [dataflow.OnError] sets another policy.
func Read[T any](
	g *dataflow.Graph, name string, from Place, f format.File[T], opts ...dataflow.ReadOption[T],
) dataflow.Stream[T] {
	s := newSource(g, name, from, container.Handle(f))
	stream := container.Read(g, name, s, opts)
	finishSource(g, name, s)
	return stream
}

// finishSource checks the options of a source against each other.
func finishSource(g *dataflow.Graph, name string, s *container.Source) {
	l := s.Store.(*listing)
	l.ignoresLogs = s.IgnoresLogs
	if l.dating != nil && !s.Grows() {
		g.Fail(name, errors.New("option objects.ByDate: the source lists only once; add objects.Follow"))
	}
}

const packageName = "objects"

func newSource(g *dataflow.Graph, name string, from Place, f container.Handle) *container.Source {
	l := &listing{bucket: from.bucket, prefix: from.prefix}
	if l.bucket.Name == "" {
		g.Fail(name, errors.New("the bucket has no name"))
	}
	return &container.Source{
		Store: l, Format: f.Format(), Package: packageName, StoreBytes: blockBytes, SkipsEmpty: true,
	}
}

// Follow lists the objects again after each interval, and reads those that are new, whatever their keys and times are.
// An object that gets another ETag is read again. The source never ends.
//
// Checkpoints have the key of each object until it leaves the listing. For many objects, see [ByDate] and [MaxAge].
func Follow[T any](interval time.Duration) dataflow.ReadOption[T] {
	return container.Option[T](packageName, "Follow", func(s *container.Source) error {
		if interval <= 0 {
			return fmt.Errorf("%v: want an interval above 0", interval)
		}
		s.Every = interval
		return nil
	})
}

// ByDate makes [Follow] list only the recent periods of keys that have a date, so that neither its requests nor
// checkpoints grow with the number of older objects. The source reads those first, some periods at a time, and does the
// same after it was down.
//
// The layout is the beginning of the keys below the place: directories, which may be patterns of [path.Match], and then
// a date of the parts 2006, 01, 02, 15 and 04, in this order, as far as the keys have them. Examples are
// "2006/01/02/15/", "dt=2006-01-02/" and "*/CloudTrail/*/2006/01/02/". Other keys are not read, and get a warning.
//
// A period stays open for the lateness after its end in UTC. It also stays open until an object of a later period is
// that old, or one has a date that much after its end. So the keys may be in any time zone, and the writer may pause.
//
// An object that appears in a closed period is not read. An audit walks through all keys at each start and once a day,
// a few requests at a time. It logs such objects, and adds them to the step's counter "overdue".
//
// The audit misses objects that are deleted first, or whose upload began before the last object of the closed periods
// was written.
func ByDate[T any](layout string, lateness time.Duration) dataflow.ReadOption[T] {
	return container.Option[T](packageName, "ByDate", byDate(layout, lateness))
}

func byDate(layout string, lateness time.Duration) func(*container.Source) error {
	return func(s *container.Source) (err error) {
		l := s.Store.(*listing)
		if lateness <= 0 {
			return fmt.Errorf("%v: want a lateness above 0", lateness)
		} else if isDirectoryBucket(l.bucket.Name) {
			return errUnordered
		}
		l.dating = &dating{
			text: layout, lateness: lateness, batch: 10_000, auditPages: 10, pageKeys: 1000, now: time.Now,
		}
		l.dating.layout, err = parseLayout(l.prefix, layout)
		return err
	}
}

// MaxAge leaves out objects that were last changed longer ago, so that checkpoints can forget them. The age must be
// above the longest time for which the flow may be down plus that of the longest upload, because an object has the time
// at which its upload began.
//
// If the age is raised later, the objects that it had left out are read again.
func MaxAge[T any](age time.Duration) dataflow.ReadOption[T] {
	return container.Option[T](packageName, "MaxAge", func(s *container.Source) error {
		if age <= 0 {
			return fmt.Errorf("%v: want an age above 0", age)
		}
		s.Store.(*listing).maxAge = age
		return nil
	})
}

// Match reads only the objects whose names after the last slash match a pattern of [path.Match], such as "*.parquet".
func Match[T any](pattern string) dataflow.ReadOption[T] {
	return container.Option[T](packageName, "Match", func(s *container.Source) error {
		if strings.Contains(pattern, "/") {
			return fmt.Errorf("%q matches no name, because it has a slash; give the directory to Bucket.At", pattern)
		}
		s.Store.(*listing).pattern = pattern
		_, err := path.Match(pattern, "")
		return err
	})
}

// RowGroups lets different subtasks read the row groups of a Parquet object at the same time. Its rows then lose their
// order, and the listing reads the footer of each new object. By default one subtask reads a whole object.
func RowGroups[T any]() dataflow.ReadOption[T] {
	return container.Option[T](packageName, "RowGroups", container.Cut)
}

// FromPartition calls set for each record with the value of a partition, which is in the key of its object as
// name=value. It undoes the escapes of [PartitionBy].
func FromPartition[T any](name string, set func(v *T, value string)) dataflow.ReadOption[T] {
	return container.FromPartition(packageName, name, set)
}

// SkipUnreadable goes on without the rest of an object that is damaged, has other columns, is archived, or was replaced
// or deleted. It logs the object and adds it to the step's counter "unreadable". By default the flow stops.
func SkipUnreadable[T any]() dataflow.ReadOption[T] {
	return container.Option[T](packageName, "SkipUnreadable", container.SkipUnreadable)
}

// AllFiles reads the objects of a table whatever its log says. By default the source leaves out objects that a
// streaming job of Spark has not committed to _spark_metadata. A table of Delta Lake or Hudi is refused or, with
// [Match], gets a warning.
func AllFiles[T any]() dataflow.ReadOption[T] {
	return container.Option[T](packageName, "AllFiles", container.AllFiles)
}
