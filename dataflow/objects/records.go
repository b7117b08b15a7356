package objects

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// Write writes records to objects in a format, exactly once. Their keys are
//
//	PREFIX/PARTITIONS/NAME-STATE-GENERATION-CHECKPOINT-NUMBER-SUBTASK.EXTENSION
//
// with the name of the step and the identity of the flow's state directory. By default each subtask writes one object
// for each partition and checkpoint, which appears when the checkpoint is complete. The options are [Prefix],
// [PartitionByTime], [TimeNames], [PartitionBy], [Roll], [MarkSuccess], [Compress] and [AllowRepeats].
//
// A record that the format cannot encode, or whose partition cannot be in a key, is refused; see [dataflow.OnRefused].
//
// Before you go back with -from N, move away the objects of later checkpoints and their _SUCCESS marks, or choose
// another prefix. With [Roll], N must be a savepoint or a stop. Otherwise the flow is refused, unless the flag
// -allow-repeats or [AllowRepeats] permits duplicates.
func Write[T any](s dataflow.Stream[T], name string, to Bucket, f format.File[T], opts ...WriteOption) {
	sink := &recordSink{recordOptions: recordOptions{step: name, format: container.Handle(f).Format()}}
	others, err := sink.configure(to, reflect.TypeFor[T](), opts)
	dataflow.Write(s, name, &typedSink[T]{sink}, append(others, sink.describeStep)...)
	if err != nil {
		s.Graph().Fail(name, err)
	}
	sink.warnOfHiding(s.Graph())
	for _, text := range sink.format.WriteWarnings {
		s.Graph().Warn(name, text)
	}
}

// recordOptions are the options of a sink of records.
type recordOptions struct {
	step         string
	format       *container.Format
	compression  text.Format
	period       time.Duration          // of partitions by time; 0 for none
	timeNames    [len(timeNames)]string // of its levels; empty for the default
	partitions   []partition
	rolling      rolling
	marksSuccess bool
	mayRepeat    bool
}

// A partition is a level of directories that are named after a value of the records.
type partition struct {
	name   string
	record reflect.Type
	value  func(record unsafe.Pointer) string
}

type recordOption func(*recordOptions) error

// Adjust does nothing, because the option is for the sink and not for the step.
func (recordOption) Adjust(*plan.Step) {}

// configure applies and checks the options of the sink, and returns those of its step.
func (s *recordSink) configure(to Bucket, record reflect.Type, opts []WriteOption) ([]dataflow.Option, error) {
	errs := []error{s.format.CannotWrite}
	var rest []WriteOption
	for _, o := range opts {
		if o, ok := o.(recordOption); ok {
			errs = append(errs, o(&s.recordOptions))
			continue
		}
		rest = append(rest, o)
	}
	files := &s.files.options
	files.bucket = to
	others, err := files.adjust(rest)
	if files.prefix != "" && !strings.HasSuffix(files.prefix, "/") {
		files.prefix += "/"
	}

	refuse := func(text string, args ...any) { errs = append(errs, fmt.Errorf(text, args...)) }
	switch keyErr := checkKey(s.longestKey("")); {
	case to.Name == "":
		refuse("the bucket has no name")
	case files.key != nil || files.keepsOthers || files.whenStored != nil:
		refuse("the options KeyFunc, KeepOthers and WhenStored apply only to objects.WriteFiles")
	case strings.Contains(s.step, "/") || container.IsHidden(s.step):
		refuse("names of objects begin with that of the step, which must not contain a slash or begin with . or _")
	case keyErr != nil:
		refuse("%w; change the prefix or the name of the step", keyErr)
	case s.compression > text.PlainFormat && s.format.IsBinary:
		refuse("objects of the format %s cannot be compressed as a whole; leave out objects.Compress",
			s.format.Extension)
	}
	for _, p := range s.partitions {
		if p.record != record {
			refuse("option objects.PartitionBy: the function takes a %v, but the records are %v", p.record, record)
		}
	}
	levels := s.levels()
	for i, name := range levels {
		if slices.Contains(levels[:i], name) {
			refuse("there are two partitions called %q; rename one in "+
				remedy.Say("objects.PartitionBy or objects.TimeNames"), name)
		}
	}
	if s.period == 0 && s.timeNames[0] != "" {
		refuse("option objects.TimeNames needs objects.PartitionByTime")
	}
	return others, errors.Join(append(errs, err)...)
}

func (o *recordOptions) describeStep(s *plan.Step) { s.ReadsWatermarks = o.marksSuccess }

// levels returns the names of the levels of directories.
func (o *recordOptions) levels() (names []string) {
	for i := range timeLevels(o.period) {
		names = append(names, o.timeLevel(i))
	}
	for _, p := range o.partitions {
		names = append(names, p.name)
	}
	return names
}

