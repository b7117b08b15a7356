package follow

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"syscall"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/flyball-stream/flyball/dataflow/file/internal/split"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

var (
	// ErrRestart means that the file was emptied and begins again with the same record. The next
	// read returns the new text from its start.
	ErrRestart = errors.New("the text starts again")
	// ErrLost is wrapped by the error for text that is gone before it was read.
	ErrLost = errors.New("input is lost")
	// ErrSilent means that there is nothing to read until the file changes.
	ErrSilent = errors.New("nothing has been appended")
)

// A Tail reads a file as it grows. It is a [text.Input] that returns io.EOF when the file is gone
// and its text was read.
type Tail struct {
	piece       split.Piece
	id          string
	registry    *registry
	cfg         *Config
	notifier    Notifier
	descriptors *descriptorLimit
	phase       phase

	file      *os.File    // the file of the piece; nil if it is closed or gone
	counted   bool        // file is counted by descriptors
	copy      text.File   // a copy of the file, or the file itself if it was compressed
	sample                // of the text up to the next read
	restored  fingerprint // instead of the sample, until the file of a restored position is found
	size      int64       // largest known size of the text
	firstSize int64       // of the text when the Tail first read the file; -1 until then

	grewAt       time.Time // when the file last grew
	movedAt      time.Time // when the file was first seen to be gone from its path; zero if it is there
	missingSince time.Time // when the text was first missing
	isRemoved    bool      // the next end of the file is the end of the text
	reopens      bool      // the Tail has closed the file itself, so grewAt is still valid
	restarts     bool      // the next read begins the text again

	// While the file is closed:
	closedName string
	closedInfo os.FileInfo
	wakePhase  phase // follows when the file differs from closedInfo

	endAt, reportedEnd time.Time // when the latest read found no more text, or zero; when ReportEnd last said so
	hasFailed          bool      // the read in progress has met an error, so its silence is no end

	silent   bool   // the latest read returned ErrSilent
	ahead    []byte // text that locate has read
	aheadErr error  // follows ahead
}

// A phase is the next task of a Tail.
type phase int

const (
	opening     phase = iota // find the file, whatever its name is
	reading                  // read what is appended
	sleeping                 // wait for a change of the closed file
	searching                // the text is not in the file: find it elsewhere
	readingCopy              // read the unread text of a copy
	restarting               // wait for the first record of the emptied file
	ended
)

// sleepAfter is how long a file is silent before it is closed. Text that is written just before a
// file is removed can only be read from an open file.
const sleepAfter = 5 * time.Minute

// IsReady reports whether ReadContext may be called now. If not, the caller calls Wait first.
func (t *Tail) IsReady() bool { return t.hasAhead() || !t.silent && t.descriptors.tryAcquire() }

// Wait waits until the file may have changed, if the latest read returned ErrSilent, and until the
// Tail may open files. If it polls, it waits for a change only until the next end is to be reported.
func (t *Tail) Wait(ctx context.Context, polls bool) error {
	if t.silent {
		t.silent = false
		limited, cancel := ctx, func() {}
		if polls {
			limited, cancel = context.WithTimeout(ctx, operator.PollInterval)
		}
		defer cancel()
		if err := t.notifier.Wait(limited); err != nil && (limited.Err() == nil || ctx.Err() != nil) {
			return err
		}
	}
	return t.descriptors.acquire(ctx)
}

// ReportEnd calls report with the time of the latest read, if that has found no more text. It does so once in
// [operator.PollInterval], and reports whether it has.
func (t *Tail) ReportEnd(report func(time.Time)) bool {
	if t.hasAhead() || t.endAt.Before(t.reportedEnd.Add(operator.PollInterval)) {
		return false
	}
	t.reportedEnd = t.endAt
	report(t.endAt)
	return true
}

// ReadContext reads appended text. IsReady or Wait must have succeeded before each call.
func (t *Tail) ReadContext(ctx context.Context, p []byte) (n int, err error) {
	if !t.hasAhead() {
		defer t.descriptors.release()
		return t.read(ctx, p)
	}
	n = copy(p, t.ahead)
	if t.ahead = t.ahead[n:]; len(t.ahead) == 0 {
		err, t.ahead, t.aheadErr = t.aheadErr, nil, nil
	}
	return n, err
}

