package remote

import (
	"fmt"
	"slices"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Local describes the state that a job has without the bucket, and what its user allows.
type Local struct {
	snapshot.Identity // the ID is "" if the job can take that of the bucket
	// Latest is the checkpoint from which the job would resume, nil for none.
	Latest *snapshot.Manifest
	// Generation is the highest one before the present attempt.
	Generation snapshot.Generation
	// Place names the state in errors, and Discard says how to get rid of it.
	Place, Discard string
	// IsFixed says that no checkpoint of the bucket can take the place of Latest.
	IsFixed bool
	// IsCache says that the bucket counts if it has lost checkpoints that the local state has.
	IsCache bool

	From         uint64 // the checkpoint that the user has named, 0 for the latest
	AllowRepeats bool
}

// Judge reports whether a job must replace its state by that of the bucket, or returns why it may not use the bucket.
// It is pure.
func (s *Survey) Judge(l Local) (outdated bool, err error) {
	if err := s.checkIdentity(l); err != nil {
		return false, operator.Permanent(err)
	}
	outdated = s.outdates(l) || s.overrules(l)
	switch {
	case s.newest == version{} && l.Latest == nil && len(s.packs)+len(s.records) > 0:
		err = fmt.Errorf("%s has data of a flow, but none in %s; restore that, or run with the flow's state "+
			"directory; %s", s.url, checkpointsDir, s.startOver())
		err = operator.StateLost(err)
	case outdated && l.Latest != nil && (l.IsFixed || l.Latest.Bucket != s.url):
		err = fmt.Errorf("%s has checkpoint %d, and another run has gone on with checkpoint %d in %s; to resume from "+
			"%s, %s; to resume from the former, %s",
			l.Place, l.Latest.ID, s.newest.Number, s.url, s.words().Name, l.Discard, s.words().Elsewhere)
	case outdated && s.damage != nil && !s.maySkipHead(l):
		err = s.explainDamage(s.damage)
	case s.damage == nil && s.head != nil && s.head.Behind && !l.AllowRepeats &&
		(outdated || l.Latest == nil || s.newest.Generation > l.Generation):
		err = fmt.Errorf("%s was behind the flow: sinks may have the output of checkpoints after %s, which a run from "+
			"there writes again; accept that with -allow-repeats, or run with the flow's latest state directory",
			s.url, describe(s.head.info()))
		err = operator.StateLost(err)
	}
	return outdated, operator.Permanent(err)
}

func describe(c snapshot.Info) string {
	if c.ID == 0 {
		return "its beginning"
	}
	return fmt.Sprintf("%d, of %s", c.ID, c.Created.UTC().Format("2006-01-02 15:04:05 UTC"))
}

func (s *Survey) checkIdentity(l Local) error {
	switch has := s.Identity(); {
	case s.head == nil:
	case has.Flow != l.Flow:
		return fmt.Errorf("%s holds the checkpoints of flow %q, not of %q; %s",
			s.url, has.Flow, l.Flow, s.words().Elsewhere)
	case l.ID != "" && has.ID != l.ID:
		return fmt.Errorf("%s holds the checkpoints of another run of flow %q than %s; %s or, to continue that "+
			"other run, %s", s.url, l.Flow, l.Place, s.words().Elsewhere, l.Discard)
	}
	return nil
}

// outdates reports whether the head is another checkpoint than the local one, and was written later.
//
// Each attempt claims the bucket before it takes a checkpoint, so generations order the two. A local checkpoint with a
// higher number is outdated, too, if a later writer has resumed from an earlier one: its transactions are aborted.
func (s *Survey) outdates(l Local) bool {
	var local snapshot.Info
	if l.Latest != nil {
		local = l.Latest.Info
	}
	switch head := s.newest; {
	case head == version{} || head.Generation < local.Generation:
		return false
	case head.Generation == local.Generation:
		return head.Number > local.ID
	case s.damage != nil:
		return head.Number != local.ID || head.Generation > l.Generation
	}
	return !isSame(s.head.info(), local)
}

// overrules reports whether a store that may go back takes the place of later local state.
//
// If sources and sinks are in the same database, the store is the only state that fits them. The later state may have
// rows that the database has lost. Unless the store has lost it, too, no sink has committed it. A state directory
// prevails only if it is complete without the store's log.
func (s *Survey) overrules(l Local) bool {
	if !s.isFallible || l.Latest == nil || l.Latest.Bucket != s.url || l.IsFixed || s.damage != nil {
		return false
	}
	if s.head == nil {
		return l.IsCache && len(s.openDoubts()) > 0
	}
	return !s.head.Behind && !isSame(s.head.info(), l.Latest.Info) && (l.IsCache || l.Latest.HasLogInBucket())
}

// HasGoneBack reports whether commits may have followed the state that a job resumes from, and are lost. It is pure.
func (s *Survey) HasGoneBack(l Local) bool {
	isComplete := l.Latest != nil && !l.IsCache && !l.Latest.HasLogInBucket() && !s.outdates(l)
	return !l.IsFixed && slices.ContainsFunc(s.openDoubts(), func(d doubt) bool {
		return !isComplete || d.generation != l.Latest.Generation
	})
}

// maySkipHead reports whether the user has asked to go on without the newest checkpoint.
func (s *Survey) maySkipHead(l Local) bool {
	return l.AllowRepeats && l.From != 0 && l.From < s.newest.Number
}

// explainDamage adds the remedies to the damage of the newest checkpoint.
func (s *Survey) explainDamage(damage error) error {
	earlier := slices.DeleteFunc(s.numbers(), func(n uint64) bool { return n >= s.newest.Number })
	back := s.startOver()
	if len(earlier) > 0 {
		back = fmt.Sprintf("or resume from one of the checkpoints %d with -from N -allow-repeats",
			earlier[max(0, len(earlier)-10):])
	}
	return fmt.Errorf("checkpoint %d is damaged: %w; restore %s; or delete it, and run with a state directory "+
		"that has this checkpoint; %s", s.newest.Number, damage, s.words().Entry, back)
}

func (s *Survey) startOver() string { return "to start over, " + s.words().Elsewhere }

func (s *Survey) words() stats.Store { return stats.StoreAt(s.url) }
