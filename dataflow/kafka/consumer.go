package kafka

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A consumer fetches partitions for all readers of a host with one client. A slow reader
// delays only its own partition. While brokers are unreachable, the client repeats its requests and the
// readers wait.
type consumer struct {
	reading
	client     *kgo.Client
	admin      *kadm.Client // sends requests through client
	adviser    *kadm.Client // for recurring advisory requests, which must not hold up others; see advise
	outage     *outage
	budget     fetchBudget
	sizer      *fetchSizer
	site       site
	ctx        context.Context // ends with the consumer
	cancel     context.CancelFunc
	goroutines sync.WaitGroup
	// endsWithAttempt is false if the consumer ends with its last reader.
	endsWithAttempt bool
	firstEnds       firstEnds

	heldBytes      atomic.Int64  // memory of the records that readers have not removed
	waitingReaders atomic.Int64  // readers without records
	fetchRequests  chan struct{} // has an element if run should check whether to fetch
	pollRequests   chan struct{} // has an element if a reader wants to know its end

	mu             sync.Mutex
	feeds          map[topicPartition]*feed
	ends           offsets            // latest known ends of the partitions
	topics         map[string]bool    // that the client has been given
	round          uint64             // number of polls whose records were distributed
	stopped        bool               // there are no further rounds
	endRound       context.CancelFunc // ends the current poll
	leavingReaders int                // readers that wait for the end of a round
	roundEnded     *sync.Cond         // signals changes of round and stopped
}

// fetchWait is how long a broker waits for new records. A resumed partition is fetched only after
// that.
const fetchWait = 100 * time.Millisecond

// newConsumer returns a consumer without partitions. It ends with ctx or when it is closed.
func newConsumer(ctx context.Context, r reading, s site) (*consumer, error) {
	outage, budget := newOutage(s), fetchBudgetOf(s.Buffers)
	sizer := newFetchSizer(budget)
	fetchBytes, partitionBytes := sizer.limits()
	client, err := r.cluster.connect(
		kgo.WithHooks(outage, sizer),
		kgo.MaxVersions(consumerVersions(r.lacksEpochs)),
		kgo.WithDecompressor(sizer),
		kgo.FetchIsolationLevel(r.isolation()),
		kgo.ConsumeResetOffset(kgo.NoResetOffset()), // without the checkpoint's position the flow stops
		kgo.KeepControlRecords(),                    // because they may be the last records of a topic
		kgo.FetchMaxWait(fetchWait),
		kgo.MaxConcurrentFetches(budget.fetches()),
		kgo.FetchMaxBytes(fetchBytes),
		kgo.FetchMaxPartitionBytes(partitionBytes),
	)
	if err != nil {
		return nil, err
	}
	adviser, err := newAdmin(r.cluster)
	if err != nil {
		client.Close()
		return nil, err
	}

	c := &consumer{
		reading: r, client: client, admin: kadm.NewClient(client), outage: outage, site: s, budget: budget,
		sizer: sizer, feeds: map[topicPartition]*feed{}, ends: offsets{}, topics: map[string]bool{},
		fetchRequests: make(chan struct{}, 1), pollRequests: make(chan struct{}, 1), adviser: adviser,
	}
	c.ctx, c.cancel = context.WithCancel(ctx)
	c.roundEnded = sync.NewCond(&c.mu)
	c.goroutines.Go(c.run)
	c.goroutines.Go(c.watch)
	c.goroutines.Go(c.poll)
	return c, nil
}

// run polls and distributes records until the consumer ends.
func (c *consumer) run() {
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.stopped = true
		c.roundEnded.Broadcast()
	}()
	for c.ctx.Err() == nil {
		if !c.waitForDemand() {
			c.distribute(nil)
			continue
		}
		round, wake := context.WithCancel(c.ctx)
		c.mu.Lock()
		c.endRound = wake
		// A reader that leaves now waits for the end of a round, so this one ends at once.
		if c.leavingReaders > 0 {
			wake()
		}
		c.mu.Unlock()

		fetches := c.client.PollFetches(round)
		wake()
		c.distribute(fetches)
	}
}

// evictAfter is how long a reader may wait while other feeds fill the budget and none of them is read.
const evictAfter = 200 * time.Millisecond

// waitForDemand waits while the feeds fill their budget, or while all readers have records and there
// are enough of them. Meanwhile the client has the next fetch ready. The alternative is to pause
// partitions, which costs time: the client drops the records of a paused partition and fetches them
// again. It returns false if the round must end without a poll.
func (c *consumer) waitForDemand() bool {
	for {
		held, isWanted := c.heldBytes.Load(), c.waitingReaders.Load() > 0
		if held <= c.budget.enough() || isWanted && held <= c.budget.held {
			return true
		}
		c.mu.Lock()
		leaving := c.leavingReaders > 0
		c.mu.Unlock()
		if leaving {
			return false
		}

		var patience <-chan time.Time
		if isWanted {
			patience = time.After(evictAfter)
		}
		select {
		case <-c.fetchRequests:
		case <-patience:
			if c.heldBytes.Load() == held {
				c.evict()
			}
		case <-c.ctx.Done():
			return false
		}
	}
}

