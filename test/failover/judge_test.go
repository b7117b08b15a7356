//go:build linux

package failover

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
)

// A judge applies the rules of the package comment to the states of a subject's targets.
type judge struct {
	mayShowLost bool // the targets are elsewhere, and may have got changes that a failover has lost
	mayGoBack   bool // totals may return to an earlier state

	// Remedies have allowed these deviations.
	repeats, gaps, recount bool

	exactFrom int           // the first event to which repeats and gaps do not apply
	had       []map[int]int // the counts of each target before gaps were allowed
	latest    [2]state      // of each target
}

func newJudge() *judge { return &judge{exactFrom: math.MaxInt} }

// see judges the next state of a target.
func (j *judge) see(writes []write, target int, s state) error {
	before := j.latest[target]
	j.latest[target] = s
	if s == before {
		return nil
	}
	if target == appended || j.gaps || j.recount {
		return j.checkExcess(writes, target, s, j.mayShowLost || j.gaps)
	}
	switch i := slices.IndexFunc(writes, func(w write) bool { return w.truth[totals] == s }); {
	case i < 0:
		return fmt.Errorf("a state that the sources never had: %s", describe(writes, totals, s))
	case writes[i].isLost && !j.mayShowLost:
		return fmt.Errorf("a state that the failover has lost: %s", describe(writes, totals, s))
	case s.newest() < before.newest() && !j.mayGoBack:
		return fmt.Errorf("the totals go back from event %d to event %d", before.newest(), s.newest())
	}
	return nil
}

// checkExcess returns an error if a state has an event too often, or one that it should not have.
func (j *judge) checkExcess(writes []write, target int, s state, mayHaveLost bool) error {
	real := truthOf(writes, target).counts()
	for event, n := range s.counts() {
		i, _ := slices.BinarySearchFunc(writes, event, func(w write, event int) int { return w.newest - event })
		switch isLost := event >= 0 && i < len(writes) && writes[i].isLost; {
		case real[event] == 0 && !(isLost && mayHaveLost):
			return fmt.Errorf("an event that the database lacks: %s", describe(writes, target, s))
		case n > 1 && !(j.repeats && target == appended && event < j.exactFrom):
			return fmt.Errorf("an event counts twice: %s", describe(writes, target, s))
		}
	}
	return nil
}

// checkEnd returns an error unless the latest state of a target is right for the last write.
func (j *judge) checkEnd(writes []write, target int) error {
	s, truth := j.latest[target], truthOf(writes, target)
	if s == truth {
		return nil
	}
	wrong := fmt.Errorf("not the answer on the sources: %s", describe(writes, target, s))
	if !j.gaps && !(j.repeats && target == appended) {
		return wrong
	}
	counts := s.counts()
	for event := range truth.counts() {
		if counts[event] == 0 && (!j.gaps || event >= j.exactFrom || j.had[target][event] > 0) {
			return wrong
		}
	}
	return j.checkExcess(writes, target, s, j.mayShowLost || j.gaps)
}

// allow notes the deviations that a remedy allows.
func (j *judge) allow(r remedy) {
	if r.has("-allow-gaps") && !r.rereads && !j.gaps {
		j.gaps, j.had = true, []map[int]int{j.latest[totals].counts(), j.latest[appended].counts()}
	}
	j.repeats = j.repeats || r.has("-allow-repeats")
	j.recount = j.recount || r.recount != ""
	j.mayGoBack = j.mayGoBack || r.has("-from")
}

// truthOf returns the state of a target after the last write that is not lost.
func truthOf(writes []write, target int) state {
	for _, w := range slices.Backward(writes) {
		if !w.isLost {
			return w.truth[target]
		}
	}
	return ""
}

// describe says how a state differs from the latest truth.
func describe(writes []write, target int, s state) string {
	counts, real := s.counts(), truthOf(writes, target).counts()
	list := func(of map[int]int, is func(event int) bool) string {
		var ranges []string
		events := slices.DeleteFunc(slices.Sorted(maps.Keys(of)), func(event int) bool { return !is(event) })
		for i, first := 0, 0; i < len(events); i++ {
			if i+1 == len(events) || events[i+1] > events[i]+1 {
				ranges, first = append(ranges, fmt.Sprint(events[first], "-", events[i])), i+1
			}
		}
		return fmt.Sprint(ranges)
	}
	return fmt.Sprintf("it has the surplus events %s, repeats %s and lacks %s; its last rows are %s",
		list(counts, func(e int) bool { return real[e] == 0 }), list(counts, func(e int) bool { return counts[e] > 1 }),
		list(real, func(e int) bool { return counts[e] == 0 }), strings.TrimSpace(string(s[max(0, len(s)-80):])))
}

// The history has the events 0, 1 and 2, of which a failover has lost 1. They have 1, 4 and 16 units.
func TestJudge(t *testing.T) {
	writes := []write{
		{newest: 0, truth: []state{"0000,1", "0000,1"}},
		{newest: 1, truth: []state{"0000,5", "0000,5"}, isLost: true},
		{newest: 2, truth: []state{"0000,17", "0000,17"}},
	}
	for _, c := range []struct {
		flag, want string
		target     int
		last       state
	}{
		{"", "", totals, "0000,17"},
		{"", "has lost", totals, "0000,5"},
		{"", "never had", totals, "0000,21"},
		{"", "not the answer", totals, "0000,1"},
		{"", "database lacks", appended, "0000,21"},
		{"", "twice", appended, "0000,18"},
		{"-allow-repeats", "", appended, "0000,18"},
		{"-allow-repeats", "twice", appended, "0000,33"},
		{"-allow-repeats", "never had", totals, "0000,18"},
		{"-allow-gaps", "", totals, "0000,21"},
		{"-allow-gaps", "not the answer", totals, "0000,5"},
		{"-allow-gaps", "not the answer", totals, "0000,20"},
		{"-allow-gaps", "database lacks", totals, "0000,81"},
	} {
		j := newJudge()
		j.latest, j.exactFrom = [2]state{"0000,1", "0000,1"}, 2
		j.allow(remedy{flags: []string{c.flag}})
		err := j.see(writes, c.target, c.last)
		if err == nil {
			err = j.checkEnd(writes, c.target)
		}
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
