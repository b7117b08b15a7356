package state

// Pages never change, so a capture cannot mark an evicted entry as saved. It marks whole extents instead.
//
// Invariant: while a group is frozen, each entry that the capture still needs is either pending in memory, or live in a
// pending extent. So an entry is encoded before it is evicted, and before it leaves a pending extent.

// needs reports whether the capture in progress must still read an extent of the group, which may be nil.
func (g *group) needs(x *extent) bool {
	return x != nil && g.frozen && x.newest > g.plan.since && x.walked != g.plan.upto
}

// copyCold is copyOnWrite for an entry that is about to leave its extent.
func (t *Table) copyCold(g *group, e *coldEntry) {
	if g.needs(e.extent) && e.changed > g.plan.since {
		began := t.b.copies.start()
		t.encodeCold(g, e)
		t.b.copies.stop(began)
	}
}

// encodeCold copies an evicted entry to the group's run.
func (t *Table) encodeCold(g *group, e *coldEntry) {
	t.openRun(g)
	g.buf = append(append(g.buf, kindPut), e.data...)
	t.trackBuffer(g)
	t.countEntry(g)
}

// encodeExtent copies the entries of an extent that the capture in progress needs. It returns its cost in the budget of
// [Backend.Encode].
func (t *Table) encodeExtent(g *group, x *extent) (spent int) {
	if !g.needs(x) {
		return 0
	}
	entries := 0
	t.eachCold(x, &t.b.spill.extent, func(e *coldEntry) bool {
		if e.changed > g.plan.since {
			t.encodeCold(g, e)
			entries++
		}
		return true
	})
	x.walked = g.plan.upto
	t.b.sliced += int64(entries)
	return 1 + max(entries, x.size()/smallEntry)
}

// encodeExtents is encodeGroup for the evicted entries. It is done with them if it has spent less than the budget.
func (t *Table) encodeExtents(g *group, budget int) (spent int) {
	for c := g.cold; c.cursor < len(c.extents) && spent < budget; c.cursor++ {
		if x := c.extents[c.cursor]; g.needs(x) {
			t.willRead(c.extents[c.cursor+1:], g.needs)
			spent += t.encodeExtent(g, x)
		}
	}
	return spent
}

// appendCold appends the evicted entries of a group that have changed after an epoch to a block.
func (t *Table) appendCold(block []byte, g *group, since uint32) []byte {
	if g.cold == nil {
		return block
	}
	for _, x := range g.cold.extents {
		if x == nil || x.newest <= since {
			continue
		}
		t.eachCold(x, &t.b.spill.extent, func(e *coldEntry) bool {
			if e.changed > since {
				block = append(append(block, kindPut), e.data...)
			}
			return true
		})
	}
	return block
}

// forgetEpochs makes all entries count as restored.
func (c *cold) forgetEpochs() {
	for _, x := range c.extents {
		if x != nil {
			x.isForeign, x.newest, x.walked = true, epochRestored, 0
		}
	}
	c.changed, c.captured, c.newest = 0, 0, epochRestored
}
