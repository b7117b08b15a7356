package dataflowtest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// An Expectation is the expected output of one stream of a stage.
type Expectation[T any] struct{ r *recorder }

// Expect declares that the records of s must be values, in this order. It adds a
// step to the stage; failures show its name. Values are compared with
// reflect.DeepEqual, except that all NaN are equal, and times are equal if they
// have the same instant and offset from UTC.
func Expect[T any](s dataflow.Stream[T], name string, values ...T) *Expectation[T] {
	r := &recorder{name: name}
	for _, v := range values {
		r.want = append(r.want, record{value: v})
	}
	dataflow.Write(s, name, recording[T]{r: r})
	return &Expectation[T]{r}
}

// At sets the expected event times of the records, as durations since the Unix
// epoch.
func (e *Expectation[T]) At(times ...time.Duration) *Expectation[T] {
	e.r.timed = true
	if len(times) != len(e.r.want) {
		e.r.mistake = fmt.Sprintf("%d times for %d records", len(times), len(e.r.want))
		return e
	}
	for i, at := range times {
		e.r.want[i].at = operator.Timestamp(at)
	}
	return e
}

// InAnyOrder declares that the order of the records is unspecified.
func (e *Expectation[T]) InAnyOrder() *Expectation[T] { e.r.anyOrder = true; return e }

// record is a value with its event time.
type record struct {
	value any
	at    operator.Timestamp
}

// recorder holds the expected and the actual records of one output.
type recorder struct {
	name      string
	want, got []record
	timed     bool
	anyOrder  bool
	mistake   string // mistake in the expectation itself
}

// difference describes how the output differs from the expectation. It returns an
// empty string if they are equal.
func (r *recorder) difference() string {
	if r.mistake != "" {
		return fmt.Sprintf("output %q: %s", r.name, r.mistake)
	}
	return r.compare(r.got, r.want, r.timed)
}

func (r *recorder) compare(got, want []record, timed bool) string {
	if !timed {
		got, want = untimed(got), untimed(want)
	}
	g, w := lines(got, timed), lines(want, timed)
	if r.anyOrder {
		slices.Sort(g)
		slices.Sort(w)
		if sameElements(got, want) || len(got) > maxCompared && slices.Equal(g, w) {
			return ""
		}
	} else if len(got) == len(want) && slices.EqualFunc(got, want, equal) {
		return ""
	}
	return fmt.Sprintf("output %q differs (- want, + got):\n%s", r.name, diff(w, g))
}

func equal(a, b record) bool { return a.at == b.at && sameValue(a.value, b.value) }

// maxCompared limits the number of records that sameElements compares, which takes
// quadratic time. Longer lists are compared as sorted text.
const maxCompared = 2000

// sameElements reports whether two lists have the same records, in any order.
func sameElements(a, b []record) bool {
	if len(a) != len(b) || len(a) > maxCompared {
		return false
	}
	rest := slices.Clone(b)
	for _, x := range a {
		i := slices.IndexFunc(rest, func(y record) bool { return equal(x, y) })
		if i < 0 {
			return false
		}
		rest = slices.Delete(rest, i, i+1)
	}
	return true
}

func untimed(all []record) []record {
	all = slices.Clone(all)
	for i := range all {
		all[i].at = 0
	}
	return all
}

func lines(all []record, timed bool) []string {
	var text []string
	for _, r := range all {
		line := fmt.Sprintf("%#v", r.value)
		if timed {
			line = fmt.Sprintf("%v: %s", r.at.Time().Format(time.RFC3339Nano), line)
		}
		text = append(text, line)
	}
	return text
}

// maxDiff limits the size of the table that diff computes.
const maxDiff = 1 << 20

// diff returns a line diff based on the longest common subsequence.
func diff(want, got []string) string {
	if len(want)*len(got) > maxDiff {
		return fmt.Sprintf("%d records, want %d; the first that differs is number %d\n",
			len(got), len(want), firstDifference(want, got))
	}

	common := make([][]int, len(want)+1)
	for i := range common {
		common[i] = make([]int, len(got)+1)
	}

	for i := len(want) - 1; i >= 0; i-- {
		for j := len(got) - 1; j >= 0; j-- {
			if want[i] == got[j] {
				common[i][j] = common[i+1][j+1] + 1
			} else {
				common[i][j] = max(common[i+1][j], common[i][j+1])
			}
		}
	}
	return formatDiff(want, got, common)
}

// formatDiff returns the lines of both lists in order, and marks those that are in only one. The
// longest common subsequence of want[i:] and got[j:] has common[i][j] lines.
func formatDiff(want, got []string, common [][]int) string {
	var b strings.Builder
	i, j := 0, 0
	for i < len(want) || j < len(got) {
		switch {
		case i < len(want) && j < len(got) && want[i] == got[j]:
			fmt.Fprintf(&b, "    %s\n", want[i])
			i, j = i+1, j+1
		case j == len(got) || i < len(want) && common[i+1][j] >= common[i][j+1]:
			fmt.Fprintf(&b, "  - %s\n", want[i])
			i++
		default:
			fmt.Fprintf(&b, "  + %s\n", got[j])
			j++
		}
	}
	return b.String()
}

func firstDifference(a, b []string) int {
	for i := range min(len(a), len(b)) {
		if a[i] != b[i] {
			return i
		}
	}
	return min(len(a), len(b))
}

// recording is the sink of an expectation.
type recording[T any] struct {
	dataflow.Sink[T]
	r *recorder
}

func (s recording[T]) Delivery() operator.Delivery { return operator.Transactional }

func (s recording[T]) Open(context.Context, operator.Place) (dataflow.Writer[T], error) {
	return recordingWriter[T]{r: s.r}, nil
}

func (s recording[T]) recorder() *recorder { return s.r }

type recordingWriter[T any] struct {
	dataflow.Writer[T]
	r *recorder
}

func (w recordingWriter[T]) Write(ctx context.Context, b *operator.Records[T]) error {
	for i, v := range b.Values {
		w.r.got = append(w.r.got, record{v, b.Times[i]})
	}
	return nil
}
