package replica

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"net"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/cluster/timeouts"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// ErrClosed reports that a sender has been closed.
var ErrClosed = errors.New("the sender is closed")

// Config configures a Sender.
type Config struct {
	Job   string
	Store string // identity of the state directory
	Epoch uint64 // epoch of the directory's owner; the receiver refuses lower ones
	// Open opens a connection to the receiver. The sender closes it.
	Open func(context.Context) (net.Conn, error)
	// Timeout limits the time that the sender waits for a receiver without progress. It counts only while this
	// process runs. The default is the patience of [timeouts.Default].
	Timeout time.Duration
}

// frames are the buffers of senders. A sender has one only while it sends, because most belong to idle jobs.
var frames = sync.Pool{New: func() any { return new([headerBytes + maxBlock]byte) }}

// blockBytes is the size of the frames in which a body is sent. It is at most maxBlock.
var blockBytes = failpoint.NewThreshold[int64]("replica.block-bytes", maxBlock)

// smallBlock is the number of bytes up to which a frame is not worth one of them.
const smallBlock = 32 << 10

// A Sender sends the changes of a state directory to a receiver. It implements [snapshot.Replica]. After its first
// error it fails every call.
type Sender struct {
	config  Config
	ctx     context.Context // ends with the error of the sender
	fail    context.CancelCauseFunc
	running sync.WaitGroup
	queued  chan struct{} // has an element if the queue may have items

	mu      sync.Mutex
	queue   []item
	sending int64 // length of the item that has left the queue last, until it is sent

	// These fields are used only by the goroutine that sends.
	conn    net.Conn
	answers *json.Decoder // reads from conn
	chain   uint32        // of the last header
	buf     []byte        // one frame: a header and its bytes
}

// An item is a change or a call of Sync.
type item struct {
	volume.Change
	synced chan struct{} // of a Sync: closed when everything before is durable
}

// NewSender returns a sender and starts to connect to its receiver. The caller closes the sender.
func NewSender(c Config) *Sender {
	c.Timeout = cmp.Or(c.Timeout, timeouts.Default().Patience)
	s := &Sender{config: c, queued: make(chan struct{}, 1)}
	s.ctx, s.fail = context.WithCancelCause(context.Background())
	s.running.Go(func() {
		s.fail(s.run())
		s.clearQueue()
	})
	return s
}

// Close ends the connection. The replica may lack changes that have not been synced.
func (s *Sender) Close() error {
	s.fail(ErrClosed)
	s.running.Wait()
	return nil
}

// Apply implements [snapshot.Replica].
func (s *Sender) Apply(c volume.Change) { s.enqueue(item{Change: c}) }

// Sync implements [snapshot.Replica].
func (s *Sender) Sync() error {
	synced := make(chan struct{})
	s.enqueue(item{synced: synced})
	select {
	case <-synced:
		return nil
	case <-s.ctx.Done():
		return context.Cause(s.ctx)
	}
}

// Wait returns when the sender has failed, with its error, or when ctx ends.
func (s *Sender) Wait(ctx context.Context) error {
	select {
	case <-s.ctx.Done():
		return context.Cause(s.ctx)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Unsent returns the most bytes that are left to send. A file counts in full until all of it is sent, even if the
// receiver turns out to have it.
func (s *Sender) Unsent() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	sum := s.sending
	for _, i := range s.queue {
		sum += i.Length
	}
	return sum
}

func (s *Sender) enqueue(i item) {
	s.mu.Lock()
	s.queue = append(s.queue, i)
	s.mu.Unlock()
	env.Notify(s.queued)
	if s.ctx.Err() != nil { // run may have cleared the queue before this item came
		s.clearQueue()
	}
}

// dequeue returns the next item, if there is one.
func (s *Sender) dequeue() (i item, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.queue) == 0 {
		s.sending = 0
		return item{}, false
	}
	i = s.queue[0]
	s.sending = i.Length
	s.queue[0] = item{} // releases the body for garbage collection
	s.queue = s.queue[1:]
	return i, true
}

// clearQueue closes the bodies of all queued changes.
func (s *Sender) clearQueue() {
	for i, ok := s.dequeue(); ok; i, ok = s.dequeue() {
		if i.Body != nil {
			_ = i.Body.Close()
		}
	}
}

// run connects and sends queued items until an error occurs or the sender is closed.
func (s *Sender) run() error {
	if err := s.connect(); err != nil {
		return fmt.Errorf("connect to the node that keeps the replica: %w", err)
	}
	defer s.conn.Close()
	// When the sender is closed, this ends a write or read that is waiting for the receiver.
	stopWatching := context.AfterFunc(s.ctx, func() { _ = s.conn.Close() })
	defer stopWatching()

	for s.ctx.Err() == nil {
		select {
		case <-s.queued:
		case <-s.ctx.Done():
			continue
		}
		for i, ok := s.dequeue(); ok; i, ok = s.dequeue() {
			if err := s.send(i); err != nil {
				return fmt.Errorf("send to the node that keeps the replica: %w", err)
			}
		}
	}
	return context.Cause(s.ctx)
}

// borrowBuffer gives the sender a buffer for a header and n bytes, up to maxBlock, until release is called.
func (s *Sender) borrowBuffer(n int64) (release func()) {
	if n <= smallBlock {
		s.buf = make([]byte, headerBytes+n)
		return func() { s.buf = nil }
	}
	b := frames.Get().(*[headerBytes + maxBlock]byte)
	s.buf = b[:]
	return func() {
		s.buf = nil
		frames.Put(b)
	}
}

