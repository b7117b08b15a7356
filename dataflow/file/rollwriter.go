package file

import (
	"context"
	"errors"
	"os"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/internal/paths"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A rollWriter is one subtask of a sink that rolls files of lines. It appends to them as records come. A barrier notes
// their sizes, and Persist syncs them while they go on growing.
type rollWriter struct {
	writer    *writer
	roller    roller
	openParts openParts
	dirs      map[string]string // by the results of the partition function since the latest checkpoint
	lastName  string            // such a result for the previous record
	last      *rolledFile       // of that record, or nil
}

var _ operator.BarrierPreparer = (*rollWriter)(nil)

func newRollWriter(s *sink, p operator.Place) *rollWriter {
	return &rollWriter{writer: newWriter(s, p), roller: newRoller(*s.cfg.rolling), dirs: map[string]string{}}
}

func (w *rollWriter) write(b batch, n int) error { return w.writer.encode(b, n, w) }

func (w *rollWriter) writeLine(v any, line []byte) error {
	if name := w.writer.sink.partitionOf(v); w.last == nil || name != w.lastName {
		if err := w.choose(name); err != nil {
			return err
		}
	}
	f := w.last
	if err := f.part.write(line); err != nil || !w.roller.grow(f, int64(len(line))) {
		return err
	}
	w.last = nil
	return w.openParts.close(f.part)
}

// choose opens the file of a partition for the next record.
func (w *rollWriter) choose(name string) (err error) {
	dir, ok := w.dirs[name]
	if !ok {
		name = strings.Clone(name) // it may be a part of a large text
		if dir, err = w.writer.admitPartition(name, len(w.dirs)); err != nil {
			return err
		}
		w.dirs[name] = dir
	}
	f := w.roller.fileIn(dir, time.Now)
	if f.part == nil {
		f.part, f.size = w.writer.newPart(dir), int64(len(w.writer.header))
	}
	w.lastName, w.last = name, f
	return w.openParts.use(f.part, w.writer)
}

// Prepare finishes all files, because it does not know whether a checkpoint follows.
func (w *rollWriter) Prepare(checkpoint uint64) (operator.Prepared, error) {
	return w.PrepareAt(operator.Barrier{Checkpoint: checkpoint, Last: true})
}

// PrepareAt hands the buffered records to the operating system, and closes the files that are due.
func (w *rollWriter) PrepareAt(b operator.Barrier) (_ operator.Prepared, err error) {
	w.last = nil
	if !b.Interim {
		clear(w.dirs)
	}
	actions := w.roller.roll(b, time.Now())
	if len(actions) == 0 {
		return nil, nil
	}

	t := &rollTransaction{writer: w.writer}
	for _, a := range actions {
		p, final := a.file.part, w.writer.sink.rolledName(w.writer.place, a.file)
		var k token
		if a.finishes {
			err = w.openParts.close(p)
			k = p.token(final)
		} else {
			err = p.flush()
			k = p.openToken(final)
		}
		if err != nil {
			return nil, err
		}
		t.rolledTokens, t.hasNewFiles = append(t.rolledTokens, k), t.hasNewFiles || a.isNew
		if a.finishes || p.size > p.prepared { // also without records, if the part was closed for another
			p.prepared = p.size
			t.unsynced = append(t.unsynced, k)
		}
	}
	return t, nil
}

// Close removes the files that no checkpoint can name. The next attempt finishes the others.
func (w *rollWriter) Close() (err error) {
	for _, p := range w.openParts.parts {
		err = errors.Join(err, p.closeUnfinished())
	}
	for _, f := range w.roller.all() {
		if f.checkpoint == 0 {
			err = errors.Join(err, f.part.remove())
		}
	}
	return err
}

// A rollTransaction has the files of a [rollWriter] as they were at a barrier, or of a [writer] at an interim
// one.
type rollTransaction struct {
	rolledTokens
	writer      *writer // only for its sink and place
	unsynced    []token
	hasNewFiles bool
	failure     error // of a sync, after which the operating system may have dropped records
}

var _ operator.Remainder = (*rollTransaction)(nil)

// Persist syncs the files that have changed, and returns the token of all.
func (t *rollTransaction) Persist(context.Context) ([]byte, error) {
	s := t.writer.sink
	for ; t.failure == nil && len(t.unsynced) > 0; t.unsynced = t.unsynced[1:] {
		k := t.unsynced[0]
		if !k.isOpen() {
			s.linkLegacy(k.Pending)
		}
		path := s.pendingPath(k.hiddenName())
		f, err := paths.OpenOwn(path, os.O_WRONLY) // the writer may close its own descriptor at any time
		if err != nil {
			return nil, s.pathError("write", path, err)
		}
		t.failure = s.pathError("write", path, errors.Join(k.checkSize(f), f.Sync(), f.Close()))
	}
	if t.failure != nil {
		return nil, t.failure
	}
	return t.writer.seal(t.rolledTokens, t.hasNewFiles)
}