func (t *Tail) hasAhead() bool { return len(t.ahead) > 0 || t.aheadErr != nil }

// HasCaughtUp reports whether the Tail has returned all text that the file had at first, or that is left of it.
func (t *Tail) HasCaughtUp() bool {
	isEmptied := t.phase == restarting || t.phase == sleeping && t.wakePhase == restarting
	return !t.hasAhead() && !t.restarts && (isEmptied || t.firstSize >= 0 && t.pos >= t.firstSize)
}

// locate finds the text at the position and reads the beginning of it ahead. This may have to wait
// for many other readers, or to decompress a large file, and a read that takes long would be taken
// for silence.
func (t *Tail) locate(ctx context.Context) error {
	if err := t.descriptors.acquire(ctx); err != nil {
		return err
	}
	defer t.descriptors.release()

	p := make([]byte, text.HeadBytes)
	n, err := t.read(ctx, p)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	t.ahead = bytes.Clone(p[:n])
	if !t.silent {
		t.aheadErr = err
	}
	t.silent = false // the file may change before the first read
	return nil
}

// read goes through the phases until there is text or an error. The caller must have acquired
// descriptors.
func (t *Tail) read(ctx context.Context, p []byte) (n int, err error) {
	began := t.notifier.Now()
	defer func() {
		t.silent, t.endAt = errors.Is(err, ErrSilent), time.Time{}
		if t.silent && !t.hasFailed && (t.phase == reading || t.phase == sleeping || t.phase == restarting) {
			t.endAt = began
		}
		t.hasFailed = false
		err = cmp.Or(t.closeIfMany(), err)
	}()
	for {
		if err := ctx.Err(); err != nil {
			return 0, err
		}
		if t.restarts {
			t.restarts = false
			t.sample, t.restored, t.size, t.firstSize = sample{}, fingerprint{}, 0, -1
		}
		if n, err = t.step(ctx, p); n > 0 || err != nil {
			return n, err
		}
	}
}

func (t *Tail) step(ctx context.Context, p []byte) (int, error) {
	switch t.phase {
	case opening:
		return 0, t.open(ctx)
	case reading:
		return t.readAppended(ctx, p)
	case sleeping:
		return 0, t.checkClosed()
	case searching:
		return 0, t.search(ctx)
	case readingCopy:
		return t.readCopy(ctx, p)
	case restarting:
		return 0, t.restart()
	}
	return 0, io.EOF
}

// open finds the file of the piece and checks that it has the text up to the position.
func (t *Tail) open(ctx context.Context) error {
	f, err := t.find()
	if err != nil {
		return t.retry(err)
	}
	grewAt, reopens := t.grewAt, t.reopens
	t.missingSince, t.phase, t.reopens = t.notifier.Now(), searching, false
	if f == nil {
		return nil
	}

	file := text.File{File: f, Format: t.piece.Format, Context: ctx}
	s, ok, err := t.match(&file)
	switch {
	case errors.Is(err, text.ErrCutOff):
		return file.Close() // a program may still be compressing it
	case err != nil:
		t.phase = opening
		return t.retry(errors.Join(err, file.Close()))
	case ok:
		t.continueIn(file, s)
		if reopens {
			t.grewAt = grewAt
		}
	case file.Format == text.PlainFormat:
		t.file = f // it was emptied, and may get new text
	default:
		return file.Close()
	}
	return nil
}

// continueIn continues reading in a file that has the text up to the position.
func (t *Tail) continueIn(file text.File, s sample) {
	t.sample, t.restored = s, fingerprint{}
	if file.Format == text.PlainFormat && t.file == nil { // it can grow
		t.file, t.phase, t.grewAt = file.File, reading, t.notifier.Now()
	} else {
		t.copy, t.phase = file, readingCopy
	}
}