// connect opens the connection and names the job and the store.
func (s *Sender) connect() (err error) {
	ctx, cancel := env.WithTimeout(s.ctx, s.config.Timeout)
	defer cancel()
	if s.conn, err = s.config.Open(ctx); err != nil {
		return err
	}
	s.answers = json.NewDecoder(s.conn)
	hello := s.config.Job + "\n" + s.config.Store
	defer s.borrowBuffer(int64(len(hello)))()
	n := copy(s.buf[headerBytes:], hello)
	if _, err = s.request(header{op: opHello}, n); err != nil {
		return errors.Join(err, s.conn.Close())
	}
	return nil
}

// sendFrame sends a header and the n bytes that stand in the buffer behind the space for the header.
func (s *Sender) sendFrame(h header, n int) error {
	h.epoch = s.config.Epoch
	if h.op != opMatch { // a match has the checksum of a whole file
		h.length, h.sum = int64(n), crc32.Checksum(s.buf[headerBytes:headerBytes+n], castagnoli)
	}
	h.appendTo(s.buf[:0], s.chain)
	s.chain = h.chain

	for piece := range slices.Chunk(s.buf[:headerBytes+n], maxWrite) {
		stop := s.limit(s.config.Timeout)
		_, err := s.conn.Write(piece)
		stop()
		if err == nil {
			continue
		}
		// The receiver may have ended the connection and sent the reason.
		if _, reason := s.readAnswer(reasonTime); errors.Is(reason, errReceiver) {
			err = reason
		}
		return err
	}
	return nil
}

const (
	// maxWrite is the number of bytes that count as progress.
	maxWrite = headerBytes + 256<<10
	// reasonTime is how long a sender looks for an answer that the receiver has sent before a write failed.
	reasonTime = 200 * time.Millisecond
)

var timedOut = failpoint.New("replica.timeout")

// limit makes the calls of the connection fail after a timeout, unless stop is called. A deadline would also count the
// pauses of this process.
func (s *Sender) limit(timeout time.Duration) (stop func()) {
	expired := make(chan struct{})
	cancel := env.AfterFunc(timeout, func() {
		defer close(expired)
		timedOut.Hit()
		_ = s.conn.SetDeadline(time.Now())
	})
	return func() {
		if !cancel() {
			<-expired
			_ = s.conn.SetDeadline(time.Time{})
		}
	}
}

// request sends a frame and returns the receiver's answer.
func (s *Sender) request(h header, n int) (bool, error) {
	if err := s.sendFrame(h, n); err != nil {
		return false, err
	}
	return s.readAnswer(s.config.Timeout)
}

func (s *Sender) readAnswer(timeout time.Duration) (bool, error) {
	defer s.limit(timeout)()
	var a answer
	err := s.answers.Decode(&a)
	if a.Failure != "" {
		err = fmt.Errorf("%w: %s", errReceiver, a.Failure)
	}
	return a.Yes, err
}

// send sends a queued item.
func (s *Sender) send(i item) error {
	defer s.borrowBuffer(max(i.Length, int64(len(i.Path))))()
	if i.synced != nil {
		_, err := s.request(header{op: opSync}, 0)
		if err == nil {
			close(i.synced)
		}
		return err
	}
	err := s.sendChange(i.Change)
	if i.Body != nil {
		err = errors.Join(err, i.Body.Close())
	}
	return err
}

func (s *Sender) sendChange(c volume.Change) error {
	switch c.Op {
	case volume.Remove:
		return s.sendFrame(header{op: opRemove, path: c.Path}, 0)
	case volume.Append:
		return s.sendBody(c.Path, c)
	case volume.Retain:
		if len(c.Path) > maxBlock {
			return fmt.Errorf("a string of %d bytes is over the limit of %d", len(c.Path), maxBlock)
		}
		return s.sendFrame(header{op: opRetain}, copy(s.buf[headerBytes:], c.Path))
	}
	return s.replaceFile(c)
}

// replaceFile sends the contents of a file as a part file, which the receiver then renames. If the receiver may have
// the same contents already, replaceFile first asks with a checksum.
func (s *Sender) replaceFile(c volume.Change) error {
	if c.Known {
		sum, err := checksumOf(io.NewSectionReader(c.Body, 0, c.Length), c.Length)
		if err != nil {
			return err
		}
		same, err := s.request(header{op: opMatch, path: c.Path, offset: c.Length, sum: sum}, 0)
		if same || err != nil {
			return err
		}
	}
	if err := s.sendBody(c.Path+volume.PartSuffix, c); err != nil {
		return err
	}
	return s.sendFrame(header{op: opRename, path: c.Path, offset: c.Length}, 0)
}

// sendBody sends the body of a change in frames of up to maxBlock bytes. An empty body takes one frame, which creates
// the file.
func (s *Sender) sendBody(name string, c volume.Change) error {
	for at := int64(0); at == 0 || at < c.Length; at += blockBytes.Get() {
		n := min(blockBytes.Get(), c.Length-at)
		if _, err := io.ReadFull(io.NewSectionReader(c.Body, at, n), s.buf[headerBytes:headerBytes+n]); err != nil {
			return err
		}
		if err := s.sendFrame(header{op: opWrite, path: name, offset: c.Offset + at}, int(n)); err != nil {
			return err
		}
	}
	return nil
}

// ErrorFilter keeps errors of repeated attempts from filling the log. It maps each message to the time when
// it was last logged. The messages are without digits, because ports and the like differ from one attempt to the next.
type ErrorFilter map[string]time.Time

var digits = regexp.MustCompile(`[0-9]+`)

// ShouldLog reports whether an error should be logged, because it was not during the last minute.
func (r ErrorFilter) ShouldLog(err error, now time.Time) bool {
	maps.DeleteFunc(r, func(_ string, at time.Time) bool { return now.Sub(at) >= time.Minute })
	text := digits.ReplaceAllString(err.Error(), "")
	if _, logged := r[text]; logged {
		return false
	}
	r[text] = now
	return true
}
