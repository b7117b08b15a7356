package postgres

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/wal"
)

// Counted tables
//
// Invariant: a holder gets no row twice unless AllowRepeats names it, and misses none that the table has unless
// the user has accepted the gap or a warning says so.
//
// To close a gap, the flow must know which rows it has had. The highest key cannot tell, because transactions commit in
// another order than they draw numbers. Nor can xmin, which updates and rewrites replace. A recount would
// lose the rows of dropped partitions. So ReadEvents stores the keys, in the same checkpoints as the totals.

// A recovery is the way in which a table is read from its beginning.
type recovery int

const (
	reread  recovery = iota // all rows are read, and ReadEvents drops those whose keys it has
	recount                 // the holders are empty, and get a first snapshot
	skip                    // no row is delivered, and ReadEvents only stores their keys
)

const (
	attachedPartition = "a partition was attached, and the stream lacks the rows that it had"
	acceptGapRemedy   = "give the table the option postgres.AcceptGap with a new label"
)

// judgeCounted is judge for a counted table that the position has.
func (v *survey) judgeCounted(b *binding, t *position.Table, now position.Shape) (x verdict, err error) {
	x = verdict{shape: now, counting: t.Counting}
	c, d := &x.counting, t.Shape.Compare(&x.shape)
	areDropped, areAttached := t.Shape.Partitions(&now)
	c.IsPruned = c.IsPruned || areDropped
	c.Keys = c.Keys.Carry(&t.Shape, &now, b.keyScheme())
	if !b.storesKeys() {
		c.Keys = position.Keys{}
	}
	x.change = d.Stale

	gap := v.gapOf(t, d)
	x.hasGap = gap != ""
	consents := v.consent.Gaps && x.hasGap
	isAsked := v.wishes(b.followed) != t.Wishes || consents
	hasKeys := c.Keys.Epoch != 0 && !c.Keys.IsPartial
	lacksKeys := b.storesKeys() && c.Keys.Epoch == 0
	accepts := b.gapLabel != "" && b.gapLabel != c.Accepted || consents
	if t.IsEmpty() && (x.hasGap || lacksKeys || x.change != "") {
		return x.by(recount, "it is new to the flow"), nil
	}
	if why, err := v.wantsRecount(b, t, c, isAsked || x.hasGap, accepts); why != "" || err != nil {
		return x.by(recount, why), err
	}

	switch {
	case hasKeys && !isAsked && now.OID != t.Shape.OID && v.hasBucket:
		return x, v.requireGaps(fmt.Sprintf("table %s %s, as after the restore of a dump. If events have kept their "+
			"keys, it can be read again", b.table.SQL, d.Broken),
			fmt.Sprintf("if its keys start over, give step %q a new name", b.step))
	case hasKeys && !isAsked && now.OID != t.Shape.OID:
		return x, operator.Permanent(fmt.Errorf("table %s %s; if its keys start over, give step %q a new name. If "+
			"events have kept their keys, %s", b.table.SQL, d.Broken, b.step, b.rereadRemedy()))
	case hasKeys && (isAsked || x.hasGap && (v.isAuto || t.IsUntouched() || d.Broken == position.Relisted)):
		return x.by(reread, cmp.Or(gap, "a user has asked for it")), nil
	case hasKeys && v.isAuto && (areAttached || t.IsSuspect):
		return x.by(reread, attachedPartition), nil
	case hasKeys && x.hasGap:
		return x, b.stale(": " + gap)
	case !hasKeys && accepts && (x.hasGap || t.Done):
		return x.by(skip, cmp.Or(gap, "a user has accepted a gap")), nil
	case v.lost != nil && !errors.Is(v.lost.error, wal.ErrImpassable): // only a reader finds that loss
		return x, v.requireGaps(b.describeMissed(": "+gap), b.missedRemedy())
	case x.hasGap:
		return x, b.uncountable(": " + gap)
	case isAsked && !b.skipsSnapshot && !b.storesKeys() && !t.IsEmpty():
		return x, b.refuseRepeats()
	case lacksKeys && (!t.Done || t.End != 0):
		return x, operator.Permanent(fmt.Errorf("table %s is half read, and step %q lacks the keys of those rows; let "+
			"the earlier flow finish its snapshot, or start with new state", b.table.SQL, b.step))
	case lacksKeys:
		x = x.by(skip, "the flow lacks the keys of its events")
	}
	if areAttached && !b.skipsSnapshot {
		x.suspect = attachedPartition
	}
	return x, nil
}

