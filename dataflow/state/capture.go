package state

import (
	"errors"

	"github.com/flyball-stream/flyball/dataflow/failpoint"
	"github.com/flyball-stream/flyball/dataflow/invariants"
)

// How a capture works
//
// A checkpoint needs each entry as it was at the barrier, but the task cannot pause while millions of entries are
// encoded. So Capture only decides what belongs to the checkpoint, and Encode writes it in slices between batches,
// while the step goes on changing the same entries.
//
// Time is counted in epochs. Capture ends the current epoch, and gives each key group a plan: to write the entries
// whose last change is in an epoch of (since, upto], where upto is the epoch that has just ended. An entry is pending
// if its epoch is in that range and this capture has not encoded it yet; see group.isPending.
//
// Invariant: a pending entry has the value that it had when Capture was called, and is where the walk of Encode will
// still come to it. Whatever could break this encodes the entry first. The encoding is the copy of copy-on-write:
// it goes straight into the checkpoint's block, and the walk skips the entry later. Thus each entry of the plan is
// written exactly once, in no particular order.
//
// One goroutine uses a backend, so the races are with what the step does between two calls of Encode:
//
//   - It changes an entry. markChanged encodes it, and then gives it the current epoch, which no plan in progress
//     includes. A new entry has that epoch from the start. This is why a pointer from Update or Locate is not valid
//     beyond the next Capture: a write through it would bypass markChanged.
//   - It reads a value that shares memory with its copies, such as a slice. The step may change the elements through
//     its copy and call Update only afterwards, when it is too late. So prepareRead encodes such entries.
//   - It deletes an entry. prepareDelete encodes it, and notes the deletion in the current epoch for the next capture.
//     A run begins with its deletions, because its keys may have been deleted and put again; see openRun.
//   - It makes the group evict, which rebuilds it. Entries may then move behind the cursor of the walk. So
//     rebuild starts the walk again, and the marks of encoded entries keep them from being written twice.
//
// Young entries. Capture only notes where the [Log] of a table ends. The entries up to there become pending when they
// move into the table, which they do before the step reads them and before the walk begins.
//
// Eviction. The pages of an extent never change, so a capture cannot mark an evicted entry as encoded; it marks whole
// extents. That suffices because entries are encoded whenever they cross between memory and the disk: a pending entry
// before it is evicted (encodeVictim), an entry of a pending extent before it is read back or deleted (copyCold), and
// a pending extent before its live entries are moved to another one (readLive). The capture ignores extents that are
// written after it has begun.
//
// Abort. The blocks of a failed checkpoint are lost, but the changes in them are no longer on the dirty list,
// and the next delta would lack them. So abort gives the entries and deletions of the capture the current epoch.
// Marks need no undoing, because they name their capture. Epochs on the disk cannot be rewritten: a group that has
// evicted entries is behind instead, and its next plan reaches back to the last completed capture. Only complete
// changes a group's list of runs, so a plan never builds on the run of a failed checkpoint.
//
// Moves. A key group leaves at a barrier, and the checkpoint of that barrier has it in its old backend. Once detached,
// it belongs to another goroutine, which knows nothing of this capture. So Detach refuses a group until EncodeGroups
// has written its pending entries; PrepareDetach keeps that short by planning a plain delta. Epochs are local to a
// backend, and the checkpoint may yet fail. So Attach resets the epochs and forgets the runs, and the receiver writes
// the group whole in each capture until one completes.
//
// Why this way. Copying the tables at the barrier would pause the task for a time that grows with the state, and double
// its memory. Encoding in a second goroutine would need a deep copy of each entry that changes meanwhile, because
// values may hold maps and slices, and synchronization on the path of each record. Here each entry is encoded once, as
// it must be anyway, and a record whose entry has already changed in this epoch costs one comparison. The price is
// that the task itself encodes, and that records directly after a barrier are slower. Also, copy-on-write may open a
// block in every key group at once, which is why a Limiter bounds their memory.

// BlockBytes is the size at which a block is full and goes to the sink. A full block is larger by at most its last
// entry. The last block of a table and key group may be smaller.
const BlockBytes = 64 << 10

// LargeBlockBytes takes the place of [BlockBytes] for a key group of more than 16 MiB, because the store needs memory
// for each block.
const LargeBlockBytes = 1 << 20

// A Block is a part of a run: encoded entries of one state and key group.
type Block struct {
	State string
	Group int
	// Replaces is how many of the group's latest runs the run of this capture replaces: 0 for a plain delta, [All]
	// for a base.
	Replaces int
	Entries  int
	Data     []byte
}

