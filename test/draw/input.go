package draw

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"
)

// The input is a function of the clock, and comes in phases. In each phase a split is active or silent.
//
//	0 s           each active split gets a beat, a record that only advances event time
//	2 to 3.5 s    it gets its records, whose event times are spread over the phase
//	until 12 s    silence, in which results become visible
//
// Invariant: no record is late. No event time of a phase is before its beats, and a split has its beat before any other
// has a later record. It does not become idle before its last record of the phase. The closing phase has only beats, so
// far ahead that all windows close.
const (
	phaseTime = 12 * time.Second
	phases    = 4 // before the closing one
	idleTime  = 3 * time.Second
	maxDelay  = 4 * time.Second // from the event time of a record to its arrival
	farAhead  = 72 * time.Hour
	beatKey   = -1
)

// epoch is the time at which a bubble of testing/synctest begins.
var epoch = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC).UnixNano()

var sourceOptions = [][]string{
	{"seed=*"}, {"splits=1", "splits=2", "splits=3"}, {"keys=1", "keys=3", "keys=8"},
	{"records=12", "records=12", "records=30", "records=100"},
	{"active=4095", "active=*", "active=*", "active=7"}, // three bits for each phase
	{"", "closes=1", "closes=7", "closes=7"},            // the splits with a closing beat
	{"", "disorder=2"}, {"", "shift=1", "shift=2"}, {"", "", "hot"}, {"", "sticky", "sticky"}, {"", "", "", "slow"},
	{"", "", "lag", "Idle", "Idle", "Idle", "files", "Advance", "Advance Idle", "Advance files"},
	{"", "", "", "", "", "", "Retime", "MaxBehind", "MaxAhead OnError Drop", "MaxAhead OnError To"},
	{"", "", "", "MaxDrift=5"}, {"", "", "", "", "ReadParallelism=2"}, {"", "", "", "ReadAlias"},
	{"", "trickle", "trickle"}, mayAcknowledge,
}

// idleOptions are the choices of sources that often fall silent, and often have the rarer options.
var idleOptions = [][]string{
	{"seed=*"}, {"splits=1", "splits=2", "splits=3"}, {"keys=3", "keys=8"}, {"records=12", "records=30"},
	{"active=4095", "active=*", "active=*"}, {"", "closes=1", "closes=7"},
	{"", "disorder=2"}, {"", "shift=1", "shift=2"}, {"", "sticky", "sticky"}, {"", "", "slow"},
	{"", "lag", "Idle", "Idle", "Idle", "Idle", "Idle", "files", "files", "Advance Idle", "Advance files"},
	{"", "", "Retime", "Retime", "MaxBehind", "MaxAhead OnError Drop", "MaxAhead OnError To"},
	{"", "MaxDrift=5"}, {"", "", "ReadParallelism=2"}, {"", "", "ReadAlias"}, {"", "trickle"}, mayAcknowledge,
}

// An input has the records of a source. With the word "files", each phase has new splits, which end.
type input struct {
	Line
	splits []split
	ledger *ledger
	fed    *atomic.Int64 // replaces the clock in a [Flow], and is nil otherwise
}

type split struct {
	appears time.Duration
	records []record
}

type record struct {
	Event
	arrives time.Duration
	fate    string // "late" or "refused" for a record that the source sets aside
}

func newInput(l Line) *input {
	in := &input{Line: l, ledger: newLedger()}
	r, n := rand.New(rand.NewPCG(uint64(l.Int("seed")), 1)), l.Int("splits")
	for phase := range phases + 1 {
		if phase == 0 || l.Has("files") {
			in.splits = append(in.splits, slices.Repeat([]split{{appears: time.Duration(phase) * phaseTime}}, n)...)
		}
		for i, records := range in.drawPhase(r, phase) {
			s := &in.splits[len(in.splits)-n+i]
			s.records = append(s.records, records...)
		}
	}
	return in
}

