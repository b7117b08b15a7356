// Package rival finds the other states of a job in a database.
//
// A state shows in two ways. While it runs, it holds shared advisory locks, which write nothing and end with its
// process. While it is stopped, it may have replication slots. The name of a slot has the key of its feed, and the rows
// of the ledger have the keys of their sinks.
//
// Invariant: of the new states that start together, exactly one finds no rival. [Claim.Enter] looks for others and
// takes its locks under one exclusive lock, so one state is the first. All states enter their claims in the order of
// the flow's steps and give up at the first refusal, so the same state is the first for each claim.
//
// The locks need a connection that does nothing else. So commits keep no state in their session on this account.
// Behind a pooler, session locks would outlast the process, and transaction locks would take a connection
// from the pool for good. There a sink renews a lease on the same keys in its ledger.
package rival

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/ledger"
)

// A Claim is the use that a step of one state makes of a database.
type Claim struct {
	Job         operator.Job
	State, Step string

	// Outputs names the targets of the flow. It is for a feed, which jobs with other targets may read, too.
	Outputs []string

	// Schema and Table name the target of a sink, as the server quotes them.
	Schema, Table string
	// IsExclusive says that the sink deletes the rows of others, so other parameters do not make another job.
	IsExclusive bool
}

// A Rival is another state that runs or has a slot.
type Rival struct {
	Process int32     // of the server, or 0 if a slot or a lease shows the state
	Renewed time.Time // of its lease, or zero
	Client  string    // the address of that process's client, if it is visible
	Slot    Slot
	// IsVariant says that the job has the same name and table but other parameters, so it may be another job.
	IsVariant bool
	// IsSweeper says that it is a running job of another name, which deletes the rows of others from the table.
	IsSweeper bool
}

// A Slot is a replication slot.
type Slot struct{ Name, Database string }

// keyOf returns a hash that is positive as an int4. It is stored in the names of slots and in the ledger.
func keyOf(parts ...string) int32 {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", parts))
	return int32(binary.BigEndian.Uint32(sum[:]) >> 1)
}

// keys returns the key that the states of the job share, and the one that all its variants share.
func (c Claim) keys() (own, family int32) {
	if c.Table == "" {
		own = keyOf(append([]string{"feed", c.Job.Name, c.Job.Variant, c.Step}, c.Outputs...)...)
		return own, own
	}
	return keyOf("sink", c.Job.Name, c.Table, c.Job.Variant), keyOf("sink", c.Job.Name, c.Table)
}

// sweepKey returns the key that the exclusive sinks of a table hold, whatever their jobs.
func (c Claim) sweepKey() int32 { return keyOf("sweep", c.Table) }

// heldKeys returns the keys that show the running step.
func (c Claim) heldKeys() []int32 {
	own, family := c.keys()
	if c.IsExclusive {
		return []int32{own, family, c.sweepKey()}
	}
	return []int32{own, family}
}

// Label returns the text by which the ledger knows the job of a sink.
func (c Claim) Label() string {
	own, _ := c.keys()
	return fmt.Sprintf("%s%08x", c.familyLabel(), own)
}

func (c Claim) familyLabel() string {
	_, family := c.keys()
	return fmt.Sprintf("%s #%08x", c.Job.Name, family)
}

// A holder is a process or a lease that holds a key for a state.
type holder struct {
	Key, State, Process int32
	Client              string
	Renewed             time.Time `db:"-"`
}

// holds reports whether a holder also has another key.
func (s *Census) holds(h holder, key int32) bool {
	h.Key = key
	return slices.Contains(s.holders, h)
}

// A Census has the locks, slots and ledger rows of the states that may share a claim.
type Census struct {
	claim   Claim
	holders []holder
	slots   []Slot

	hasLedger bool
	entries   []ledger.Writer
	leases    []ledger.Lease
}

// addLeases adds the leases that concern the claim to the holders.
func (s *Census) addLeases() {
	own, family := s.claim.keys()
	for _, l := range s.leases {
		for _, key := range l.Keys {
			if key == own || key == family || key == s.claim.sweepKey() {
				s.holders = append(s.holders, holder{Key: key, State: keyOf(l.State), Renewed: l.Renewed})
			}
		}
	}
}

// HasOwn reports whether the state of the claim has been admitted before: it runs on another host, or has a slot.
func (s *Census) HasOwn() bool {
	return slices.ContainsFunc(s.holders, func(h holder) bool { return h.State == keyOf(s.claim.State) }) ||
		slices.ContainsFunc(s.slots, func(slot Slot) bool { return IsSlotOf(slot.Name, s.claim.State) })
}

// Rivals returns the other states, the running ones first. A state appears once for each of its slots, too.
func (s *Census) Rivals() (all []Rival) {
	c := s.claim
	own, family := c.keys()
	for _, h := range s.holders {
		r := Rival{Process: h.Process, Client: h.Client, Renewed: h.Renewed}
		switch {
		case h.State == keyOf(c.State):
		case h.Key == family:
			r.IsVariant = !s.holds(h, own) && !c.IsExclusive
			all = append(all, r)
		case h.Key == c.sweepKey() && !s.holds(h, family):
			r.IsSweeper = true
			all = append(all, r)
		}
	}
	for _, slot := range s.slots {
		if isRelated, isSame := s.compare(slot.Name); isRelated && !IsSlotOf(slot.Name, c.State) {
			all = append(all, Rival{Slot: slot, IsVariant: !isSame && !c.IsExclusive})
		}
	}
	return all
}

// compare reports whether a slot is of a job with the name and target of the claim, and with its parameters.
func (s *Census) compare(slot string) (isRelated, isSame bool) {
	c := s.claim
	if c.Table == "" {
		isSame = strings.HasSuffix(slot, c.slotSuffix())
		return isSame, isSame
	}
	for _, e := range s.entries {
		if related, same := c.compareWriter(e); related && IsSlotOf(slot, e.State) {
			if same {
				return true, true
			}
			isRelated = true
		}
	}
	return isRelated, false
}
