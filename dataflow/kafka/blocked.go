package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

const (
	// watchInterval is the time between two looks at the partitions of a source or a sink.
	watchInterval = 3 * time.Second
	// stuckAfter is how long the end of the committed records must stay the same before the step is
	// said to wait for a transaction. Transactions of other flows take as long as their checkpoint
	// interval.
	stuckAfter = 30 * time.Second
	// maxMisses is how often in a row a topic may be missing. Some brokers know a new topic later
	// than others.
	maxMisses = 3
)

// A watcher looks at the partitions of a consumer regularly. It requests their ends, for the lag, and
// finds the reasons why readers get no records.
type watcher struct {
	*consumer
	misses   map[string]int // by topic: how often in a row it was missing
	starved  offsets        // positions of the readers that waited at the last look
	blockade blockade
	blockers waitSet // open transactions
	leaders  waitSet // partitions without a leader
}

// watch runs a watcher until the consumer ends.
func (c *consumer) watch() {
	c.site.gauge("lag", c.lag)
	w := watcher{
		consumer: c, misses: map[string]int{}, blockers: waitSet{begin: c.site.idle},
		leaders:  waitSet{begin: c.site.awaitReplicas},
		blockade: blockade{after: c.stuckAfter, stuck: map[topicPartition]stuckEnd{}},
	}
	defer w.blockers.report(nil)
	defer w.leaders.report(nil)
	every(c.ctx, watchInterval, func() {
		c.outage.checkMembers(c.ctx, c.admin)
		w.look()
	})
}

// look looks at the partitions once. Without an answer the known ends stay, and the outage reports the
// broker.
func (w *watcher) look() {
	ctx, cancel := context.WithTimeout(w.ctx, answerTime)
	defer cancel()

	w.mu.Lock()
	feeds := maps.Clone(w.feeds)
	w.mu.Unlock()
	topics := w.checkTopics(ctx, feeds)
	if len(topics) == 0 {
		w.blockers.report(nil)
		return
	}
	// A request returns the answers of the other brokers if it fails for one.
	stable, _ := w.admin.ListCommittedOffsets(ctx, topics...)
	ends, _ := w.admin.ListEndOffsets(ctx, topics...)

	// The ends of the committed records where the reader has come so far and the partition has more records.
	hidden, starved := offsets{}, offsets{}
	for p, f := range feeds {
		end, hasEnd := ends.Lookup(p.topic, p.number)
		visible, hasVisible := stable.Lookup(p.topic, p.number)
		if !hasEnd || !hasVisible || end.Err != nil || visible.Err != nil {
			continue
		}
		w.mu.Lock()
		w.ends[p] = end.Offset
		w.mu.Unlock()
		if w.uncommitted {
			visible = end
		}

		if f.isStarved() {
			starved[p] = f.position()
			if before, ok := w.starved[p]; ok && before == starved[p] && f.reached() < visible.Offset {
				w.skipGap(ctx, f, visible.Offset)
			}
		}
		if visible.Offset < end.Offset && f.reached() >= visible.Offset {
			hidden[p] = visible.Offset
		}
	}
	w.starved = starved
	w.blockers.report(describeBlockers(ctx, w.adviser, w.blockade.update(hidden, time.Now())))
}

// checkTopics returns the topics of the feeds that exist, and reports their partitions without a
// leader. If brokers have said maxMisses times that a topic is missing, its readers get an error.
// Otherwise they would wait without end, because the client assumes that the topic will be created.
func (w *watcher) checkTopics(ctx context.Context, feeds map[topicPartition]*feed) (existing []string) {
	names := map[string]bool{}
	for p := range feeds {
		names[p.topic] = true
	}
	var topics kadm.TopicDetails
	if len(names) > 0 {
		topics, _ = w.admin.ListTopics(ctx, slices.Collect(maps.Keys(names))...)
	}

	var leaderless []string
	for _, t := range topics.Sorted() {
		if errors.Is(t.Err, kerr.UnknownTopicOrPartition) {
			w.misses[t.Topic]++
		} else {
			delete(w.misses, t.Topic)
			existing = append(existing, t.Topic)
		}
		if w.misses[t.Topic] >= maxMisses {
			w.mu.Lock()
			w.failAll(t.Topic, &deletedError{t.Topic, w.cluster, isPattern(w.topic)})
			w.mu.Unlock()
		}
		if what := describeShortage(t, 0, false); what != "" {
			leaderless = append(leaderless, what)
		}
	}
	w.leaders.report(leaderless)
	return existing
}

