package redis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"github.com/flyball-stream/flyball/dataflow/internal/trouble"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/queue"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// lease is how long an entry may be idle before the source claims it from another consumer of the group.
var lease = 30 * time.Second

// A consumer reads for a group. All runs of a source have the same name in it.
//
// Invariant: each entry up to last that is pending under that name has been received, or will be claimed. A process
// that has lost the job may still read under the name. The group is then ahead of last, and the consumer fetches the
// entries between from its pending ones, in order.
type consumer struct {
	stream           Stream
	group, name      string
	site             operator.Site
	terms            queue.Terms
	fields           []string    // see [queue.Subscription.Fields]
	reading, calling *connection // for Receive, and for the other methods
	history          *history
	troubles         trouble.Set

	// Only Receive uses these.
	last, target  string // while last is before target, it reads pending entries
	repeatsUpTo   string // the group had delivered the entries up to it before
	claimAt       time.Time
	claimAfter    string // where the search for idle entries goes on
	removed       int64  // the entries that had left the stream at the latest loss
	deletedID     string // the greatest ID that XDEL had removed then
	correctsCount bool   // the server miscounts the entries that a group has passed

	mu   sync.Mutex
	held map[string]bool // received and not acknowledged
}

// Subscribe creates the group if it is missing. The consumer begins with what earlier runs have left pending.
func (s Stream) Subscribe(ctx context.Context, sub queue.Subscription) (_ queue.Consumer, err error) {
	if s.key == "" {
		return nil, operator.Permanent(errors.New("want the key of a stream"))
	}
	c := &consumer{
		stream: s, group: cmp.Or(s.group, sub.Name), name: sub.Name, site: sub.Site, fields: sub.Fields,
		terms: queue.Terms{Lease: lease, CanPause: true}, history: historyOf(s.key, sub.Name),
		last: noID, claimAfter: noID, held: map[string]bool{},
	}
	// Both connections go to one server. Another could have other entries under the IDs that are acknowledged.
	p, err := s.server.findPrimary(ctx)
	if err != nil {
		return nil, err
	}
	if c.reading, err = p.connect(ctx); err != nil {
		return nil, err
	}
	if c.calling, err = p.connect(ctx); err != nil {
		c.reading.Close()
		return nil, err
	}
	p.watch(c.reading, c.calling)
	if err := c.calling.do(ctx, func() error { return c.join(ctx, sub.IsResumed) }); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

func (c *consumer) join(ctx context.Context, isResumed bool) error {
	facts, err := c.calling.hello(ctx)
	if err != nil && !isAnswer(err) || goredis.IsAuthError(err) { // a proxy may lack the command
		return err
	}
	c.correctsCount = majorOf(facts["version"]) == 7

	key := c.stream.key
	// Entries that have left the stream before the group exists are no loss.
	before := &goredis.XInfoStream{}
	exists, err := c.calling.Exists(ctx, key).Result()
	if exists > 0 {
		before, err = c.calling.XInfoStream(ctx, key).Result()
	}
	if err != nil {
		return err
	}
	removed := before.EntriesAdded - before.Length
	err = c.calling.Do(ctx, "XGROUP", "CREATE", key, c.group, noID, "MKSTREAM", "ENTRIESREAD", removed).Err()
	switch {
	case hasCode(err, "BUSYGROUP"):
	case err != nil:
		return err
	case isResumed:
		c.site.LeaveOut("lost_groups", 1, "the stream or its group was deleted, or the server has lost it, so entries "+
			"may be missing or come again; set appendonly yes and maxmemory-policy noeviction")
		fallthrough
	default:
		c.removed, c.deletedID = removed, before.MaxDeletedEntryID
		c.history.update(func() { c.history.mark, c.history.committed = mark{}, noID })
	}

	pending, err := c.calling.XPending(ctx, key, c.group).Result()
	if err != nil {
		return err
	}
	if pending.Count > pending.Consumers[c.name] {
		c.terms.Disorder = lease + lease/2
	}
	group, err := c.findGroup(c.calling.XInfoGroups(ctx, key))
	c.target, c.repeatsUpTo = group.LastDeliveredID, group.LastDeliveredID
	return err
}

func (c *consumer) findGroup(answer *goredis.XInfoGroupsCmd) (goredis.XInfoGroup, error) {
	for _, g := range answer.Val() {
		if g.Name == c.group {
			return g, nil
		}
	}
	return goredis.XInfoGroup{}, cmp.Or(answer.Err(), fmt.Errorf("the group %q was deleted", c.group))
}

func (c *consumer) Terms() queue.Terms { return c.terms }

func (c *consumer) Receive(ctx context.Context, limit int) (deliveries []queue.Delivery, err error) {
	err = c.reading.do(ctx, func() (err error) {
		var entries []goredis.XMessage
		switch {
		case isBefore(c.last, c.target):
			entries, err = c.readPending(ctx, limit)
		case time.Now().After(c.claimAt):
			entries, err = c.claim(ctx, limit)
		default:
			entries, err = c.readNew(ctx, limit)
		}
		deliveries = c.hold(entries)
		return err
	})
	return deliveries, err
}

// hold returns the entries that the flow does not have yet.
func (c *consumer) hold(entries []goredis.XMessage) []queue.Delivery {
	c.mu.Lock()
	defer c.mu.Unlock()
	deliveries := make([]queue.Delivery, 0, len(entries))
	var flat, unmatched int64
	var example map[string]string
	for _, entry := range entries {
		if c.held[entry.ID] {
			continue
		}
		d, isFlat := c.stream.deliveryOf(entry)
		if isFlat {
			flat++
		}
		if isFlat && c.fields != nil && !hasAny(d.Header, c.fields) {
			unmatched, example = unmatched+1, d.Header
		}
		d.Redelivered, c.held[entry.ID] = !isBefore(c.repeatsUpTo, entry.ID), true
		deliveries = append(deliveries, d)
	}
	if flat > 0 {
		c.site.Count("flat_entries", flat)
	}
	if unmatched > 0 {
		c.site.Count("unmatched_entries", unmatched)
		c.troubles.Renew(c.site, "unmatched",
			fmt.Sprintf("%v has entries with neither the field %q nor any that the flow reads, so their records are "+
				"empty; one has the fields %s", c.stream, c.stream.field, namesOf(example)),
			"name the field that has the body with "+remedy.Say("Stream.Field"))
	}
	return deliveries
}

func (c *consumer) request(after string, limit int) *goredis.XReadGroupArgs {
	return &goredis.XReadGroupArgs{
		Group: c.group, Consumer: c.name, Streams: []string{c.stream.key, after}, Count: int64(limit), Block: -1,
	}
}

func entriesOf(answer *goredis.XStreamSliceCmd) []goredis.XMessage {
	if streams := answer.Val(); len(streams) > 0 {
		return streams[0].Messages
	}
	return nil
}

func ignoreNil(err error) error {
	if errors.Is(err, goredis.Nil) {
		return nil
	}
	return err
}

// readNew looks at the stream and the group in the transaction that reads, because reading hides what it skips.
func (c *consumer) readNew(ctx context.Context, limit int) ([]goredis.XMessage, error) {
	var (
		stream *goredis.XInfoStreamCmd
		groups *goredis.XInfoGroupsCmd
		read   *goredis.XStreamSliceCmd
	)
	err := c.reading.transact(ctx, func(p goredis.Pipeliner) {
		stream, groups = p.XInfoStream(ctx, c.stream.key), p.XInfoGroups(ctx, c.stream.key)
		read = p.XReadGroup(ctx, c.request(">", limit))
	})
	if ignoreNil(err) != nil {
		return nil, err
	}
	group, err := c.findGroup(groups)
	if err != nil {
		return nil, err
	}
	c.countSkipped(stream.Val(), group)

	entries, reached := entriesOf(read), group.LastDeliveredID
	if len(entries) > 0 {
		reached = entries[len(entries)-1].ID
	}
	if err := c.setMark(ctx, stream.Val(), group, len(entries), reached); err != nil {
		return nil, err
	}
	switch {
	case isBefore(group.LastDeliveredID, c.last):
		return nil, fmt.Errorf("the group %q was set back", c.group)
	case group.LastDeliveredID != c.last:
		c.target, c.repeatsUpTo = reached, group.LastDeliveredID
		return c.readPending(ctx, limit)
	case len(entries) > 0:
		c.last = reached
		return entries, nil
	}
	// XREAD takes nothing from the group, so a process that hangs here keeps no entries from its successor.
	wait := &goredis.XReadArgs{Streams: []string{c.stream.key, c.last}, Count: 1, Block: time.Second}
	return nil, ignoreNil(c.reading.XRead(ctx, wait).Err())
}

// readPending returns the next entries that are pending under the consumer's name.
func (c *consumer) readPending(ctx context.Context, limit int) ([]goredis.XMessage, error) {
	read := c.reading.XReadGroup(ctx, c.request(c.last, limit))
	if err := ignoreNil(read.Err()); err != nil {
		return nil, err
	}
	entries := entriesOf(read)
	if len(entries) == 0 {
		c.last = c.target
		return nil, nil
	}
	c.last = entries[len(entries)-1].ID
	var lost, committed []string
	entries = slices.DeleteFunc(entries, func(e goredis.XMessage) bool {
		switch {
		case len(e.Values) > 0, c.holds(e.ID):
		case c.history.isCommitted(e.ID):
			committed = append(committed, e.ID)
		default:
			lost = append(lost, e.ID)
		}
		return len(e.Values) == 0
	})
	if _, err := c.dismiss(ctx, committed); err != nil {
		return nil, err
	}
	n, err := c.dismiss(ctx, lost)
	c.countLost(n)
	return entries, err
}

// dismiss acknowledges entries that have left the stream, and returns how many of them were pending.
func (c *consumer) dismiss(ctx context.Context, ids []string) (int64, error) {
	if len(ids) == 0 {
		return 0, nil
	}
	return c.reading.XAck(ctx, c.stream.key, c.group, ids...).Result()
}

func (c *consumer) holds(id string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.held[id]
}

// claim takes over entries whose lease has expired. XAUTOCLAIM would also drop trimmed
// entries that the flow holds, and after a crash nothing would tell of their loss.
func (c *consumer) claim(ctx context.Context, limit int) ([]goredis.XMessage, error) {
	idle, err := c.reading.XPendingExt(ctx, &goredis.XPendingExtArgs{
		Stream: c.stream.key, Group: c.group, Idle: lease, Start: "(" + c.claimAfter, End: "+", Count: int64(limit),
	}).Result()
	if err != nil {
		return nil, err
	}
	if len(idle) == 0 {
		c.claimAt, c.claimAfter = time.Now().Add(lease/6), noID
		return nil, nil
	}
	var ids []string
	for _, p := range idle {
		c.claimAfter = p.ID
		if !c.holds(p.ID) && !isBefore(c.last, p.ID) {
			ids = append(ids, p.ID)
		}
	}
	if len(ids) == 0 {
		return nil, nil
	}
	var before, after *goredis.XPendingCmd
	var claimed *goredis.XMessageSliceCmd
	err = c.reading.transact(ctx, func(p goredis.Pipeliner) {
		before = p.XPending(ctx, c.stream.key, c.group)
		claimed = p.XClaim(ctx, c.claimOf(ids, lease))
		after = p.XPending(ctx, c.stream.key, c.group)
	})
	if err != nil {
		return nil, err
	}
	c.countLost(before.Val().Count - after.Val().Count) // XCLAIM drops those that have left the stream
	return claimed.Val(), nil
}

func (c *consumer) claimOf(ids []string, idle time.Duration) *goredis.XClaimArgs {
	return &goredis.XClaimArgs{Stream: c.stream.key, Group: c.group, Consumer: c.name, MinIdle: idle, Messages: ids}
}

func idsOf(receipts []any) []string {
	ids := make([]string, len(receipts))
	for i, r := range receipts {
		ids[i] = r.(string)
	}
	return ids
}

func (c *consumer) Acknowledge(ctx context.Context, receipts []any) error {
	ids := idsOf(receipts)
	if last := ids[len(ids)-1]; c.stream.group == "" && !c.history.isCommitted(last) {
		c.history.update(func() { c.history.committed = last })
	}
	err := c.calling.do(ctx, func() error { return c.calling.XAck(ctx, c.stream.key, c.group, ids...).Err() })
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, id := range ids {
		delete(c.held, id)
	}
	return err
}

// Extend keeps other consumers from claiming entries. It leaves out trimmed ones, for the reason given at claim.
func (c *consumer) Extend(ctx context.Context, receipts []any) error {
	if c.stream.group == "" {
		return nil
	}
	return c.calling.do(ctx, func() error {
		first, err := c.calling.XRangeN(ctx, c.stream.key, "-", "+", 1).Result()
		if len(first) == 0 {
			return err
		}
		ids := slices.DeleteFunc(idsOf(receipts), func(id string) bool { return isBefore(id, first[0].ID) })
		if len(ids) == 0 {
			return nil
		}
		return c.calling.XClaimJustID(ctx, c.claimOf(ids, 0)).Err()
	})
}

// Backlog includes pending entries that the flow does not hold, since it may have to read them.
func (c *consumer) Backlog(ctx context.Context) (int64, error) {
	var group goredis.XInfoGroup
	err := c.calling.do(ctx, func() (err error) {
		group, err = c.findGroup(c.calling.XInfoGroups(ctx, c.stream.key))
		return err
	})
	if err != nil || group.Lag < 0 {
		return queue.UnknownBacklog, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return group.Lag + max(0, group.Pending-int64(len(c.held))), nil
}

func (c *consumer) Close() error {
	c.troubles.EndAll()
	return errors.Join(c.reading.Close(), c.calling.Close())
}
