package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A side is one engine in a round, with the producer of its input and the consumers of its output.
type side struct {
	engine
	place
	result
	fail     func(error) // ends the round
	process  *process
	cleanups []func()

	producer, bulk     *kgo.Client // bulk has transactions
	written, committed *tally
	begin              int64 // event time of the first sale
	sent, windows      int64 // sales, and the windows that they have closed
}

// A result has the measurements of a side. Times are in seconds.
type result struct {
	cpu, throughput         float64 // for a record; records a second
	rate                    float64 // at which latency was measured
	untilWrite, untilCommit []float64
	recovery                float64
}

// create creates the directory, the topics and the producer. The caller closes the side, also after an error.
func (s *side) create(ctx context.Context) (err error) {
	if s.dir, err = os.MkdirTemp("", "flyball-sales-"); err != nil {
		return err
	}
	s.in, s.out = filepath.Base(s.dir)+"-in", filepath.Base(s.dir)+"-out"
	s.begin = time.Now().Add(-time.Hour).Unix() * 1000 // brokers refuse totals from the future

	if s.producer, err = s.connect(kgo.ProducerLinger(0)); err != nil {
		return err
	}
	admin := kadm.NewClient(s.producer)
	created, err := admin.CreateTopics(ctx, partitions, 1, nil, s.in, s.out)
	if err = errors.Join(err, created.Error()); err != nil {
		return err
	}
	changelog := s.out + "-sums-changelog" // of Kafka Streams
	s.cleanups = append(s.cleanups, func() { _, _ = admin.DeleteTopics(context.Background(), s.in, s.out, changelog) })
	return nil
}

// open creates the side for the section windows, and starts the engine.
func (s *side) open(ctx context.Context) (err error) {
	if err := s.create(ctx); err != nil {
		return err
	}
	if s.bulk, err = s.connect(kgo.TransactionalID(s.in), kgo.TransactionTimeout(5*time.Minute)); err != nil {
		return err
	}
	s.written, s.committed = newTally(s.begin, true), newTally(s.begin, false)
	err = errors.Join(s.consume(ctx, kgo.ReadUncommitted(), s.written.add),
		s.consume(ctx, kgo.ReadCommitted(), s.committed.add))
	if err == nil {
		err = s.send(ctx, s.producer, closing, 0) // the broker serves the topics when this returns
	}
	if err == nil {
		s.process, err = s.start(s.place, s.fail)
	}
	return err
}

func (s *side) close() {
	if s.process != nil {
		s.process.kill()
	}
	for _, cleanup := range slices.Backward(s.cleanups) {
		cleanup()
	}
	_ = os.RemoveAll(s.dir)
}

func (s *side) connect(opts ...kgo.Opt) (*kgo.Client, error) {
	c, err := kgo.NewClient(append(opts, kgo.SeedBrokers(strings.Split(s.brokers, ",")...),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(100*time.Millisecond))...)
	if err == nil {
		s.cleanups = append(s.cleanups, c.Close)
	}
	return c, err
}

// consume passes the output to add until the side is closed.
func (s *side) consume(ctx context.Context, level kgo.IsolationLevel, add func([]byte, time.Time) error) error {
	c, err := s.connect(kgo.ConsumeTopics(s.out), kgo.FetchIsolationLevel(level))
	if err != nil {
		return err
	}
	go func() {
		var err error
		for err == nil {
			fetches := c.PollFetches(ctx)
			now, records := time.Now(), fetches.RecordIter()
			for err = fetches.Err(); err == nil && !records.Done(); {
				err = add(records.Next().Value, now)
			}
		}
		s.fail(err)
	}()
	return nil
}

// send produces the next n sales, at a rate unless that is 0.
func (s *side) send(ctx context.Context, c *kgo.Client, n int64, rate float64) error {
	began := time.Now()
	done := s.acknowledged
	for i := int64(0); i < n && ctx.Err() == nil; i++ {
		if rate > 0 && i%burst == 0 {
			time.Sleep(time.Until(began.Add(timeFor(i+burst, rate))))
		}
		r := &kgo.Record{Topic: s.in, Partition: int32(s.sent % partitions), Value: encodeSale(s.sent, s.begin)}
		c.Produce(ctx, r, done)
		s.sent++
	}
	return errors.Join(c.Flush(ctx), context.Cause(ctx))
}

// acknowledged ends the round if the broker has refused a sale.
func (s *side) acknowledged(_ *kgo.Record, err error) {
	if err != nil {
		s.fail(err)
	}
}

// burst is the number of paced sales that are due at once. The last burst of a window has those that close it.
const burst = 1000

func timeFor(sales int64, rate float64) time.Duration {
	return time.Duration(float64(sales) / rate * float64(time.Second))
}

// await waits for the totals of the next n windows. It returns their latencies from the time at which each was due.
func (s *side) await(ctx context.Context, n int64, due func(int64) time.Time) (written, committed []float64, _ error) {
	for i := range n {
		w, err := s.written.await(ctx, s.windows, due(i))
		if err != nil {
			return nil, nil, err
		}
		c, err := s.committed.await(ctx, s.windows, due(i))
		if err != nil {
			return nil, nil, err
		}
		written, committed = append(written, w...), append(committed, c...)
		s.windows++
	}
	return written, committed, nil
}

// measureBacklog shows the engine some windows at once.
func (s *side) measureBacklog(ctx context.Context, windows int64) error {
	if err := s.bulk.BeginTransaction(); err != nil {
		return err
	}
	if err := s.send(ctx, s.bulk, windows*perWindow, 0); err != nil {
		return err
	}
	before, err := s.process.cpuTime()
	if err = errors.Join(err, s.bulk.EndTransaction(ctx, kgo.TryCommit)); err != nil {
		return err
	}
	began := time.Now()
	written, _, err := s.await(ctx, windows, func(int64) time.Time { return began })
	if err != nil {
		return err
	}
	after, err := s.process.cpuTime()
	sales := float64(windows * perWindow)
	s.cpu, s.throughput = (after-before)/sales, sales/slices.Max(written)
	return err
}

// measureLatency sends some windows at a rate. A producer that falls behind adds to the latency.
func (s *side) measureLatency(ctx context.Context, windows int64, rate float64) (err error) {
	began := time.Now()
	if err := s.send(ctx, s.producer, windows*perWindow, rate); err != nil {
		return err
	}
	s.rate = rate
	s.untilWrite, s.untilCommit, err = s.await(ctx, windows, func(i int64) time.Time {
		return began.Add(timeFor((i+1)*perWindow, rate))
	})
	return err
}

// measureRecovery kills the engine in the middle of a window.
func (s *side) measureRecovery(ctx context.Context) (err error) {
	if err := s.send(ctx, s.producer, perWindow-burst, perWindow/2); err != nil { // so that a checkpoint has a part
		return err
	}
	killed := time.Now()
	s.process.kill()
	if s.process, err = s.start(s.place, s.fail); err != nil {
		return err
	}
	if err := s.send(ctx, s.producer, burst, 0); err != nil {
		return err
	}
	_, committed, err := s.await(ctx, 1, func(int64) time.Time { return killed })
	if err == nil {
		s.recovery = slices.Min(committed)
	}
	return err
}
