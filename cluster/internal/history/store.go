package history

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/cluster/internal/report"
)

// Config configures a Store.
type Config struct {
	// Dir is the directory, which is made with the first record. Without one the store has only its queue.
	Dir string
	// MakeParent also makes the directory that contains Dir. Otherwise a state directory that was deleted stays so.
	MakeParent bool
	// Earlier is a directory that becomes Dir, if it exists and Dir does not.
	Earlier string
	// ReadOnly opens the history of another process, dead or alive, and changes nothing.
	ReadOnly bool
	// Node is the name of this node, "" for a program that runs alone.
	Node string
	// FreeBytes returns the free space on the disk of a directory. It may be nil.
	FreeBytes func(dir string) int64
	// Log gets one warning when the disk fails. It may be nil.
	Log *slog.Logger

	beforeIO func() error // tests make the disk fail or hang
}

// Reserve is the free space of a disk, in bytes, below which a Store writes nothing.
const Reserve = 128 << 20

const (
	// queueBytes limits the records of a stream that are not on the disk.
	queueBytes = 1 << 20
	// retryTime is the least time between two attempts to write to a disk that has failed.
	retryTime = 10 * time.Second
	// closeTime is how long Close waits for the disk.
	closeTime = 2 * time.Second
)

// A Store keeps the part of a job's history that one process or node has recorded. Any goroutine may call its methods.
// Only one Store may write to a directory at a time.
type Store struct {
	Config
	clock   env.Clock
	readers chan struct{} // a semaphore for the goroutines that read the disk
	copying chan struct{} // a semaphore for the one that writes a copy

	repairing  chan struct{} // a semaphore that guards isRepaired
	isRepaired bool
	appenders  [streams]*appender // used by the writer alone

	leads   atomic.Int64 // recorders that sample
	stalled atomic.Int64 // reads of the disk that are overdue

	mu      sync.Mutex
	queues  [streams]queue
	writer  chan struct{} // closed when the goroutine that writes ends; nil if there is none
	failure error         // why the latest write has failed
	retryAt time.Time
	warned  bool
	closed  bool
	isHeld  bool
	reads   map[readKey]int64 // when callers have last tapped or read a step
}

// Open returns a Store. It does not touch the disk before the first record or query.
func Open(c Config) *Store {
	c.Log = cmp.Or(c.Log, slog.New(slog.DiscardHandler))
	return &Store{
		Config: c, readers: make(chan struct{}, 2), repairing: make(chan struct{}, 1), reads: map[readKey]int64{},
		copying: make(chan struct{}, 1),
	}
}

// A queue has the records of a stream that have not been written, oldest first.
type queue struct {
	records []record
	bytes   int
	latest  int64 // time of the record that was added last
}

// add appends a record, and drops the oldest ones that no longer fit.
func (q *queue) add(r record) {
	if n := len(q.records); n > 0 && slices.Equal(r.keys, q.records[n-1].keys) {
		r.keys = q.records[n-1].keys
	}
	q.records, q.bytes, q.latest = append(q.records, r), q.bytes+r.memory(), r.time
	for q.bytes > queueBytes && len(q.records) > 1 {
		q.dropFirst()
	}
}

func (q *queue) dropFirst() {
	q.bytes -= q.records[0].memory()
	q.records[0] = record{}
	q.records = q.records[1:]
}

func (r record) memory() int { return len(r.data) + 64 }

// uniqueTime returns t, or the next time that no recent record of the stream has. Times identify records, and a clock
// may show the same one twice.
func (q *queue) uniqueTime(t int64) int64 {
	if t <= q.latest && q.latest-t < int64(time.Millisecond) {
		return q.latest + 1
	}
	return t
}

// add queues records without waiting.
func (s *Store) add(to stream, all ...record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range all {
		r.time = s.queues[to].uniqueTime(r.time)
		s.addLocked(to, r)
	}
}

func (s *Store) addLocked(to stream, r record) {
	if s.closed || s.ReadOnly {
		return
	}
	s.queues[to].add(r)
	if !s.clock.Wall().Before(s.retryAt) {
		s.startWriter()
	}
}

// Hold keeps the records in memory until release is called. If the store is closed before, they are lost.
func (s *Store) Hold() (release func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isHeld = true
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.isHeld = false
		s.startWriter()
	}
}

// startWriter makes sure that a goroutine writes the queues. The caller holds the lock.
func (s *Store) startWriter() {
	if s.writer == nil && s.Dir != "" && !s.ReadOnly && !s.isHeld {
		s.writer = make(chan struct{})
		go s.write()
	}
}

// write writes records until none is left or the disk fails. A record stays in its queue until it is in its file, so
// a query that looks at the queues first misses none.
func (s *Store) write() {
	err := s.repair()
	for {
		to, r, ok := s.next(err)
		if !ok {
			return
		}
		if err = s.append(to, r); errors.Is(err, fs.ErrNotExist) { // somebody has deleted files
			err = s.append(to, r)
		}
		if err == nil {
			s.written(to, r)
		}
	}
}

// next returns the next record to write, given the result of the one before. If there is none, the writer has ended.
func (s *Store) next(err error) (stream, record, bool) {
	s.mu.Lock()
	for to := streams - 1; to >= 0 && err == nil && !s.closed; to-- { // a new fine point deletes old ones
		if q := s.queues[to].records; len(q) > 0 {
			defer s.mu.Unlock()
			return to, q[0], true
		}
	}
	warn, done := err != nil && !s.warned, s.writer
	if err != nil {
		s.failure, s.warned, s.retryAt = err, true, s.clock.Wall().Add(retryTime)
	}
	s.writer = nil
	s.mu.Unlock()

	if warn {
		s.Log.Warn("the job's history is not saved for now; its latest part stays in memory", "directory", s.Dir,
			"err", err)
	}
	close(done)
	return 0, record{}, false
}