// drawPhase returns the records of a phase, by split.
func (in *input) drawPhase(r *rand.Rand, phase int) [][]record {
	begins := time.Duration(phase) * phaseTime
	first, active, count := epoch+int64(begins), in.Int("active")>>(3*phase), in.Int("records")
	if phase == phases {
		first, active, count = first+int64(farAhead), in.Int("closes"), 0
	}
	if in.Has("lag") {
		begins += phaseTime
	}

	splits, taken := make([][]record, in.Int("splits")), map[Event]bool{}
	for range count {
		e := Event{Key: r.Int64N(int64(in.Int("keys"))), At: first + r.Int64N(48)*second/4 + int64(in.Int("shift"))*1e6}
		if in.Has("hot") && r.IntN(3) > 0 {
			e.Key = 0
		}
		i := r.IntN(len(splits))
		if in.Has("sticky") {
			i = int(e.Key) % len(splits)
		} else if taken[e] {
			continue
		}
		taken[e], e.V = true, r.Int64N(1000)
		splits[i] = append(splits[i], record{Event: e, arrives: time.Duration(e.At + r.Int64N(in.disorder()+1))})
	}
	for i, records := range splits {
		splits[i] = nil
		if active>>(i%3)&1 == 1 { // further splits share the three bits
			splits[i] = append([]record{{Event{Key: beatKey, At: first}, begins, ""}}, in.arrange(records, begins)...)
		}
	}
	return splits
}

// arrange orders the records of a split and phase, adds one to be set aside, and sets the times at which they arrive.
func (in *input) arrange(records []record, begins time.Duration) []record {
	slices.SortStableFunc(records, func(a, b record) int { return cmp.Compare(a.arrives, b.arrives) })
	if n := len(records); n > 0 {
		odd := records[n/2]
		if in.Has("MaxBehind") {
			odd.At, odd.fate = odd.At-600*second, "late"
		} else if in.Has("MaxAhead") {
			odd.At, odd.fate = odd.At+10*int64(farAhead), "refused"
		}
		if odd.fate != "" {
			records = slices.Insert(records, n/2, odd)
		}
	}
	bursts, gap := 4, time.Second/2
	if in.Has("trickle") { // some records arrive while a checkpoint is encoded
		bursts, gap = 11, 150*time.Millisecond
	}
	for i := range records {
		records[i].arrives = begins + 2*time.Second + time.Duration(bursts*i/len(records))*gap
	}
	return records
}

func (in *input) disorder() int64 { return int64(in.Seconds("disorder")) }

// mayBeIdle reports whether event time goes on without the source when it is silent.
func (in *input) mayBeIdle() bool { return in.Has("Idle") || in.Has("files") }

// addModels adds the models of the source's streams, with the records that have arrived by some time.
func (in *input) addModels(models map[string]*model, by time.Duration) {
	fates := map[string][]Event{}
	for _, s := range in.splits {
		for _, r := range s.records {
			if r.arrives <= by && r.Key != beatKey {
				fates[r.fate] = append(fates[r.fate], r.Event)
			}
		}
	}
	isOneSplit := (in.Has("sticky") || in.Int("splits") == 1) && !in.Has("files")
	models[in.Name] = &model{
		events: fates[""], isOrdered: isOneSplit && !in.Has("ReadParallelism"), hasTimes: true,
		sources: []string{in.Name},
	}
	if aside := in.aside(); aside != "" {
		models[aside] = &model{events: slices.Concat(fates["late"], fates["refused"]), isLast: true}
	}
}

// aside returns the name of the stream of records that the source sets aside, or "".
func (in *input) aside() string {
	if in.Has("MaxBehind") || in.Has("To") {
		return fmt.Sprint(in.Name, "-aside")
	}
	return ""
}

// promisedWatermark returns the watermark that the manual promises behind some inputs, in the silence before now.
func promisedWatermark(inputs []*input, now time.Duration) int64 {
	lowest, highest := int64(math.MaxInt64), int64(math.MinInt64/2)
	for _, in := range inputs {
		for _, s := range in.splits {
			latest := int64(math.MinInt64 / 2)
			for _, r := range s.records {
				if r.arrives < now && r.fate == "" {
					latest = max(latest, r.At)
				}
			}
			if in.Has("Advance") { // the reader and the lister each look once a second, and a checkpoint follows
				delay := 2*time.Second + time.Duration(bit(in.Has("Queue")))*time.Second // its end takes two looks
				latest = max(latest, epoch+int64(now-maxDelay-delay-3*interval))
			}
			highest = max(highest, latest-in.disorder())
			if !in.mayBeIdle() || in.Has("Advance") && !in.Has("files") {
				lowest = min(lowest, latest-in.disorder())
			}
		}
	}
	return min(lowest, highest)
}
