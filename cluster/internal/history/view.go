package history

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// A view reads the files of a Store and a copy of its queues, for one goroutine. It skips what it cannot read.
type view struct {
	dir      string // "" for the queues alone
	node     string
	queued   [streams][]record
	isLive   bool
	beforeIO func() error

	warnings []string
	err      error // the first error of the disk; damage is none
}

const maxWarnings = 3

func (v *view) warn(err error) {
	if err == nil {
		return
	}
	text := "history: " + err.Error()
	if v.node != "" {
		text = fmt.Sprintf("history on node %s: %v", v.node, err)
	}
	if text = validText(text); len(v.warnings) < maxWarnings && !slices.Contains(v.warnings, text) {
		v.warnings = append(v.warnings, text)
	}
}

// fail notes an error of the disk, if err is one. A segment may be deleted while it is looked for.
func (v *view) fail(err error) {
	if !errors.Is(err, fs.ErrNotExist) {
		v.err = cmp.Or(v.err, err)
		v.warn(err)
	}
}

func (v *view) segments(of stream) []segment {
	if v.dir == "" {
		return nil
	}
	if v.beforeIO != nil {
		if err := v.beforeIO(); err != nil {
			v.fail(err)
			return nil
		}
	}
	all, err := listSegments(v.dir, of)
	v.fail(err)
	return all
}

// read calls yield for the records of a segment. Only the last one may be in the middle of a write.
func (v *view) read(s segment, isLast bool, yield func(record)) {
	b, err := os.ReadFile(s.path(v.dir))
	v.fail(err)
	if valid, _ := parse(b, yield); valid < len(b) && !isLast {
		v.warn(fmt.Errorf("%s is damaged from byte %d on; delete it to end this warning", s.path(v.dir), valid))
	}
}

// each calls yield for the records of a stream whose time is in a period, in the order in which they were added.
func (v *view) each(of stream, p period, yield func(record)) {
	isQueued := map[int64]bool{} // such a record may have been written since
	for _, r := range v.queued[of] {
		isQueued[r.time] = true
	}
	all := v.segments(of)
	for i, s := range all {
		if !s.period().intersect(p).isEmpty() {
			v.read(s, i == len(all)-1, func(r record) {
				if p.contains(r.time) && !isQueued[r.time] {
					yield(r)
				}
			})
		}
	}
	for _, r := range v.queued[of] {
		if p.contains(r.time) {
			yield(r)
		}
	}
}

// latestFirst returns the records of a small stream in a period.
func (v *view) latestFirst(of stream, p period) (all []record) {
	v.each(of, p, func(r record) { all = append(all, r) })
	slices.SortStableFunc(all, func(a, b record) int { return cmp.Compare(b.time, a.time) })
	return all
}

// eachPoint calls yield for the parts of a stream's points that are in a period.
func (v *view) eachPoint(of stream, p period, yield func(*point)) {
	if p.isEmpty() {
		return
	}
	longest := int64(layouts[of].step + maxPause)
	v.each(of, period{p.from - longest, p.to}, func(r record) {
		if whole, ok := decodePoint(r); ok {
			if part, ok := whole.within(p); ok {
				yield(&part)
			}
		}
	})
}

// points calls yield for points that cover a period once, in no particular order. They come from the coarsest stream
// that is fine enough for a step. Finer streams add what has not been summed up yet, and coarser ones what is older.
func (v *view) points(p period, step int64, yield func(*point)) {
	order := []stream{seconds, tens, minutes}
	switch {
	case step >= int64(layouts[minutes].step):
		order = []stream{minutes, tens, seconds}
	case step >= int64(layouts[tens].step):
		order = []stream{tens, seconds, minutes}
	}
	var covered period
	for _, of := range order {
		rest := []period{p}
		if !covered.isEmpty() {
			rest = []period{{p.from, covered.from}, {covered.to, p.to}}
		}
		for _, part := range rest {
			v.eachPoint(of, part, func(found *point) {
				covered = covered.hull(found.period())
				yield(found)
			})
		}
	}
}

// edge returns the period of the point of a stream that was added first or last. It is empty if there is none.
func (v *view) edge(of stream, last bool) period {
	var found *record
	keep := func(r record) {
		if last || found == nil {
			found = &r
		}
	}
	if !last || len(v.queued[of]) == 0 {
		all := v.segments(of)
		if last {
			slices.Reverse(all)
		}
		for i := 0; i < len(all) && found == nil; i++ {
			v.read(all[i], true, keep)
		}
	}
	for _, r := range v.queued[of] {
		keep(r)
	}
	if found != nil {
		if p, ok := decodePoint(*found); ok {
			return p.period()
		}
	}
	return period{}
}

// end returns the end of the latest sample, 0 if there is none.
func (v *view) end() int64 {
	for of := seconds; of <= minutes; of++ {
		if p := v.edge(of, true); !p.isEmpty() {
			return p.to
		}
	}
	return 0
}

// extent returns the time from the first sample to the last.
func (v *view) extent() period {
	end := v.end()
	p := period{end, end}
	for of := seconds; of <= minutes; of++ {
		if first := v.edge(of, false); !first.isEmpty() {
			p.from = min(p.from, first.from)
		}
	}
	return p
}

// completePoints queues the coarse points that a process was summing up when it was killed.
func (v *view) completePoints() {
	for of := tens; of <= minutes; of++ {
		r := rollup{stream: of}
		var missing []record
		v.eachPoint(of-1, period{v.edge(of, true).to, always.to}, func(p *point) {
			missing = append(missing, r.add(p)...)
		})
		v.queued[of] = append(missing, r.flush()...)
	}
}

// addLoss queues the event that a process was lost, if the last one that has begun to lead has not ended.
func (v *view) addLoss() {
	all := v.latestFirst(events, always)
	for _, r := range all {
		var e nodev1.JobEvent
		if proto.Unmarshal(r.data, &e) != nil {
			continue
		}
		switch e.Kind {
		case nodev1.JobEvent_KIND_ENDED, nodev1.JobEvent_KIND_LOST:
			return
		case nodev1.JobEvent_KIND_STARTED:
			at := max(v.end(), all[0].time+1)
			v.queued[events] = append(v.queued[events], record{time: at, data: marshal(&nodev1.JobEvent{
				Time: timestamp(at), Node: e.Node, Kind: nodev1.JobEvent_KIND_LOST, Run: e.Run,
				Summary: "the process was lost: it was killed, or it or its machine has crashed",
			})})
			return
		}
	}
}

// judgeOther finds out whether another process still writes the history. If it has ended without a word, the view gets
// the event that its successor will record.
func (v *view) judgeOther(now time.Time) {
	v.addLoss()
	if lost := v.queued[events]; len(lost) > 0 && now.Sub(time.Unix(0, lost[0].time)) < maxPause {
		v.queued[events], v.isLive = nil, true
	}
}

func timestamp(nanos int64) *timestamppb.Timestamp { return timestamppb.New(time.Unix(0, nanos)) }

// nanos returns a time in nanoseconds since 1970, limited to the years 1970 to 2200, or unset for nil.
func nanos(t *timestamppb.Timestamp, unset int64) int64 {
	const latest = 230 * 365 * int64(day/time.Second)
	switch {
	case t == nil:
		return unset
	case t.Seconds < 0:
		return 0
	}
	return min(t.Seconds, latest)*int64(time.Second) + int64(max(0, t.Nanos))
}
