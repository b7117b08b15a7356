package runner

import (
	"cmp"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/cluster/internal/overview"
	"github.com/flyball-stream/flyball/cluster/internal/redact"
	"github.com/flyball-stream/flyball/cluster/internal/standby"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// Health says how a job is; cluster.Status explains the fields. A leader stores it in its lease for the standbys.
type Health struct {
	Leads    bool      `json:"-"`
	Leader   string    `json:"-"`
	Refusal  error     `json:"-"` // why a standby cannot lead; the last finding reports it
	Ready    bool      `json:"ready,omitempty"`
	AsOf     time.Time `json:"as_of,omitzero"`
	Findings []Finding `json:"findings,omitempty"`
}

// A Finding is a warning or an error in the overview of a job.
type Finding struct {
	Cause    string `json:"cause"`
	Step     string `json:"step,omitempty"`
	Title    string `json:"title"`
	Evidence string `json:"evidence"`
	Remedy   string `json:"remedy,omitempty"`
	Grave    bool   `json:"grave,omitempty"`
}

// notedFindings is the number of findings in a lease, which is written each second.
const notedFindings = 3

func (h Health) note() json.RawMessage {
	h.Findings = h.Findings[:min(len(h.Findings), notedFindings)]
	note, _ := json.Marshal(h) // without a note, standbys keep the one before
	return note
}

// A healthCache lets a service ask for the health in each request.
type healthCache struct {
	mu     sync.Mutex
	health Health
	at     time.Time
	role   role
}

// A role has the facts whose change shows in the health at once.
type role struct {
	term   *actors.Job // of a replica
	leader string
	note   string
	isOver bool
}

// Health returns the health as of at most a [WatchPeriod] ago. The caller must not change its findings.
func (r *Runner) Health() Health {
	var view standby.View
	if r.replica != nil {
		view = r.replica.View()
	}
	c, now, is := &r.health, r.Now(), role{view.Job, view.Leader, string(view.Note), r.isOver()}
	c.mu.Lock()
	defer c.mu.Unlock()
	if is != c.role || now.Sub(c.at) >= WatchPeriod {
		c.health, c.at, c.role = r.measureHealth(view, is.isOver), now, is
	}
	return c.health
}

// lagTime is the time that the sources of a resumed job get to learn how far they are behind. Until then they seem
// to be current.
const lagTime = 2 * time.Second

// measureHealth returns the present health. The caller holds the lock of the cache.
func (r *Runner) measureHealth(view standby.View, isOver bool) Health {
	var leader Health
	_ = json.Unmarshal(view.Note, &leader) // there may be none
	h, s := Health{AsOf: r.health.health.AsOf, Refusal: view.Refusal}, r.job.Stats()
	if view.Job == nil && !leader.AsOf.IsZero() {
		h.AsOf = leader.AsOf
	}
	isLeaderless := s.Phase == stats.StandingBy && view.Leader == ""
	for _, f := range overview.Of(service{r}.statusOf(s)).Findings {
		if f.Severity >= nodev1.Finding_SEVERITY_WARNING {
			h.Findings = append(h.Findings, Finding{
				Cause: f.Cause, Step: f.Step, Title: redact.Text(f.Title), Evidence: redact.Text(f.Evidence),
				Remedy: redact.Text(f.Remedy), Grave: f.Severity == nodev1.Finding_SEVERITY_ERROR || isLeaderless,
			})
		}
	}

	job, leads := jobAs[*actors.Job](r)
	isPublished := leads && actors.HasPublished(job)
	switch age, isKnown := s.ResultAge(); {
	case !isKnown || !isPublished:
	case r.restored.Load() != 0 && s.Phase == stats.Running && s.Measured < lagTime:
		h.AsOf = cmp.Or(h.AsOf, *r.restoredAt.Load())
	default:
		h.AsOf = r.Now().Add(-age)
	}
	switch {
	case isOver:
	case leads:
		h.Leads, h.Leader, h.Ready = true, view.Leader, isPublished && s.IsPublishing()
	case view.Leader != "":
		h.Leader, h.Ready, h.Findings = view.Leader, leader.Ready, slices.Concat(leader.Findings, h.Findings)
	}
	return h
}
