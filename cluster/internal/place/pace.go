package place

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

const (
	// CalmTime is how long the nodes must have stayed the same, and the layout must have been worse than it could be,
	// before a job moves for that. So the stop and start of a node or a job moves no other job.
	CalmTime = 10 * time.Second
	// beginTime is how long a move may take to begin, and moveTime how long it may take then. A job that takes longer
	// counts as fixed for fixedTime, so that other jobs move in its place.
	beginTime = 15 * time.Second
	moveTime  = 10 * time.Minute
	fixedTime = time.Hour
)

// A Pacer says when the moves of [Arrange] are due. Each node has one, and sees about the same cluster at the same
// time, so the leaders of jobs take turns without talking to each other. If they disagree, more moves than intended run
// at once, which is safe. The zero value is ready.
type Pacer struct {
	nodes  string               // the processes of the latest call
	uneven time.Time            // since when there have been moves with these
	due    map[Move]time.Time   // since when
	fixed  map[string]time.Time // until when, by the name of the job
}

// Due returns the moves that may run now, by the name of the job. A node takes part in one of them at most.
func (p *Pacer) Due(c Cluster, now time.Time) map[string]Move {
	if nodes := processesOf(c.Nodes); nodes != p.nodes {
		*p = Pacer{nodes: nodes, fixed: map[string]time.Time{}}
	}
	for m, since := range p.due {
		patience := beginTime
		if m.Add == "" { // the rest of a move, or one that shows only at its end
			patience = moveTime
		}
		if now.Sub(since) >= patience {
			p.fixed[m.Job] = now.Add(fixedTime)
		}
	}
	maps.DeleteFunc(p.fixed, func(_ string, until time.Time) bool { return !now.Before(until) })
	c.fixed = p.fixed

	moves, before := arrange(c, len(c.Nodes)).Moves, p.due // later ones would have to wait
	if len(moves) == 0 || p.uneven.IsZero() {
		p.uneven = now
	}
	p.due = map[Move]time.Time{}
	if now.Sub(p.uneven) < CalmTime {
		return nil
	}

	due, waits, busy := map[string]Move{}, map[string]bool{}, map[string]bool{}
	for _, m := range moves {
		nodes := []string{m.Add, m.Remove, m.Leader}
		if m.Remove == "" {
			nodes = append(nodes, c.Jobs[m.Job].Job.Lead)
		}
		if !waits[m.Job] && !slices.ContainsFunc(nodes, func(name string) bool { return busy[name] }) {
			due[m.Job], p.due[m] = m, now
			if since, ok := before[m]; ok {
				p.due[m] = since
			}
		}
		waits[m.Job] = true // later moves count on this one
		for _, name := range nodes {
			busy[name] = name != ""
		}
	}
	return due
}

// processesOf returns a string that changes when a node comes, goes, starts again or drains.
func processesOf(nodes []Node) string {
	var b strings.Builder
	b.WriteString("nodes")
	for _, n := range nodes {
		fmt.Fprintln(&b, n.Name, n.Started, n.Draining, n.Full)
	}
	return b.String()
}

// A ReplicaPace says when a complete replica moves to the node that should have it. The zero value is ready.
type ReplicaPace struct {
	next         time.Time // of the next look
	heldUntil    time.Time
	wasMisplaced bool // at the latest one
}

// Chosen records that the replica has got a node. One that replaces a failed replica stays for long, because the node
// that should have it may be the one on which it fails.
func (p *ReplicaPace) Chosen(afterFailure bool, now time.Time) {
	*p = ReplicaPace{next: now}
	if afterFailure {
		p.heldUntil = now.Add(moveTime)
	}
}

// IsDue reports whether the replica moves now: it was misplaced at two looks in a row, which are [CalmTime] apart.
// A failure does not hold it while the state would be lost with one zone. That may begin at any time, such as when the
// only node of another zone comes back.
func (p *ReplicaPace) IsDue(isMisplaced, isExposed func() bool, now time.Time) bool {
	if now.Before(p.next) {
		return false
	}
	was := p.wasMisplaced
	p.next, p.wasMisplaced = now.Add(CalmTime), isMisplaced() && (!now.Before(p.heldUntil) || isExposed())
	return was && p.wasMisplaced
}
