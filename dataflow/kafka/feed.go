package kafka

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A feed has the fetched records of a partition that its reader has not removed yet.
type feed struct {
	consumer  *consumer
	partition partition
	arrived   chan struct{} // has an element if there may be new records or an error
	firstEnd  int64         // at which wait returns errCaughtUp, or 0; only the reader uses it

	mu         sync.Mutex
	records    []*kgo.Record
	nextOffset int64 // offset of the reader's next record
	gapEnd     int64 // the offsets from nextOffset up to this one have no records for the reader
	end        knownEnd
	peeked     int // number of records that the reader is decoding
	bytes      int64
	paused     bool
	pausedAt   int64 // number of bytes at which the partition was paused
	isEvicted  bool  // the partition is paused until the reader waits
	isWaiting  bool  // the reader waits for records
	err        error
}

// minFeedBytes is the memory that a feed may always have before its partition is paused.
const minFeedBytes = 64 << 10

// add appends fetched records and returns their memory. It pauses the partition if it holds as much
// memory as remains for the others.
func (f *feed) add(records []*kgo.Record, err error) (bytes int64) {
	f.mu.Lock()
	defer f.mu.Unlock()

	if f.err != nil {
		return 0 // the client may have gone on at another offset
	}
	if len(f.records) == 0 {
		f.records = records
	} else {
		f.records = append(f.records, records...)
	}

	bytes = sizeOf(records)
	f.bytes, f.err = f.bytes+bytes, err
	held := f.consumer.heldBytes.Add(bytes)
	f.signal()

	if limit := max(minFeedBytes, f.consumer.budget.held-held); f.bytes >= limit && !f.paused {
		f.pause(limit)
	}
	return bytes
}

// signal wakes the reader.
func (f *feed) signal() { notify(f.arrived) }

// pause stops fetching the partition. The caller holds the lock, so that a later resumption does not
// overtake the pause.
func (f *feed) pause(at int64) {
	f.paused, f.pausedAt = true, at
	f.consumer.client.PauseFetchPartitions(f.topicPartitions())
}

// resume ends a pause. The caller holds the lock.
func (f *feed) resume() {
	f.paused, f.isEvicted = false, false
	f.consumer.client.ResumeFetchPartitions(f.topicPartitions())
}

// evict drops the records that the reader has not seen, and pauses the partition. It returns the
// position from which the client must fetch them again.
func (f *feed) evict() (from kgo.EpochOffset, ok bool) {
	f.mu.Lock()
	defer f.mu.Unlock()

	dropped := f.records[f.peeked:]
	if len(dropped) == 0 || f.err != nil || f.isWaiting {
		return from, false
	}
	bytes := sizeOf(dropped)
	f.records = slices.Clone(f.records[:f.peeked])
	f.bytes -= bytes
	f.consumer.heldBytes.Add(-bytes)
	f.isEvicted = true
	f.pause(0)
	return kgo.EpochOffset{Epoch: dropped[0].LeaderEpoch, Offset: dropped[0].Offset}, true
}

// topicPartitions returns the partition in the form of the client.
func (f *feed) topicPartitions() map[string][]int32 {
	return map[string][]int32{f.partition.Topic: {f.partition.Number}}
}

// Sizes of the client's structs, with the framing of their data in a batch.
const (
	recordBytes = 200
	headerBytes = 48
)

// sizeOf returns approximately how much memory records take.
func sizeOf(records []*kgo.Record) (bytes int64) {
	for _, r := range records {
		n := recordBytes + len(r.Key) + len(r.Value)
		for _, h := range r.Headers {
			n += headerBytes + 2*len(h.Key) + len(h.Value) // the name is copied
		}
		bytes += int64(n)
	}
	return bytes
}

// size returns the memory of the records.
func (f *feed) size() int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.bytes
}

// peek returns up to n records, but at least one if there is any. The reader must then call
// removeRead.
func (f *feed) peek(n int) []*kgo.Record {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.peeked = min(max(1, n), len(f.records))
	return f.records[:f.peeked]
}

// errAtEnd says that there are no more records before the end of a bounded source.
var errAtEnd = errors.New("the partition has no more records")

// wait waits for the first record.
func (f *feed) wait(ctx context.Context) error {
	f.setWaiting(true)
	defer f.setWaiting(false)

	f.consumer.requestFetch()
	for {
		f.mu.Lock()
		some, atEnd, err := len(f.records) > 0, f.partition.endsBy(f.gapEnd), f.err
		hasCaughtUp := f.firstEnd > 0 && f.gapEnd >= f.firstEnd
		hasReachedEnd := f.hasReachedEnd()
		f.mu.Unlock()
		switch {
		case some:
			return nil
		case atEnd:
			return errAtEnd
		case hasCaughtUp:
			return errCaughtUp
		case err != nil:
			return f.explain(ctx, err)
		case hasReachedEnd:
			return errReachedEnd
		}

		select {
		case <-f.arrived:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// setWaiting notes whether the reader waits. If it does, an evicted partition is fetched again.
func (f *feed) setWaiting(is bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.isWaiting = is
	if !is {
		f.consumer.waitingReaders.Add(-1)
		return
	}
	f.consumer.waitingReaders.Add(1)
	if f.isEvicted {
		f.resume()
	}
}

// isStarved reports whether the reader waits and has no records.
func (f *feed) isStarved() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.isWaiting && len(f.records) == 0
}

// removeRead removes the first n records after they were read. It resumes a paused partition when
// half of its memory is free.
func (f *feed) removeRead(n int) {
	f.mu.Lock()
	defer f.mu.Unlock()

	if n > 0 {
		f.nextOffset = f.records[n-1].Offset + 1
	}
	f.removeFirst(n)
	if f.paused && !f.isEvicted && f.bytes <= f.pausedAt/2 {
		f.resume()
	}
}

// removeFirst frees the memory of the first n records.
func (f *feed) removeFirst(n int) {
	bytes := sizeOf(f.records[:n])
	clear(f.records[:n])
	f.records, f.peeked = f.records[n:], 0
	if len(f.records) == 0 {
		f.records = nil // the array of a whole fetch
	}
	f.bytes -= bytes
	f.consumer.release(bytes)
}

// removeAll removes the records that a reader has not read.
func (f *feed) removeAll() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.removeFirst(len(f.records))
}

// position returns the offset of the reader's next record.
func (f *feed) position() int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.nextOffset
}

// markGap notes that the reader has no more records to read before an offset.
func (f *feed) markGap(end int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.gapEnd = max(f.gapEnd, end)
	f.signal()
}

// reached returns the offset before which the reader has read all records.
func (f *feed) reached() int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return max(f.nextOffset, f.gapEnd)
}
