package draw

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/test/kit/threshold"
)

// Words are the options in a line of a script, such as "InOrder" and "Expire=7".
type Words []string

// Has reports whether there is a word with a name.
func (w Words) Has(name string) bool {
	return slices.ContainsFunc(w, func(word string) bool { return nameOf(word) == name })
}

// Int returns the number behind a name, or 0.
func (w Words) Int(name string) int {
	for _, word := range w {
		if value, ok := strings.CutPrefix(word, name+"="); ok {
			n, _ := strconv.Atoi(value) // Parse has checked it
			return n
		}
	}
	return 0
}

// Seconds returns the number behind a name as a duration.
func (w Words) Seconds(name string) time.Duration { return time.Duration(w.Int(name)) * time.Second }

func (w Words) millis(name string) time.Duration { return w.Seconds(name) / 1000 }

func nameOf(word string) string {
	name, _, _ := strings.Cut(word, "=")
	return name
}

// A Script describes a run.
type Script struct {
	Sources    []Line // Name is that of the stream
	Steps      []Step
	Outputs    []Output
	Settings   Words
	Thresholds threshold.Values
	Events     []Occurrence // in the order of time
	End        Words
}

// A Line is a name with its options.
type Line struct {
	Name string
	Words
}

// A Step applies a verb to the results of sources and earlier steps.
type Step struct {
	Name, Verb string
	Inputs     []string
	Words
}

// An Output writes a stream or a table to a sink.
type Output struct {
	From string
	Line // the sink
}

// An Occurrence is an event and its time since the start of the run.
type Occurrence struct {
	At time.Duration
	Line
}

// String returns the text that Parse reads.
func (s *Script) String() string {
	var b strings.Builder
	line := func(w Words, head ...string) { b.WriteString(strings.Join(append(head, w...), " ") + "\n") }
	for _, x := range s.Sources {
		line(x.Words, "read", x.Name)
	}
	for _, x := range s.Steps {
		line(x.Words, append([]string{x.Name, "=", x.Verb}, x.Inputs...)...)
	}
	for _, x := range s.Outputs {
		line(x.Words, "write", x.From, x.Name)
	}
	line(s.Settings, "set")
	var lowered Words
	for _, name := range slices.Sorted(maps.Keys(s.Thresholds)) {
		lowered = append(lowered, fmt.Sprint(name, "=", s.Thresholds[name]))
	}
	if lowered != nil {
		line(lowered, "thresholds")
	}
	for _, x := range s.Events {
		line(x.Words, "at", fmt.Sprint(x.At.Milliseconds()), x.Name)
	}
	line(s.End, "end")
	return b.String()
}

// Parse reads a script. It ignores empty lines, and those that begin with #.
func Parse(text string) (*Script, error) {
	s := &Script{}
	for line := range strings.Lines(text) {
		if f := strings.Fields(line); len(f) > 0 && f[0][0] != '#' && !s.add(f) {
			return nil, fmt.Errorf("bad line %q; see go doc ./test/draw", strings.TrimSpace(line))
		}
	}
	return s, nil
}

// add adds a line, and reports whether it is valid.
func (s *Script) add(f []string) bool {
	for _, word := range f {
		if _, value, _ := strings.Cut(word, "="); strings.Trim(value, "0123456789") != "" {
			return false
		}
	}
	switch {
	case f[0] == "set":
		s.Settings = f[1:]
	case f[0] == "thresholds":
		s.Thresholds = threshold.Values{}
		for _, word := range f[1:] {
			name, value, _ := strings.Cut(word, "=")
			s.Thresholds[name], _ = strconv.ParseInt(value, 10, 64) // checked above
		}
	case f[0] == "end":
		s.End = f[1:]
	case len(f) < 3:
		return false
	case f[0] == "read":
		s.Sources = append(s.Sources, Line{f[1], f[2:]})
	case f[0] == "write":
		s.Outputs = append(s.Outputs, Output{f[1], Line{f[2], f[3:]}})
	case f[0] == "at":
		ms, err := strconv.Atoi(f[1])
		s.Events = append(s.Events, Occurrence{time.Duration(ms) * time.Millisecond, Line{f[2], f[3:]}})
		return err == nil
	default:
		v := verbNamed(f[2])
		if f[1] != "=" || v == nil || len(f) < 3+len(v.takes) {
			return false
		}
		s.Steps = append(s.Steps, Step{f[0], f[2], f[3 : 3+len(v.takes)], f[3+len(v.takes):]})
	}
	return true
}

// hasSource reports whether a source has a word.
func (s *Script) hasSource(word string) bool {
	return slices.ContainsFunc(s.Sources, func(l Line) bool { return l.Has(word) })
}

func (s *Script) hasEvent(name string) bool {
	return slices.ContainsFunc(s.Events, func(o Occurrence) bool { return o.Name == name })
}