// evict drops the records of the largest feeds until half of the budget is free. The flow may not read
// them before it has a record of the reader that waits, for instance to advance its watermark. Only run
// calls evict, between polls, so no records of these partitions are on their way to the feeds.
func (c *consumer) evict() {
	c.mu.Lock()
	defer c.mu.Unlock()

	sizes := map[*feed]int64{}
	for _, f := range c.feeds {
		sizes[f] = f.size()
	}
	again := map[string]map[int32]kgo.EpochOffset{}
	largestFirst := func(a, b *feed) int { return cmp.Compare(sizes[b], sizes[a]) }
	for _, f := range slices.SortedFunc(maps.Keys(sizes), largestFirst) {
		if c.heldBytes.Load() <= c.budget.held/2 {
			break
		}
		if from, ok := f.evict(); ok {
			if c.lacksEpochs {
				from.Epoch = -1
			}
			if again[f.partition.Topic] == nil {
				again[f.partition.Topic] = map[int32]kgo.EpochOffset{}
			}
			again[f.partition.Topic][f.partition.Number] = from
		}
	}
	c.client.SetOffsets(again) // it discards what the client has fetched
}

// release frees memory of a feed. It wakes run if that may now poll.
func (c *consumer) release(bytes int64) {
	held := c.heldBytes.Add(-bytes)
	for _, limit := range [...]int64{c.budget.enough(), c.budget.held} {
		if held <= limit && held+bytes > limit {
			c.requestFetch()
		}
	}
}

// requestFetch makes run check whether to fetch more.
func (c *consumer) requestFetch() { notify(c.fetchRequests) }

// notify puts an element into a channel, unless it has one already.
func notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// distribute gives each feed the records of its partition, and ends the round.
func (c *consumer) distribute(fetches kgo.Fetches) {
	c.mu.Lock()
	defer c.mu.Unlock()

	var polled int64
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		if isTransient(p.Err) || isLoginFailure(p.Err) && c.outage.isAwaited(p.Err) {
			p.Err = nil
		}
		if p.Partition < 0 {
			c.failAll(p.Topic, p.Err)
		} else if f := c.feeds[topicPartition{p.Topic, p.Partition}]; f != nil {
			polled += f.add(p.Records, p.Err)
		}
	})
	if len(fetches) > 0 {
		c.sizer.update(polled, min(len(c.feeds), len(c.client.DiscoveredBrokers())))
		c.client.UpdateFetchMaxBytes(c.sizer.limits())
	}

	c.round++
	c.roundEnded.Broadcast()
}

// isTransient reports whether the client itself tries again after an error.
func isTransient(err error) bool {
	return errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) ||
		errors.Is(err, kgo.ErrClientClosed) || errors.Is(err, errBufferFull) || isPassing(err) && !isCorrupt(err)
}

// isCorrupt reports whether a batch could not be decompressed. The codec's error may be io.EOF, like
// that of a connection. The client has no exported type for it.
func isCorrupt(err error) bool { return strings.Contains(err.Error(), "unable to decompress") }

// failAll passes an error to all readers of a topic, or of all topics if the name is empty.
func (c *consumer) failAll(topic string, err error) {
	for p, f := range c.feeds {
		if err != nil && (topic == "" || topic == p.topic) {
			f.add(nil, err)
		}
	}
}

// open starts fetching a partition.
func (c *consumer) open(p partition, at position) *feed {
	f := &feed{consumer: c, partition: p, nextOffset: at.offset, arrived: make(chan struct{}, 1)}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.feeds[p.key()], c.topics[p.Topic] = f, true
	if c.lacksEpochs {
		at.epoch = -1
	}
	from := kgo.NewOffset().At(at.offset).WithEpoch(at.epoch)
	c.client.AddConsumePartitions(map[string]map[int32]kgo.Offset{p.Topic: {p.Number: from}})
	return f
}

// remove stops fetching a partition. When it returns, all records that were fetched for the feed
// have arrived, so the partition can be opened at another position.
func (c *consumer) remove(f *feed) {
	if c.ctx.Err() == nil {
		c.client.RemoveConsumePartitions(f.topicPartitions())
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	delete(c.feeds, f.partition.key())
	delete(c.ends, f.partition.key())
	c.leavingReaders++
	c.requestFetch()
	if c.endRound != nil {
		c.endRound()
	}

	for last := c.round; c.round == last && !c.stopped; {
		c.roundEnded.Wait()
	}
	c.leavingReaders--
	f.removeAll()
	c.client.ResumeFetchPartitions(f.topicPartitions()) // for the next reader of the partition
}

// isIdle reports whether the consumer has no readers.
func (c *consumer) isIdle() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.feeds) == 0
}

func (c *consumer) close() {
	c.cancel()
	c.goroutines.Wait()
	c.detachTopics()
	c.client.Close()
	c.adviser.Close()
	c.outage.close()
}

// detachTimeout is how long detachTopics waits for a client that searches for its brokers.
const detachTimeout = time.Second

// detachTopics removes the topics from the client. Otherwise the client has a data race if it is
// closed while it starts to fetch.
func (c *consumer) detachTopics() {
	c.mu.Lock()
	topics := slices.Collect(maps.Keys(c.topics))
	c.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), detachTimeout)
	go func() { // ends at the latest when the client is closed
		defer cancel()
		c.client.PurgeTopicsFromConsuming(topics...)
	}()
	<-ctx.Done()
}
