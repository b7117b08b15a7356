package main

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/dataflow/transfer"
)

// A survey compares the reports of all ends. It is the output of status -json.
type survey struct {
	// Complete says that there are senders and receivers, that each receiver has all files that were sent, and that
	// no file is pending. Receivers with -openmsi need no sender that reports.
	Complete bool       `json:"complete"`
	Ends     []*summary `json:"ends"` // senders first
	// Missing and Conflicts are sorted by path.
	Missing   []missing  `json:"missing"`
	Conflicts []conflict `json:"conflicts"`
	// Pending has the files that the ends name as incomplete or held.
	Pending []waiting `json:"pending"`
}

// A summary counts the files of one end.
type summary struct {
	Program    string    `json:"program"`
	Place      string    `json:"place"`
	LastReport time.Time `json:"lastReport"`
	// IsSilent says that the end has missed several reports, so it has stopped or cannot reach the broker.
	IsSilent bool  `json:"silent,omitempty"`
	Files    int   `json:"files"`
	Bytes    int64 `json:"bytes"`
	// UnderWay is the number of files that a receiver lacks. It is nil for senders, and if it cannot be known.
	UnderWay *int `json:"underWay"`
	// Pending is the number of files that are incomplete or held at the end.
	Pending int `json:"pending"`
	// Unread is the number of records that a receiver with -openmsi has not processed.
	Unread int64 `json:"unread,omitempty"`

	scope   scope
	every   time.Duration    // see entry
	backlog *backlog         // nil if the end has reported none
	files   map[string]entry // by path
}

// A missing file is the latest version of a path, which a receiver wants and does not have.
type missing struct {
	Path     string `json:"path"`
	Version  uint64 `json:"version"`
	Size     int64  `json:"size"`   // -1 if it is not known
	Sender   string `json:"sender"` // empty if it is not known
	Receiver string `json:"receiver"`

	stored uint64 // version at the receiver, or 0
}

// A conflict is a file that receivers do not keep, because another sender has sent a later one with its path.
type conflict struct {
	Path       string `json:"path"`
	Sender     string `json:"sender"`
	ReplacedBy string `json:"replacedBy"`
}

// newSurvey compares the latest entries.
func newSurvey(entries []entry) *survey {
	s := &survey{Ends: summarize(entries), Missing: []missing{}, Conflicts: []conflict{}, Pending: []waiting{}}
	n := slices.IndexFunc(s.Ends, func(end *summary) bool { return end.Program != "up" })
	if n < 0 {
		n = len(s.Ends)
	}
	senders, receivers := s.Ends[:n], s.Ends[n:]

	latest := s.findLatest(senders)
	isKnown := !slices.ContainsFunc(senders, func(end *summary) bool { return end.scope.Private })
	for _, end := range s.Ends {
		s.addPending(end)
	}
	s.Complete = s.hasBothEnds() && len(s.Conflicts) == 0 && s.countPending() == 0
	for _, r := range receivers {
		if isKnown {
			s.findMissing(r, latest)
		}
		s.Complete = s.Complete && r.UnderWay != nil && *r.UnderWay == 0
	}
	slices.SortStableFunc(s.Missing, func(a, b missing) int { return cmp.Compare(a.Path, b.Path) })
	slices.SortStableFunc(s.Conflicts, func(a, b conflict) int { return cmp.Compare(a.Path, b.Path) })
	return s
}

// hasBothEnds reports whether there are receivers and senders. Receivers with -openmsi need no sender.
func (s *survey) hasBothEnds() bool {
	var hasSender, hasReceiver, needsSender bool
	for _, end := range s.Ends {
		if end.Program == "up" {
			hasSender = true
		} else {
			hasReceiver, needsSender = true, needsSender || !end.scope.OpenMSI || end.backlog == nil
		}
	}
	return hasReceiver && (hasSender || !needsSender)
}

func (s *survey) addPending(end *summary) {
	if end.backlog == nil || end.Program == "up" && !end.scope.Markers {
		return
	}
	end.Pending = end.backlog.Count
	for _, p := range end.backlog.Files {
		s.Pending = append(s.Pending, explain(side{end.Program, end.Place}, end.scope.OpenMSI, p))
	}
}

func (s *survey) countPending() (n int) {
	for _, end := range s.Ends {
		n += end.Pending
	}
	return n
}

// An end is silent after it has missed a number of reports, and for some time, because clocks differ.
const (
	missedReports = 3
	minSilence    = 3 * time.Minute
)