// All marks a base as [Block.Replaces]: a restore needs no earlier run.
const All = -1

// A Sink takes the blocks of a capture. The backend's task calls it and waits for it. It must not call the backend.
type Sink interface {
	// Buffer returns an empty buffer for the next block. The backend returns it, filled, as the block's data. Size is
	// an estimate of the bytes in the block, and never much more than a full block and one entry.
	Buffer(size int) []byte
	// Block takes ownership of b.Data.
	Block(b Block)
}

// A Limiter is a [Sink] that limits the memory of blocks that are not full. There may be one for each table and key
// group at the same time, because entries are encoded before they change.
type Limiter interface {
	Sink
	// Limit returns how many bytes all open blocks together may take. Above it the backend hands over the oldest blocks
	// before they are full. The limit may change at any time.
	Limit() int
}

// openBlocks tracks the blocks that have been begun and not yet handed over, if the sink is a [Limiter].
type openBlocks struct {
	limiter   Limiter     // nil if there is no limit
	openQueue []openBlock // oldest first; may also list groups that have no open block
	openBytes int         // memory of the open blocks
}

// openBlock identifies a block by its group.
type openBlock struct {
	table *Table
	group *group
}

// growOpenBlock records that block b takes more memory. If all open blocks together then exceed the limit, it hands
// over the oldest ones, but not b, because the caller may still append to it.
func (o *openBlocks) growOpenBlock(b openBlock, more int) {
	o.openBytes += more
	for n := len(o.openQueue); n > 0 && o.openBytes > o.limiter.Limit(); n-- {
		first := o.openQueue[0]
		o.openQueue = o.openQueue[1:]
		if first == b {
			o.openQueue = append(o.openQueue, b)
		} else {
			first.table.flush(first.group)
		}
	}
}

var copyOnWritePoint = failpoint.New("state.copy-on-write") // counts captures, not entries

var errBusy = errors.New("capture state: the last capture has not ended")

// BeforeCapture makes each capture and each commit begin with a call of store. A step can then keep short-lived
// entries outside its tables, and store only those that a barrier finds. The task waits for store, so the step must
// limit their number.
func (b *Backend) BeforeCapture(store func()) { b.storers = append(b.storers, store) }

// Capture freezes the tables as they are. [Backend.Encode] then writes the changes since the last completed capture to
// sink, or all entries if full is true, so that a restore needs no earlier capture. The time of Capture depends on the
// number of tables and key groups, but not on their entries.
func (b *Backend) Capture(sink Sink, full bool) (err error) {
	defer CatchRead(&err)
	if b.sink != nil {
		return errBusy
	}
	for _, store := range b.storers {
		store()
	}
	if int(b.epoch) >= lastEpoch.Get() {
		b.renumber()
	}
	b.sink, b.openBlocks, b.copiedBefore = sink, openBlocks{}, b.copies.count
	b.limiter, _ = sink.(Limiter)
	b.captures++
	for _, t := range b.tables {
		if invariants.Enabled {
			t.watchCaptured()
		}
		t.capture(full)
	}
	b.captured = b.epoch
	b.epoch++
	return nil
}

// Encode writes up to about budget frozen entries to the sink and reports whether it has written all. The task calls it
// between batches of records until done is true, so that a large checkpoint never delays records for long.
func (b *Backend) Encode(budget int) (done bool, err error) {
	defer CatchRead(&err)
	if b.err != nil || b.sink == nil {
		return true, b.err
	}
	for _, t := range b.tables {
		spent, done, err := t.encode(budget)
		if err != nil || !done {
			return false, err
		}
		budget = max(budget-spent, 1)
	}
	return true, b.err
}

// Complete ends a capture whose checkpoint is durable.
func (b *Backend) Complete() { b.endCapture((*Table).complete, false) }

// Abort ends a capture whose checkpoint has failed. The changes that it would have saved count as new changes.
func (b *Backend) Abort() { b.endCapture((*Table).abort, true) }

func (b *Backend) endCapture(end func(*Table), isAborted bool) {
	if b.sink == nil {
		return
	}
	for _, t := range b.tables {
		if invariants.Enabled {
			t.checkAll()
		}
		end(t)
	}
	if b.copies.count > b.copiedBefore {
		copyOnWritePoint.Hit()
	}
	b.sink, b.openBlocks, b.isAborted = nil, openBlocks{}, isAborted
}