func (s *Store) written(to stream, r record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if q := &s.queues[to]; len(q.records) > 0 && q.records[0].time == r.time { // unless it was dropped meanwhile
		q.dropFirst()
	}
	s.failure = nil
}

// append writes a record to its file.
func (s *Store) append(to stream, r record) (err error) {
	if err := s.checkDisk(); err != nil {
		return err
	}
	if s.appenders[to] == nil {
		if err := s.makeDir(); err != nil {
			return err
		}
		s.appenders[to], err = openAppender(s.Dir, to)
	}
	if err == nil {
		err = s.appenders[to].append(r)
	}
	if err != nil {
		s.appenders[to] = nil
	}
	return err
}

func (s *Store) checkDisk() error {
	if s.beforeIO != nil {
		if err := s.beforeIO(); err != nil {
			return err
		}
	}
	if s.FreeBytes == nil {
		return nil
	}
	if free := s.FreeBytes(filepath.Dir(s.Dir)); free < Reserve {
		return fmt.Errorf("the disk has only %s left, and the last %s are for checkpoints; make room",
			report.Bytes(free), report.Bytes(Reserve))
	}
	return nil
}

func (s *Store) makeDir() error {
	dirs := []string{s.Dir}
	if s.MakeParent {
		dirs = []string{filepath.Dir(s.Dir), s.Dir}
	}
	for _, dir := range dirs {
		if err := os.Mkdir(dir, 0o777); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	return nil
}

// Close writes what is left, unless the disk does not respond for a moment. Later records are dropped. Queries still
// work.
func (s *Store) Close() {
	s.mu.Lock()
	if !s.closed && slices.ContainsFunc(s.queues[:], func(q queue) bool { return len(q.records) > 0 }) {
		s.startWriter()
	}
	s.mu.Unlock()

	ctx, cancel := context.WithTimeout(context.Background(), closeTime)
	defer cancel()
	for range 2 { // a record may have started another writer before the store was marked
		s.awaitWriter(ctx)
		s.mu.Lock()
		s.closed = true
		s.mu.Unlock()
	}
	select {
	case s.copying <- struct{}{}: // so no copy is being written when the caller deletes the directory
		<-s.copying
	case <-ctx.Done():
	}
}

// awaitWriter waits until the goroutine that writes has ended, if there is one.
func (s *Store) awaitWriter(ctx context.Context) {
	s.mu.Lock()
	writer := s.writer
	s.mu.Unlock()
	if writer != nil {
		select {
		case <-writer:
		case <-ctx.Done():
		}
	}
}

// readTime is how long a query waits for the disk.
const readTime = 5 * time.Second

var errStalled = errors.New("the disk does not respond")

// query answers from the queues and the disk or, if the disk does not respond, from the queues alone. It also returns
// why the answer may be incomplete.
func query[A any](ctx context.Context, s *Store, answer func(*view) A) (A, []string) {
	v := s.view()
	if v.dir == "" {
		return answer(v), v.warnings
	}

	ctx, cancel := context.WithTimeout(ctx, readTime)
	defer cancel()
	var result A
	done := make(chan *view, 1)
	select {
	case s.readers <- struct{}{}:
		go func() {
			done <- s.read(func(v *view) { result = answer(v) })
			<-s.readers
		}()
	case <-ctx.Done():
	}
	select {
	case v := <-done:
		return result, v.warnings
	case <-ctx.Done():
	}
	v.dir = ""
	v.warn(errStalled)
	return answer(v), v.warnings
}

// read calls f with a view of the disk. It counts as stalled while it takes too long, so that later queries do not
// wait as well.
func (s *Store) read(f func(*view)) *view {
	overdue := time.AfterFunc(readTime, func() { s.stalled.Add(1) })
	err := s.repair()
	v := s.view()
	v.warn(err)
	f(v)
	if !overdue.Stop() {
		s.stalled.Add(-1)
	}
	return v
}

// view returns the present state of the store.
func (s *Store) view() *view {
	s.mu.Lock()
	defer s.mu.Unlock()
	v := &view{dir: s.Dir, node: s.Node, isLive: s.leads.Load() > 0, beforeIO: s.beforeIO}
	for i, q := range s.queues {
		v.queued[i] = slices.Clone(q.records)
	}
	if s.failure != nil {
		v.warn(fmt.Errorf("the latest part is only in memory: %w", s.failure))
	}
	if s.stalled.Load() > 0 {
		v.dir = ""
		v.warn(errStalled)
	}
	return v
}

// repair completes what an earlier process has left, once, before anything is written.
func (s *Store) repair() error {
	if s.ReadOnly {
		return nil
	}
	s.repairing <- struct{}{}
	defer func() { <-s.repairing }()
	if s.isRepaired {
		return nil
	}
	if s.Earlier != "" {
		_ = os.Rename(s.Earlier, s.Dir) // fails if there is none, or if Dir has a history
	}
	v := &view{dir: s.Dir, node: s.Node, beforeIO: s.beforeIO}
	v.completePoints()
	v.addLoss()
	if v.err != nil {
		return v.err
	}

	s.isRepaired = true
	s.mu.Lock()
	defer s.mu.Unlock()
	for to, missing := range v.queued {
		if len(missing) == 0 {
			continue
		}
		later := s.queues[to].records
		s.queues[to] = queue{}
		for _, r := range append(missing, later...) {
			s.addLocked(stream(to), r)
		}
	}
	return nil
}
