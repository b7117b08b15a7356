package task

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// Encoded state passes from a task to its persister in blocks, through a blockQueue. The persister returns
// their memory to the task's buffers.

// queueBlocks is the number of blocks that may wait for the disk before the task stops encoding. Before a
// captured entry changes, the task must encode its block at once. Those blocks may exceed queueBlocks, up to
// the size of the captured state or of the memory goal.
const queueBlocks = 16

// A queuedBlock is a block of the state of one step.
type queuedBlock struct {
	step  string
	block state.Block
}

// A blockQueue passes blocks from a task to its persister.
type blockQueue struct {
	mu         sync.Mutex
	blocks     []queuedBlock
	bytes      int  // memory of the blocks
	isClosed   bool // no more blocks will come
	isAborted  bool // the persister has ended
	hasStopped bool // the task has stopped encoding until the persister requests more
	added      chan struct{}
	removed    chan struct{}
	isAwaited  atomic.Bool // records have waited for the memory of the blocks
}

func newBlockQueue() *blockQueue {
	return &blockQueue{added: make(chan struct{}, 1), removed: make(chan struct{}, 1)}
}

// add adds a block. After an abort it does nothing.
func (q *blockQueue) add(b queuedBlock) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.isAborted {
		return
	}
	q.blocks = append(q.blocks, b)
	q.bytes += cap(b.block.Data)
	env.Notify(q.added)
}

// exceeds reports whether the blocks take more than the given bytes.
func (q *blockQueue) exceeds(bytes int) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.bytes > bytes && !q.isAborted
}

// isFilled reports whether the queue has at least the given number of blocks or their usual bytes. An entry
// may be many times larger than a usual block. The caller holds mu.
func (q *blockQueue) isFilled(blocks int) bool {
	return len(q.blocks) >= blocks || q.bytes >= blocks*state.BlockBytes
}

// close ends the queue after its last block.
func (q *blockQueue) close() { q.end(&q.isClosed) }

// abort ends the queue at once.
func (q *blockQueue) abort() { q.end(&q.isAborted) }

func (q *blockQueue) end(flag *bool) {
	q.mu.Lock()
	*flag = true
	q.mu.Unlock()
	env.Notify(q.added)
	env.Notify(q.removed)
}

// hasSpace reports whether the task should encode more blocks.
func (q *blockQueue) hasSpace() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return !q.isFilled(queueBlocks)
}

// awaitSpace waits until the task should encode more blocks, but at most for some time or until stop is closed.
func (q *blockQueue) awaitSpace(most time.Duration, stop <-chan struct{}) {
	if q.hasSpace() {
		return
	}
	timer := time.NewTimer(most)
	defer timer.Stop()
	for !q.hasSpace() {
		select {
		case <-q.removed:
		case <-timer.C:
			return
		case <-stop:
			return
		}
	}
}

// continueEncoding reports whether the task should request the next slice from itself. If not, the persister
// requests it after a later remove. This must hold even if the task encodes slices in the meantime. Otherwise
// the encoding would stop for good when there are no more records.
func (q *blockQueue) continueEncoding() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.hasStopped = q.isFilled(queueBlocks)
	return !q.hasStopped
}

// remove waits for the next block. It returns ok == false after the last one. If resume is true, the
// persister must request the next slice from the task.
func (q *blockQueue) remove() (b queuedBlock, resume, ok bool, err error) {
	for {
		q.mu.Lock()
		switch {
		case q.isAborted:
			q.mu.Unlock()
			return b, false, false, errAborted
		case len(q.blocks) > 0:
			b, q.blocks = q.blocks[0], q.blocks[1:]
			q.bytes -= cap(b.block.Data)
			resume = q.hasStopped && !q.isFilled(queueBlocks/2)
			if resume {
				q.hasStopped = false
			}
			q.mu.Unlock()
			env.Notify(q.removed)
			return b, resume, true, nil
		case q.isClosed:
			q.mu.Unlock()
			return b, false, false, nil
		}
		q.mu.Unlock()
		<-q.added
	}
}

// blockSink returns the [state.Sink] for the captured state of a step.
func (c *checkpoints) blockSink(step string) state.Sink {
	sink := blockSink{step, c}
	if c.task.env.Memory.IsLimited() {
		return limitedBlockSink{sink}
	}
	return sink
}

// A blockSink adds the blocks of one step to the queue of the part.
type blockSink struct {
	step        string
	checkpoints *checkpoints
}

// Buffer returns memory for a block.
func (s blockSink) Buffer(bytes int) []byte { return s.checkpoints.buffers.get(bytes) }

// Block adds a block to the queue.
func (s blockSink) Block(b state.Block) { s.checkpoints.part.queue.add(queuedBlock{s.step, b}) }

// A limitedBlockSink also keeps the blocks within the memory goal of the job. It is a [state.Limiter].
type limitedBlockSink struct{ blockSink }

// Buffer returns memory for a block. It allocates new memory if the available buffers are much too large.
func (s limitedBlockSink) Buffer(bytes int) []byte {
	if bytes < bufferBytes[bufferKind(bytes)]/2 {
		return make([]byte, 0, bytes+bytes/8+64)
	}
	return s.blockSink.Buffer(bytes)
}