// findSilent sets IsSilent in the ends.
func (s *survey) findSilent(now time.Time) {
	for _, end := range s.Ends {
		end.IsSilent = now.Sub(end.LastReport) > max(missedReports*end.every, minSilence)
	}
}

// setUnread adds the numbers of records that receivers have not processed, by place.
func (s *survey) setUnread(unread map[string]int64) {
	for _, end := range s.Ends {
		if end.Program == "down" {
			end.Unread = unread[end.Place]
			s.Complete = s.Complete && end.Unread == 0
		}
	}
}

// summarize returns a summary of each end that is not retired, senders first.
func summarize(entries []entry) []*summary {
	sides, hasScope := map[side]*summary{}, map[*summary]bool{}
	for _, e := range entries {
		s := sides[side{e.Program, e.Place}]
		if s == nil {
			s = &summary{Program: e.Program, Place: e.Place, files: map[string]entry{}}
			sides[side{e.Program, e.Place}] = s
		}
		if e.At.After(s.LastReport) {
			s.LastReport = e.At
		}
		if e.Backlog != nil {
			s.backlog = e.Backlog
		}
		if e.Path == "" {
			if e.Backlog == nil || !hasScope[s] { // a backlog may be of an earlier run
				s.scope, s.every = e.scope, e.Every
			}
			hasScope[s] = true
			continue
		}
		s.Files++
		s.Bytes += e.Size
		s.files[e.Path] = e
	}

	maps.DeleteFunc(sides, func(_ side, s *summary) bool { return s.scope.Retired })
	ends := slices.AppendSeq([]*summary{}, maps.Values(sides))
	slices.SortFunc(ends, func(a, b *summary) int {
		return cmp.Or(-cmp.Compare(a.Program, b.Program), cmp.Compare(a.Place, b.Place))
	})
	return ends
}

// findLatest returns the version of each path that receivers keep, and adds the conflicts.
func (s *survey) findLatest(senders []*summary) map[string]entry {
	latest := map[string]entry{}
	for _, sender := range senders {
		for path, e := range sender.files {
			if e.Version >= latest[path].Version {
				latest[path] = e
			}
		}
	}
	for _, sender := range senders {
		for path, e := range sender.files {
			if kept := latest[path]; kept.Place != e.Place && (kept.SHA256 != e.SHA256 || e.SHA256 == "") {
				s.Conflicts = append(s.Conflicts, conflict{path, e.Place, kept.Place})
			}
		}
	}
	return latest
}

// findMissing adds the files that a receiver lacks, if it reports which it wants and has.
func (s *survey) findMissing(r *summary, latest map[string]entry) {
	wants, err := transfer.Selection(r.scope.Include, r.scope.Exclude)
	if err != nil || r.scope.Private || r.scope.Partial && len(r.scope.Include)+len(r.scope.Exclude) == 0 {
		return
	}
	r.UnderWay = new(int)
	isListed := map[string]bool{}
	add := func(m missing) {
		if !isListed[m.Path] && wants(m.Path) {
			isListed[m.Path] = true
			*r.UnderWay++
			s.Missing = append(s.Missing, m)
		}
	}
	for path, sent := range latest {
		if got := r.files[path]; !hasArrived(sent, got, r.scope.OpenMSI) {
			add(missing{path, sent.Version, sent.Size, sent.Place, r.Place, got.Version})
		}
	}
	for _, w := range s.Pending {
		if w.Program == "up" {
			add(missing{w.Path, w.Version, w.Size, w.Place, r.Place, 0})
		} else if w.Place == r.Place { // its sender has not reported this version
			add(missing{w.Path, w.Version, w.Size, "", r.Place, 0})
		}
	}
}

// hasArrived reports whether the entry of a receiver shows that it has a file that was sent. A greater version alone
// does not show that, because the clock of the sender may have been wrong.
func hasArrived(sent, got entry, isOpenMSI bool) bool {
	if got.Path == "" || got.Size != sent.Size || sent.SHA256 != "" && got.SHA256 != sent.SHA256 {
		return false
	}
	// In the format of OpenMSIStream, the version at the receiver is the time of change, or 1, unless the receiver has
	// raised it. So equal hashes are enough.
	return got.Version >= sent.Version || int64(got.Version) == max(1, sent.Modified.UnixMicro()) ||
		isOpenMSI && sent.SHA256 != ""
}