func (o *recordOptions) warnOfHiding(g *dataflow.Graph) {
	for i, level := range o.levels() {
		advice := "give objects.PartitionBy another name"
		if i < timeLevels(o.period) {
			advice = "rename the directories with " + remedy.Say("objects.TimeNames")
		}
		if text := container.Hiding(o.format.Columns, level, advice); text != "" {
			g.Warn(o.step, text)
		}
	}
}

// PartitionBy puts the records of [Write] into directories called name=value, as Hive does. Characters such as / and =
// are escaped, and an empty value is __HIVE_DEFAULT_PARTITION__. Each further option adds a level.
//
// Readers take the name for a column, so a format that has one with that name gets a warning.
func PartitionBy[T any](name string, value func(T) string) WriteOption {
	p := partition{name, reflect.TypeFor[T](), func(record unsafe.Pointer) string { return value(*(*T)(record)) }}
	return p.option(value == nil)
}

func (p partition) option(isNil bool) recordOption {
	return func(o *recordOptions) error {
		if isNil || !container.IsPartitionName(p.name) {
			return fmt.Errorf("option objects.PartitionBy: %q: want a name of letters, digits and _, and a function",
				p.name)
		}
		o.partitions = append(o.partitions, p)
		return nil
	}
}

// PartitionByTime puts the records of [Write] into a directory for each period of event time in UTC: date=2026-03-01
// for 24 hours, date=2026-03-01/hour=05 for whole hours, and date=2026-03-01/hour=05/minute=15 for others. The period
// must be whole minutes and divide a day. These directories are above those of [PartitionBy]. A record without an
// event time is refused.
//
// Readers take the names for columns, so a format that has such a column gets a warning; see [TimeNames].
func PartitionByTime(period time.Duration) WriteOption {
	return recordOption(func(o *recordOptions) error {
		if period <= 0 || period%time.Minute != 0 || day%period != 0 {
			return fmt.Errorf(remedy.Say("option objects.PartitionByTime")+
				": %v is not whole minutes that divide a day", period)
		}
		o.period = period
		return nil
	})
}

// TimeNames replaces the names date, hour and minute of [PartitionByTime], in this order. Further names stay.
// Readers expect the same names in all keys, so change them only together with the prefix.
func TimeNames(names ...string) WriteOption {
	return recordOption(func(o *recordOptions) error {
		isBad := func(name string) bool { return !container.IsPartitionName(name) }
		if len(names) == 0 || len(names) > len(o.timeNames) || slices.ContainsFunc(names, isBad) {
			return fmt.Errorf("option %s: %q: want one to three names of letters, digits and _",
				remedy.Say("objects.TimeNames"), names)
		}
		copy(o.timeNames[:], names)
		return nil
	})
}

// Roll lets an object of [Write] collect the records of several checkpoints. It appears with the first checkpoint at
// which it has size bytes before [Compress], or has been open for the age. Until then its records are in pieces below
// PREFIX/_temporary, which checkpoints name. A stop, a savepoint and a restart finish all objects.
//
// The sink then also needs the permissions s3:GetObject, s3:ListBucket and s3:DeleteObject.
func Roll(size int64, age time.Duration) WriteOption {
	return recordOption(func(o *recordOptions) error {
		if size < 1 || size > maxRolled || age <= 0 {
			return fmt.Errorf(remedy.Say("option objects.Roll")+
				": %d bytes and %v: want up to 2 GiB, and both above 0", size, age)
		}
		o.rolling = rolling{size, age}
		return nil
	})
}

// MarkSuccess makes [Write] put an empty object called _SUCCESS into each directory of [PartitionByTime] when the
// watermark has passed its period, and all its objects are visible. Records that come later still get an object there.
// They are counted as "late", and _SUCCESS is written again. Without partitions by time, _SUCCESS is written below the
// prefix at the end of the input.
//
// The sink then also needs the permissions s3:ListBucket and s3:DeleteObject.
func MarkSuccess() WriteOption {
	return recordOption(func(o *recordOptions) error {
		o.marksSuccess = true
		return nil
	})
}

// AllowRepeats lets [Write] resume from an older checkpoint than the latest although the bucket has objects of later
// ones. Their records are then there twice.
func AllowRepeats() WriteOption {
	return recordOption(func(o *recordOptions) error {
		o.mayRepeat = true
		return nil
	})
}

// Compress compresses the objects of [Write] in a format of text. Their keys then end in .gz or .zst.
func Compress(c file.Compression) WriteOption {
	return recordOption(func(o *recordOptions) error {
		if c < file.ByContent || c > file.Zstd {
			return fmt.Errorf("option objects.Compress: unknown compression %d", c)
		}
		o.compression = text.Format(c)
		return nil
	})
}
