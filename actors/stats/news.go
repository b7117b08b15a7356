package stats

import (
	"slices"
	"time"
)

// A Notice is a finding for the log. It has no key, and no value that the engine has quoted in an error.
type Notice struct {
	Words
	Cause Cause
	Step  string
	// IsAlarming is false for limits of throughput, which any job has that reads at full speed, and for failures and
	// troubles, which the log has already.
	IsAlarming bool
	Lasted     time.Duration
}

// News decides when findings have come and gone. The zero value is ready to use.
type News struct{ open []story }

type story struct {
	Notice
	name        string // [Finding.Name] of a limit
	first, last time.Time
	isTold      bool
}

// A finding has come when it has lasted for comeTime. It is gone after goneTime without it, so that one at its
// threshold does not fill the log.
const comeTime, goneTime = 3 * time.Second, 15 * time.Second

// Update judges the next stats of a job.
func (n *News) Update(s Job) (came, gone []Notice) {
	now := s.Past.Time
	for _, f := range s.Judge(Record{}).Findings {
		if f.Severity == Note {
			continue
		}
		x := story{Notice: Notice{Cause: f.Kind.Cause(), Step: f.Step, IsAlarming: f.isAlarming()}, first: now}
		if f.Kind == NearLimit {
			x.name = f.Name
		}
		i := slices.IndexFunc(n.open, x.isSame)
		if i < 0 {
			i, n.open = len(n.open), append(n.open, x)
		}
		open := &n.open[i]
		open.last = now
		if !open.isTold && now.Sub(open.first) >= comeTime {
			if f.Kind == HotKey {
				f.Private = "one key"
			}
			if f.Kind == BadRows {
				f.Private = s.Holds[f.Other].Cause
			}
			open.Words, open.isTold = s.Words(f), true
			came = append(came, open.Notice)
		}
	}

	isWorse := slices.ContainsFunc(n.open, func(x story) bool { return x.Cause == CauseAllDropped })
	n.open = slices.DeleteFunc(n.open, func(x story) bool {
		isOver := x.last.Before(now) && (!x.isTold || now.Sub(x.last) >= goneTime)
		if isOver && x.isTold && !(x.Cause == CauseDropped && isWorse) {
			x.Lasted = x.last.Sub(x.first)
			gone = append(gone, x.Notice)
		}
		return isOver
	})
	return came, gone
}

// isSame reports whether two stories are about the same problem. A limit stays the same if another step grows most.
func (x story) isSame(y story) bool {
	return x.Cause == y.Cause && x.IsAlarming == y.IsAlarming && x.name == y.name && (x.name != "" || x.Step == y.Step)
}

func (f Finding) isAlarming() bool {
	switch f.Kind.Cause() {
	case CauseFailure, CauseCheckpointFailure:
		return false
	case CauseWatermark, CauseFuture, CauseLimit, CauseRestarts, CauseDropped, CauseStale, CauseAmplification:
		return true
	}
	return f.Severity == Grave
}