// by returns the verdict that the table is read from its beginning.
func (x verdict) by(how recovery, why string) verdict {
	x.recovery, x.why = how, why
	return x
}

// gapOf says why changes of a table are lost, or returns "".
func (v *survey) gapOf(t *position.Table, d position.Difference) string {
	switch {
	case v.lost != nil:
		return v.lost.Error()
	case d.Broken != "":
		return "it " + d.Broken
	case t.Resume != 0:
		return "an earlier release has skipped changes"
	}
	return t.Counting.Lost
}

// wantsRecount says why the holders of a table get all its rows, or returns "". ReadChanges does so only in place
// of a reread that is due, because its holders may count updates, which no snapshot has.
func (v *survey) wantsRecount(
	b *binding, t *position.Table, c *position.Counting, isDue, accepts bool,
) (why string, err error) {
	emptied := v.emptiedTotals(b.followed, c)
	if emptied == "" || b.skipsSnapshot || t.IsEmpty() || !b.isEvents && !isDue {
		return "", nil
	}
	why = fmt.Sprintf("step %s begins without its state", emptied)
	switch kept := b.listHolders(func(h holder) bool { return b.mindsRepeats(h) && v.hasHad(h, c) }); {
	case kept != "" && (accepts || !b.isEvents):
		return "", nil
	case kept != "":
		return "", operator.Permanent(fmt.Errorf("table %s: %s and needs all events, which step %s has had already; "+
			"if it does not feed that step, give it its own postgres.ReadEvents with a new name. To accept the "+
			"duplicates, give the table the option postgres.AllowRepeats(%[3]s). To count only later events, %[4]s",
			b.table.SQL, why, kept, acceptGapRemedy))
	}

	isWhole := !c.IsPruned
	if isWhole && len(c.First) == len(b.table.Key) {
		if isWhole, err = catalog.HasRow(v.session.ctx, v.session.conn, b.table, c.First); err != nil {
			return "", err
		}
	}
	if !isWhole && !accepts {
		return "", operator.Permanent(fmt.Errorf("table %s: %s, and rows that it has counted are deleted by now; to "+
			"keep the totals, undo the change and add the new aggregate as another step. To count only the rows "+
			"that are left, %s", b.table.SQL, why, acceptGapRemedy))
	}
	return why, nil
}

// emptiedTotals lists the totals that have lost their state, or that are new in the place of another holder.
func (v *survey) emptiedTotals(f *followed, c *position.Counting) string {
	remaining := 0
	for _, h := range f.holders() {
		if _, isKnown := h.renewalIn(c); isKnown {
			remaining++
		}
	}
	return f.listHolders(func(h holder) bool {
		_, isKnown := h.renewalIn(c)
		return h.isTotal && !v.hasHad(h, c) && (isKnown || remaining < len(c.Holders))
	})
}

// renewalIn returns the renewal that a position has for the holder, under any of its names.
func (h holder) renewalIn(c *position.Counting) (renewal uint64, isKnown bool) {
	for _, name := range append([]string{h.Name}, h.Aliases...) {
		if renewal, ok := c.Holders[name]; ok {
			return renewal, true
		}
	}
	return 0, false
}

// hasHad reports whether a holder may still have the effect of a table's earlier rows.
func (v *survey) hasHad(h holder, c *position.Counting) bool {
	before, isKnown := h.renewalIn(c)
	now := v.renewalOf(h.Name)
	return c.Holders == nil || isKnown && (now == before || now == 0)
}