// Limit returns the bytes that unfinished blocks may take. The state asks for it while it fills blocks, and hands
// over the oldest ones before they are full if they take more.
func (s limitedBlockSink) Limit() int { return s.checkpoints.blockLimit() }

// Block adds a block to the queue. If the task had to encode it because an entry is about to change, the task
// waits until the blocks in the queue are within their limit. Blocks of regular slices do not wait here: the task
// encodes a slice only if continueEncoding or hasSpace allows it.
func (s limitedBlockSink) Block(b state.Block) {
	s.blockSink.Block(b)
	c := s.checkpoints
	q, t := c.part.queue, c.task
	if c.isEncoding || !q.exceeds(c.blockLimit()) {
		return
	}
	began := t.env.Clock.Mono()
	q.isAwaited.Store(true)
	for q.exceeds(c.blockLimit()) {
		select {
		case <-q.removed:
		case <-t.stop:
			q.abort()
		}
	}
	t.Meter.Encode.Add(t.env.Clock.Mono() - began)
}

// blockLimit returns the bytes that the blocks in the queue may take.
func (c *checkpoints) blockLimit() int {
	return c.task.env.Memory.BlockLimit(c.task.allTasks(), maxBufferBytes(fullBuffer))
}

// The kinds of buffers: for a block that stays small, for a full block with its last entry, and for one of a large key
// group. Buffers of sizes between them would grow step by step and leave twice their bytes as garbage.
const (
	smallBuffer = iota
	fullBuffer
	largeBuffer
	bufferKinds
)

var bufferBytes = [bufferKinds]int{
	smallBuffer: 4 << 10, fullBuffer: state.BlockBytes + state.BlockBytes/8,
	largeBuffer: state.LargeBlockBytes + state.LargeBlockBytes/8,
}

// bufferKind returns the kind of the buffer for about the given bytes.
func bufferKind(bytes int) int {
	switch {
	case bytes <= bufferBytes[smallBuffer]:
		return smallBuffer
	case bytes <= bufferBytes[largeBuffer]/2:
		return fullBuffer
	}
	return largeBuffer
}

// keptBuffers is the number of buffers of each kind that a task always keeps. A checkpoint uses this number
// at once, without the blocks that must be encoded early.
var keptBuffers = [bufferKinds]int{smallBuffer: 8 * queueBlocks, fullBuffer: 2 * queueBlocks, largeBuffer: 2}

// maxExtraBuffers limits the additional full buffers that a task keeps for blocks that must be encoded early.
// If records change much of the captured state soon, a block of each key group is begun at once.
const maxExtraBuffers = 6 * queueBlocks

// buffers are the unused buffers of a task. The task keeps them between checkpoints, because the first use of
// new memory costs far more than encoding into it.
type buffers struct {
	mu    sync.Mutex
	free  [bufferKinds][][]byte
	extra int // full buffers to keep in addition to keptBuffers
}

// resize sets the number of extra buffers for a checkpoint with the given bytes. Their memory is within these
// bytes, and not part of BufferBound.
func (b *buffers) resize(captured int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.extra = int(min(captured/int64(bufferBytes[fullBuffer]), maxExtraBuffers))
	if n := b.limit(fullBuffer); len(b.free[fullBuffer]) > n {
		clear(b.free[fullBuffer][n:])
		b.free[fullBuffer] = b.free[fullBuffer][:n]
	}
}

// limit returns the number of buffers of a kind to keep. The caller holds mu.
func (b *buffers) limit(kind int) int {
	if kind == fullBuffer {
		return keptBuffers[fullBuffer] + b.extra
	}
	return keptBuffers[kind]
}

// get returns an empty buffer for about the given bytes.
func (b *buffers) get(bytes int) []byte {
	kind := bufferKind(bytes)
	b.mu.Lock()
	defer b.mu.Unlock()
	free := b.free[kind]
	if n := len(free); n > 0 && cap(free[n-1]) >= bytes {
		b.free[kind] = free[:n-1]
		return free[n-1]
	}
	return make([]byte, 0, max(bytes, bufferBytes[kind]))
}

// put keeps the memory of a stored block, unless it fits no kind or there are enough buffers of its kind.
func (b *buffers) put(buf []byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for kind, bytes := range bufferBytes {
		if cap(buf) >= bytes && cap(buf) <= 2*bytes && len(b.free[kind]) < b.limit(kind) {
			b.free[kind] = append(b.free[kind], buf[:0])
		}
	}
}

// BufferBound returns the maximum bytes of the buffers that a task always keeps. Large ones are left out: a task has
// them only with a state that is many times their size.
func BufferBound() int64 { return maxBufferBytes(smallBuffer) + maxBufferBytes(fullBuffer) }

// maxBufferBytes returns the maximum bytes of the buffers of one kind that a task always keeps.
func maxBufferBytes(kind int) int64 { return int64(bufferBytes[kind]) * int64(keptBuffers[kind]) }
