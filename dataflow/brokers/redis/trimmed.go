package redis

import (
	"context"
	"sync"

	goredis "github.com/redis/go-redis/v9"
)

// Redis does not say which entries it has trimmed. A source has lost some if more entries have left the stream than its
// group has passed. Redis 7 miscounts the passed entries: it neither stores nor replicates their number, and leaves out
// trimmed ones. So the source keeps its own count, and corrects that server.

// A mark says how many entries of a stream a group has passed when it is at an ID.
type mark struct {
	id     string
	passed int64
}

// A history keeps a source's place in its stream across reconnects.
type history struct {
	mu   sync.Mutex
	mark mark
	// committed is the highest ID that the flow has acknowledged in its own group. A replica that has lagged may not
	// know of it. It only excuses losses, and never skips an entry: the replica may give the same IDs to others.
	committed string
}

// histories has a *history for each key and source.
var histories sync.Map

func historyOf(key, name string) *history {
	h, _ := histories.LoadOrStore([2]string{key, name}, new(history))
	return h.(*history)
}

func (h *history) update(change func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	change()
}

func (h *history) isCommitted(id string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return !isBefore(h.committed, id)
}

// passed returns how many entries a group has passed, if that is known.
func (h *history) passed(s *goredis.XInfoStream, g goredis.XInfoGroup) (n int64, isKnown bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case g.LastDeliveredID == s.LastGeneratedID:
		return s.EntriesAdded, true
	case g.LastDeliveredID == h.mark.id:
		return max(h.mark.passed, g.EntriesRead), true
	}
	return g.EntriesRead, g.EntriesRead > 0 || g.LastDeliveredID == noID
}

// isBehind reports whether a stream has none of the entries that a group has passed.
func isBehind(s *goredis.XInfoStream, g goredis.XInfoGroup) bool {
	return s.Length == 0 || isBefore(g.LastDeliveredID, s.FirstEntry.ID)
}

// countSkipped counts entries that have left the stream before the group has read them. Redis does not tell how many
// XDEL has removed, so they count as one.
func (c *consumer) countSkipped(s *goredis.XInfoStream, g goredis.XInfoGroup) {
	var n int64
	if passed, isKnown := c.history.passed(s, g); isKnown && isBehind(s, g) {
		removed, bound := s.EntriesAdded-s.Length, s.LastGeneratedID
		if s.Length > 0 {
			bound = s.FirstEntry.ID
		}
		if !c.history.isCommitted(bound) {
			n = removed - max(passed, c.removed)
		}
		c.removed = removed
	}
	deleted := s.MaxDeletedEntryID
	if isBefore(g.LastDeliveredID, deleted) && deleted != c.deletedID && !c.history.isCommitted(deleted) {
		n, c.deletedID = max(n, 1), deleted
	}
	c.countLost(n)
}

func (c *consumer) countLost(n int64) {
	if n > 0 {
		c.site.LeaveOut("trimmed", n,
			"entries were trimmed or deleted before the flow had them; keep more of the stream")
	}
}

// setMark notes where a group is after it has read some entries, up to an ID. S and g are from before that.
func (c *consumer) setMark(ctx context.Context, s *goredis.XInfoStream, g goredis.XInfoGroup, n int, id string) error {
	passed, isKnown := c.history.passed(s, g)
	if isBehind(s, g) {
		passed, isKnown = s.EntriesAdded-s.Length, true
	}
	deleted := s.MaxDeletedEntryID
	hasHoles := s.Length > 0 && isBefore(g.LastDeliveredID, deleted) && isBefore(s.FirstEntry.ID, deleted)
	m := mark{id, passed + int64(n)}
	if id == s.LastGeneratedID {
		m.passed = s.EntriesAdded
	} else if !isKnown || hasHoles {
		return nil
	}
	c.history.update(func() { c.history.mark = m })
	if !c.correctsCount || n == 0 && m.passed == g.EntriesRead {
		return nil
	}
	err := c.reading.Eval(ctx, correctCount, []string{c.stream.key}, c.group, m.id, m.passed).Err()
	if isAnswer(err) { // the user may run no scripts
		c.correctsCount = false
		return nil
	}
	return err
}

// correctCount sets the count of a group, unless another consumer has moved it. Only a script can check that in time.
const correctCount = `
for _, g in ipairs(redis.call('XINFO', 'GROUPS', KEYS[1])) do
	if g[2] == ARGV[1] and g[8] == ARGV[2] then
		redis.call('XGROUP', 'SETID', KEYS[1], ARGV[1], ARGV[2], 'ENTRIESREAD', ARGV[3])
	end
end
return 0`