// renewalOf returns the renewal of a step, or 0 if the engine has recorded none.
func (v *survey) renewalOf(step string) uint64 {
	if v.renewal == nil {
		return 0
	}
	return v.renewal(step)
}

// uncountable returns the error for lost changes of a counted table whose keys the flow lacks.
func (b *binding) uncountable(why string) error {
	return operator.Permanent(errors.New(b.describeMissed(why) + ". To go on without them, " + b.missedRemedy()))
}

func (b *binding) describeMissed(why string) string {
	return fmt.Sprintf("table %s%s; step %q cannot tell which rows it has missed", b.table.SQL, why, b.step)
}

func (b *binding) missedRemedy() string {
	if b.skipsSnapshot {
		return acceptGapRemedy
	}
	return acceptGapRemedy + ". " + b.recountRemedy()
}

// refuseRepeats returns the error for a request to read a counted table again whose keys the flow lacks.
func (t *followed) refuseRepeats() error {
	return operator.Permanent(fmt.Errorf("table %s is not read again, because its rows would count twice; leave %s "+
		"out of the request. %s", t.name, t.step, t.recountRemedy()))
}

func (t *followed) recountRemedy() string {
	names := t.listHolders(t.mindsRepeats)
	text := fmt.Sprintf("To count the rows that the table has now from zero, give new names to step %q and to %s, "+
		"and new targets to sinks that append", t.step, cmp.Or(names, "the steps downstream of it"))
	if t.isEvents {
		return text
	}
	return text + ". If the flow handles Gap or duplicates, give the table the option postgres.AllowRepeats(" + names +
		"). For a table that only grows, postgres.ReadEvents closes later gaps exactly"
}

// checkSuccessors refuses counted tables that take the place of another step with the same table, if a holder would get
// its rows twice or not at all.
func (v *survey) checkSuccessors(all []*binding, trial operator.Trial) (problems error) {
	if trial.IsFresh == nil || trial.IsRepeated {
		return nil
	}
	for _, b := range all {
		switch t := v.at.Tables[b.step]; {
		case !b.isCounted() || b.skipsSnapshot:
		case t == nil:
			problems = errors.Join(problems, v.checkRenamed(b, trial))
		case b.isEvents && t.Counting.Holders == nil && !t.IsEmpty():
			if names := b.listHolders(func(h holder) bool { return h.isTotal && trial.IsFresh(h.Name) }); names != "" {
				problems = errors.Join(problems, operator.Permanent(fmt.Errorf("table %s: step %s needs all events, "+
					"and step %q has read them already; give it a postgres.ReadEvents with a new name",
					b.table.SQL, names, b.step)))
			}
		}
	}
	return problems
}

// checkRenamed refuses the first snapshot of a table if a holder has had its rows from another step or feed.
func (v *survey) checkRenamed(b *binding, trial operator.Trial) error {
	positions := []*position.Position{v.at}
	for _, c := range trial.Discarded {
		if at, err := position.Decode(c.Offset); err == nil { // otherwise it is of another kind of source
			positions = append(positions, at)
		}
	}
	for _, at := range positions {
		for _, step := range slices.Sorted(maps.Keys(at.Tables)) {
			t := at.Tables[step]
			names := b.listHolders(func(h holder) bool {
				return b.mindsRepeats(h) && !trial.IsFresh(h.Name) && v.hasHad(h, &t.Counting)
			})
			if t.Shape.OID == b.table.OID && !t.IsEmpty() && names != "" {
				return operator.Permanent(fmt.Errorf("table %s: step %s has had its rows from step %q, and would get "+
					"them again; give a renamed table postgres.Alias(%[3]q) and a renamed feed dataflow.ReadAlias, or "+
					"accept the duplicates with postgres.AllowRepeats(%[2]s)", b.table.SQL, names, step))
			}
		}
	}
	return nil
}