// match reports whether f has the text up to the position, and returns a sample of it.
func (t *Tail) match(f io.ReaderAt) (s sample, ok bool, err error) {
	p := t.restored
	if p.isEmpty() && len(t.head) > 0 {
		p = t.fingerprint()
	}
	if p.isEmpty() {
		if ok, err = t.beginsWithRecord(f); !ok || err != nil {
			return s, false, err
		}
		p.pos = t.pos
	}
	return p.match(f)
}

// beginsWithRecord reports whether an input begins with the first record of the piece.
func (t *Tail) beginsWithRecord(r io.ReaderAt) (bool, error) {
	record, _, err := t.cfg.firstRecord(r)
	return record == t.piece.FirstRecord, err
}

// retry reports why a file cannot be read. The reader tries again after the next change.
func (t *Tail) retry(err error) error {
	t.registry.report(fmt.Errorf("follow %q: %w", t.piece.Path, err))
	t.hasFailed = true
	return ErrSilent
}

// isScarcity reports whether an operation failed because there are no free descriptors.
func isScarcity(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}

// readAppended reads what was appended to the file. The file can be emptied and filled again at any
// time, so the bytes are valid only if the file still has the text before them after the read.
func (t *Tail) readAppended(ctx context.Context, p []byte) (int, error) {
	n, err := text.ReadAt(t.file, p, t.pos)
	if err != nil {
		return 0, t.retry(err)
	}
	info, err := t.file.Stat()
	if err != nil {
		return 0, t.retry(err)
	}

	ok := info.Size() >= max(t.size, t.pos+int64(n))
	if ok && len(t.head) > 0 {
		ok, err = t.matches(t.file)
	} else if ok {
		ok, err = t.beginsWithRecord(t.file)
	}
	switch {
	case err != nil:
		return 0, t.retry(err)
	case !ok:
		t.missingSince, t.phase = t.notifier.Now(), searching
		return 0, nil
	}

	t.size = info.Size()
	if t.firstSize < 0 {
		t.firstSize = t.size
	}
	switch {
	case n > 0:
		t.advance(p[:n])
		return n, nil
	case t.size > t.pos:
		return 0, nil // the file has grown since the read
	}
	return 0, t.atEnd(info)
}

func (t *Tail) advance(b []byte) {
	t.add(b)
	t.size = max(t.size, t.pos)
	t.grewAt, t.isRemoved = t.notifier.Now(), false
}

// atEnd decides whether the file can still grow. All text that the file had at the time of info was
// read.
func (t *Tail) atEnd(info os.FileInfo) error {
	if t.isRemoved {
		t.phase = ended
		return nil
	}

	gone, err := t.isGone()
	switch silent := t.notifier.Now().Sub(t.grewAt); {
	case err != nil:
		return t.retry(err)
	case gone:
		t.isRemoved = true
		return nil // read once more, for text that was written until now
	case silent >= sleepAfter || silent >= minPoll && t.registry.scarce.Load() || t.descriptors.isReached():
		return t.sleep(info, opening)
	}
	return ErrSilent
}

// sleep closes the file until it differs from info. The next phase is then wakePhase.
func (t *Tail) sleep(info os.FileInfo, wakePhase phase) error {
	t.closedInfo, t.closedName = info, t.file.Name()
	t.phase, t.wakePhase = sleeping, wakePhase
	return t.closeFile()
}

// checkClosed wakes the Tail if the closed file has changed, or if its reader may end.
func (t *Tail) checkClosed() error {
	info, err := os.Stat(t.closedName)
	if err == nil && os.SameFile(info, t.closedInfo) && info.Size() == t.closedInfo.Size() &&
		info.ModTime().Equal(t.closedInfo.ModTime()) && !t.isQuiet() {
		return ErrSilent
	}
	if t.wakePhase == restarting {
		if t.file, err = openPiece(t.closedName, t.piece); err != nil {
			return t.retry(err)
		}
	}
	t.phase = t.wakePhase
	return nil
}