// lag returns the number of records after the positions of this host's readers. Ends of
// transactions count as records.
func (c *consumer) lag() (records float64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for p, f := range c.feeds {
		records += float64(max(0, c.ends[p]-f.reached()))
	}
	return records
}

// A blockade tracks the open transactions that hide records from a step.
type blockade struct {
	after time.Duration
	stuck map[topicPartition]stuckEnd // if an open transaction hides the next record
}

// A stuckEnd is the end of a partition's committed records, and the time when it was first seen.
type stuckEnd struct {
	offset int64
	since  time.Time
}

// update stores the ends of the committed records, and returns the partitions whose end has not
// moved for b.after.
func (b *blockade) update(hidden offsets, now time.Time) (blocked []topicPartition) {
	maps.DeleteFunc(b.stuck, func(p topicPartition, s stuckEnd) bool {
		at, ok := hidden[p]
		return !ok || at != s.offset
	})
	for p, at := range hidden {
		if _, ok := b.stuck[p]; !ok {
			b.stuck[p] = stuckEnd{at, now}
		}
		if now.Sub(b.stuck[p].since) >= b.after {
			blocked = append(blocked, p)
		}
	}

	slices.SortFunc(blocked, topicPartition.compare)
	return blocked
}

// describeBlockers describes the open transactions that hide records of partitions, each once. It
// omits details that the brokers do not tell.
func describeBlockers(ctx context.Context, admin *kadm.Client, partitions []topicPartition) (all []string) {
	if len(partitions) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, adviceTime)
	defer cancel()

	var set kadm.TopicsSet
	for _, p := range partitions {
		set.Add(p.topic, p.number)
	}
	producers, _ := admin.DescribeProducers(ctx, set)
	first := map[topicPartition]kadm.DescribedProducer{} // the first open transaction of each partition
	producers.EachProducer(func(p kadm.DescribedProducer) {
		key := topicPartition{p.Topic, p.Partition}
		held, ok := first[key]
		if p.CurrentTxnStartOffset >= 0 && (!ok || p.CurrentTxnStartOffset < held.CurrentTxnStartOffset) {
			first[key] = p
		}
	})

	names := map[int64]string{}
	for _, p := range partitions {
		held, ok := first[p]
		if !ok {
			all = append(all, fmt.Sprintf("an open transaction in %v", p))
			continue
		}

		if names[held.ProducerID] == "" {
			names[held.ProducerID] = describeTransaction(ctx, admin, held)
			all = append(all, names[held.ProducerID])
		}
	}

	return all
}

// describeTransaction describes the open transaction of a producer.
func describeTransaction(ctx context.Context, admin *kadm.Client, p kadm.DescribedProducer) string {
	id, since := fmt.Sprintf("of producer %d", p.ProducerID), p.LastTimestamp
	listed, _ := admin.ListTransactions(ctx, []int64{p.ProducerID}, nil)
	for _, t := range listed.Sorted() {
		id = t.TxnID
		described, _ := admin.DescribeTransactions(ctx, id)
		since = cmp.Or(max(0, described[id].StartTimestamp), since)
	}
	return fmt.Sprintf("transaction %s, which has been open since %s; if its program does not run, the command "+
		"`kafka transactions` ends it", id, time.UnixMilli(since).UTC().Format(time.RFC3339))
}
