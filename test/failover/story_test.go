//go:build linux

package failover

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

// A subject is a program with the places of its input, its state and its output.
type subject struct {
	name    string
	program string // a directory of the checkout

	readsRows   bool // it follows updates and deletions, and appends nothing
	readsHooks  bool // its events come by HTTP
	hasDir      bool // its state is in a directory, and not in the database
	isElsewhere bool // its targets are on another server
}

const (
	keep    = "cluster/cmd/flyball-sql"
	service = "examples/service"
	meter   = "test/failover/meter"
)

var subjects = []subject{
	{name: "keep", program: keep, readsRows: true},
	{name: "service", program: service},
	{name: "keep-state", program: keep, readsRows: true, hasDir: true},
	{name: "count", program: meter, hasDir: true},
	{name: "elsewhere", program: meter, isElsewhere: true},
	{name: "inbox", program: meter, readsHooks: true},
	{name: "rows", program: meter, readsRows: true, hasDir: true},
	{name: "export", program: meter, hasDir: true, isElsewhere: true},
}

// A setup is the way in which a subject is run.
type setup struct {
	subject
	replicas int
	isAuto   bool // meter has AutoReread
	choice   int  // picks one of the remedies that an error offers
}

// needsNobody reports whether the job must recover without a remedy.
func (s setup) needsNobody() bool { return s.program != meter || s.readsRows && s.isAuto }

// A story is all that a seed decides.
type story struct {
	setup
	standby     string // async or sync; with restore there is none, and the primary is restored to a point in time
	slots       string // none, failover, or synchronized for failover slots with synchronized_standby_slots
	lag         int    // writes that the next primary misses; a synchronous standby lets only one begin
	route       string // hosts for both in the URL, proxy for one address, or pooler for PgBouncer before that
	isSilent    bool   // the primary hangs, and closes no connection
	returns     string // the old primary does so never, writable or read-only
	killsLeader bool
	isQuiet     bool // after the promotion nothing is written until the targets are right, or the job has stopped
}

// draw returns the story of a seed. Subjects take turns.
func draw(seed int) story {
	r := rand.New(rand.NewPCG(uint64(seed), 1))
	pick := func(options ...string) string { return options[r.IntN(len(options))] }
	s := story{
		setup: setup{
			subject: subjects[seed%len(subjects)], replicas: 1 + r.IntN(2), isAuto: r.IntN(2) == 0, choice: r.IntN(6),
		},
		standby:     pick("async", "async", "async", "sync", "sync", "restore"),
		slots:       pick("none", "failover", "synchronized"),
		lag:         []int{0, 1, 3, 10, 15}[r.IntN(5)],
		route:       pick("hosts", "hosts", "proxy", "pooler"),
		isSilent:    r.IntN(3) == 0,
		returns:     pick("never", "writable", "read-only"),
		killsLeader: r.IntN(3) == 0,
		isQuiet:     r.IntN(4) == 0,
	}
	if s.hasDir {
		s.replicas = 1
	}
	if s.program != meter || s.readsHooks {
		s.isAuto = false
	}
	if s.program != meter && s.route == "pooler" { // their one URL also serves the source
		s.route = "proxy"
	}
	if s.readsHooks {
		s.slots, s.isQuiet = "none", false
	}
	if s.standby == "restore" {
		s.slots, s.lag = "none", max(s.lag, 1)
	}
	if s.route != "hosts" {
		s.returns = "never"
	}
	return s
}

func (s story) String() string {
	words := []string{fmt.Sprintf("%s standby=%s slots=%s lag=%d route=%s returns=%s replicas=%d",
		s.name, s.standby, s.slots, s.lag, s.route, s.returns, s.replicas)}
	for i, is := range []bool{s.isAuto, s.isSilent, s.killsLeader, s.isQuiet} {
		if is {
			words = append(words, []string{"auto-reread", "silent", "leader-killed", "quiet"}[i])
		}
	}
	return strings.Join(words, " ")
}