// isGone reports whether the file was removed, or was renamed and is quiet.
func (t *Tail) isGone() (bool, error) {
	info, err := t.file.Stat()
	if err != nil {
		return false, err
	}
	if _, links := inode(t.file, info); links == 0 {
		return true, nil
	}

	for _, path := range t.paths() {
		now, err := os.Stat(path)
		if err == nil && os.SameFile(now, info) {
			t.movedAt = time.Time{}
			return false, nil
		}
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return false, err
		}
	}
	if t.movedAt.IsZero() {
		t.movedAt = t.notifier.Now()
	}
	return t.isQuiet(), nil
}

// isQuiet reports whether the file was renamed and has been silent for so long that its writers
// must have noticed.
func (t *Tail) isQuiet() bool {
	now := t.notifier.Now()
	return !t.movedAt.IsZero() && now.Sub(t.movedAt) >= t.cfg.Settle && now.Sub(t.grewAt) >= t.cfg.Settle
}

// restart waits for the first record of the emptied file. If the file had begun with the same
// record before, the text starts again. Otherwise the file is another piece, and this one has
// ended.
func (t *Tail) restart() error {
	if t.file == nil {
		t.phase = ended
		return nil
	}
	info, err := t.file.Stat()
	if err != nil {
		return t.retry(err)
	}
	record, _, err := t.cfg.firstRecord(t.file)
	if err != nil {
		return t.retry(err)
	}
	if record == t.piece.FirstRecord {
		t.restarts, t.phase, t.grewAt = true, reading, t.notifier.Now()
		return ErrRestart
	}

	gone, err := t.isGone()
	switch {
	case err != nil:
		return t.retry(err)
	case gone || record != 0:
		t.phase = ended
		return nil
	case t.descriptors.isReached():
		return t.sleep(info, restarting)
	}
	return ErrSilent
}

// FromStart returns the text from its start, if the file is open or can be found. The Tail is not
// affected.
func (t *Tail) FromStart() (text.Input, error) {
	switch {
	case t.copy.File != nil:
		return text.Decompress(io.NewSectionReader(t.copy.File, 0, math.MaxInt64), t.copy.Format, nil)
	case t.file != nil:
		return text.Plain(t.file), nil
	}

	f, err := t.find()
	if err == nil && f == nil {
		err = fmt.Errorf("the file is not open: %w", os.ErrNotExist)
	}
	if err != nil {
		return nil, err
	}
	return text.Decompress(io.NewSectionReader(f, 0, math.MaxInt64), text.PlainFormat, f)
}

// Describe adds to a position by which text a later run finds it again. last has the bytes before
// the position, or is nil if the position has not changed.
func (t *Tail) Describe(p *split.Position, last []byte) {
	if t.restarts && p.Pos == 0 {
		return // the size and the sample still describe the old text
	}
	p.Size = max(p.Pos, t.size)
	if n := min(p.Pos, split.SampleBytes); int64(len(t.head)) >= n {
		p.Head = xxhash.Sum64(t.head[:n])
	}
	if last != nil {
		p.Checked, p.Check = int64(len(last)), xxhash.Sum64(last)
	}
}

// closeIfMany closes the file until the next read if too many files are open and the file can be
// found again.
func (t *Tail) closeIfMany() error {
	if t.file == nil || t.counted {
		return nil
	}
	if t.counted = t.descriptors.keepOpen(t.phase != reading); t.counted {
		return nil
	}
	if info, err := t.file.Stat(); err == nil && info.Size() == t.pos {
		return t.sleep(info, opening)
	}
	t.phase = opening
	return t.closeFile()
}

// closeFile closes the file. The Tail may open it again.
func (t *Tail) closeFile() error {
	if t.counted {
		t.descriptors.closed()
	}
	f := t.file
	t.file, t.counted, t.reopens = nil, false, true
	return f.Close()
}

// Close closes the files of the Tail.
func (t *Tail) Close() error {
	errs := []error{t.notifier.Close()}
	if t.file != nil {
		errs = append(errs, t.closeFile())
	}
	if t.copy.File != nil {
		errs = append(errs, t.copy.Close())
	}
	return errors.Join(errs...)
}
