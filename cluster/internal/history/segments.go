package history

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// A stream is a series of records of one type.
type stream int

// The streams of points come first, the finest first.
const (
	seconds stream = iota
	tens
	minutes
	events
	checkpoints
	programs
	streams // their number
)

const day = 24 * time.Hour

// layouts describes the streams. Their sizes add up to 64 MiB. Names and spans are part of the stored format.
var layouts = [streams]struct {
	name  string
	step  time.Duration // of points
	span  time.Duration // of a segment
	keep  time.Duration
	bytes int64
}{
	seconds:     {"1s", time.Second, 5 * time.Minute, 15 * time.Minute, 4 << 20},
	tens:        {"10s", 10 * time.Second, time.Hour, day, 27 << 20},
	minutes:     {"5m", 5 * time.Minute, day, 30 * day, 27 << 20},
	events:      {"events", 0, day, 30 * day, 3 << 20},
	checkpoints: {"checkpoints", 0, day, 30 * day, 2 << 20},
	programs:    {"programs", 0, 30 * day, 3650 * day, 1 << 20},
}

// A segment is a file of a stream.
type segment struct {
	stream        stream
	start, number int64 // start is in seconds since 1970
	size          int64
}

const segmentName = "%d-%d.frames"

func (s segment) path(dir string) string {
	return filepath.Join(dir, layouts[s.stream].name+"-"+fmt.Sprintf(segmentName, s.start, s.number))
}

// period returns the times that its records may have.
func (s segment) period() period {
	from := s.start * int64(time.Second)
	return period{from, from + int64(layouts[s.stream].span)}
}

// listSegments returns the segments of a stream in the order in which they were written, without their sizes. A
// directory that does not exist has none.
func listSegments(dir string, of stream) (all []segment, err error) {
	files, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return segmentsOf(files, of), err
}

// segmentsOf is listSegments for the entries of a directory.
func segmentsOf(files []fs.DirEntry, of stream) (all []segment) {
	for _, f := range files {
		if s, ok := parseSegment(f.Name(), of); ok {
			all = append(all, s)
		}
	}
	slices.SortFunc(all, func(a, b segment) int { return cmp.Compare(a.number, b.number) })
	return all
}

// parseSegment returns the segment of a stream that has the name of a file, if there is one.
func parseSegment(name string, of stream) (segment, bool) {
	s := segment{stream: of}
	rest, ok := strings.CutPrefix(name, layouts[of].name+"-")
	if !ok {
		return s, false
	}
	_, err := fmt.Sscanf(rest, segmentName, &s.start, &s.number)
	return s, err == nil && s.path("") == name
}

// An appender writes one stream. After an error it must be replaced, because its last segment may have a torn end.
type appender struct {
	dir      string
	stream   stream
	segments []segment
	keys     []key // the latest in the last segment
}

// openAppender finds the segments of a stream, and cuts a torn end off the last one.
func openAppender(dir string, of stream) (*appender, error) {
	all, err := listSegments(dir, of)
	if err != nil {
		return nil, err
	}
	a := &appender{dir: dir, stream: of, segments: all}
	for i := range all {
		info, err := os.Stat(all[i].path(dir))
		if err != nil {
			return nil, err
		}
		all[i].size = info.Size()
	}
	if len(all) == 0 {
		return a, nil
	}

	last := &all[len(all)-1]
	b, err := os.ReadFile(last.path(dir))
	if err != nil {
		return nil, err
	}
	valid, keys := parse(b, func(record) {})
	last.size, a.keys = int64(valid), keys
	if valid < len(b) {
		err = os.Truncate(last.path(dir), last.size)
	}
	return a, err
}

// append writes a record. It makes room first, so the stream never exceeds its size. It keeps no file open, and so
// notices if one is deleted.
func (a *appender) append(r record) error {
	l, flags := &layouts[a.stream], os.O_WRONLY|os.O_APPEND
	last := segment{}
	if n := len(a.segments); n > 0 {
		last = a.segments[n-1]
	}
	if last.number == 0 || !last.period().contains(r.time) || last.size >= min(l.bytes/8, 1<<20) {
		start := floor(r.time, int64(l.span)) / int64(time.Second)
		last, a.keys = segment{stream: a.stream, start: start, number: last.number + 1}, nil
		a.segments, flags = append(a.segments, last), flags|os.O_CREATE|os.O_EXCL
	}
	b := r.frames(a.keys)
	a.segments[len(a.segments)-1].size += int64(len(b))
	a.keys = r.keys
	if err := a.trim(r.time); err != nil {
		return err
	}

	f, err := os.OpenFile(last.path(a.dir), flags, 0o666)
	if err != nil {
		return err
	}
	_, err = f.Write(b)
	return cmp.Or(err, f.Close())
}

// trim deletes the earliest segments while the stream is too large, or they are too old at a time.
func (a *appender) trim(now int64) error {
	const block = 4096 // a smaller file takes as much space
	l, total := &layouts[a.stream], int64(0)
	for _, s := range a.segments {
		total += max(s.size, block)
	}
	for len(a.segments) > 1 && (total > l.bytes || a.segments[0].period().to < now-int64(l.keep)) {
		if err := os.Remove(a.segments[0].path(a.dir)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		total -= max(a.segments[0].size, block)
		a.segments = a.segments[1:]
	}
	return nil
}
