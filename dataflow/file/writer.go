package file

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A writer is one subtask of a sink that writes files.
type writer struct {
	sink      *sink
	place     operator.Place
	refuser   refuser
	encoder   encoder
	header    []byte       // begins each file
	line      []byte       // the latest record
	openFiles int          // limits transaction.openParts
	files     uint64       // number of files so far, which distinguishes their names
	current   *transaction // nil until a record is written after Prepare
	hasWarned bool         // of a partition that hides a column
}

func newWriter(s *sink, p operator.Place) *writer {
	e := s.newEncoder(&s.cfg)
	return &writer{
		sink: s, place: p, refuser: refuser{filepath.Join(s.dir, s.base), s.site.Refuse}, encoder: e,
		header: e.appendHeader(nil), openFiles: s.filesWithin(s.site.Buffers, p.Parallelism),
	}
}

// write appends the records to the current transaction. Each is encoded before its file is chosen,
// so that a refused record leaves neither a part of a line nor an empty file.
func (w *writer) write(b batch, n int) (err error) {
	i := 0
	defer blameRecord(&err, b, &i, n)
	defer operator.Recover(&err)

	if w.current == nil && n > 0 {
		w.current = &transaction{writer: w, byName: map[string]*part{}, byDir: map[string]*part{}}
	}
	for ; i < n; i++ {
		v := b.at(i)
		if w.line, err = w.encoder.append(w.line[:0], v); err != nil {
			err = w.refuser.refuse(b, i, err)
		} else if err = w.current.write(v, w.line); errors.Is(err, errLongPartition) {
			err = w.refuser.refuse(b, i, err)
		} else if err != nil {
			err = operator.Errorf("%w, at record %s", operator.Conceal(err, v), operator.Quote(recordAt(b, i)))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Prepare ends the current transaction. Later records go to the next one.
func (w *writer) Prepare(checkpoint uint64) (operator.Prepared, error) {
	t := w.current
	if t == nil || len(t.parts) == 0 {
		return nil, nil
	}
	w.current = nil
	t.finalName = w.sink.finalName(w.place, checkpoint)
	return t, nil
}

// Close removes the files of the current transaction.
func (w *writer) Close() (err error) {
	t := w.current
	if t == nil {
		return nil
	}
	w.current = nil
	for _, p := range t.parts {
		err = errors.Join(err, p.remove())
	}
	return err
}

// defaultOpenFiles is the number of files that a transaction keeps open.
const defaultOpenFiles = 16

// maxParts limits the partitions of a transaction, because a checkpoint syncs and names all files.
const maxParts = 4096

// A transaction has the files that one checkpoint makes visible, one for each partition.
type transaction struct {
	// After Prepare, only the sink and place of writer may be used, because Persist runs in another
	// goroutine.
	writer    *writer
	finalName string
	parts     []*part
	// byName has the parts by the results of the partition function, so that a name is converted to
	// a directory only once. Several names may give the same directory, such as "a" and "a/".
	byName    map[string]*part
	byDir     map[string]*part
	lastName  string // result of the partition function for the previous record
	lastPart  *part
	openParts []*part
	uses      uint64 // counts changes from one part to another; see part.lastUse
	failure   error  // set by Persist if written records are missing in the files
}

// write appends the line of a record to its part.
func (t *transaction) write(v any, line []byte) error {
	p, err := t.partOf(v)
	if err != nil {
		return err
	}
	return p.write(line)
}

// partOf returns the open part to which a record belongs.
func (t *transaction) partOf(v any) (*part, error) {
	name := ""
	if t.writer.sink.partition != nil {
		name = t.writer.sink.partition(v)
	}

	// Most records belong to the partition of the previous one.
	if t.lastPart != nil && name == t.lastName {
		return t.lastPart, nil
	}

	p := t.byName[name]
	if p == nil {
		var err error
		// The name may be a part of a large text, which byName must not keep in memory.
		if p, err = t.partNamed(strings.Clone(name)); err != nil {
			return nil, err
		}
	}

	if err := t.ensureOpen(p); err != nil {
		return nil, err
	}
	t.lastName, t.lastPart = name, p
	return p, nil
}

// partNamed returns the part of a partition whose name is not in byName yet.
func (t *transaction) partNamed(name string) (*part, error) {
	s := t.writer.sink
	dir, err := s.dirOf(name)
	if err != nil {
		return nil, err
	}

	if len(t.byName) >= maxParts {
		return nil, fmt.Errorf("step %q: write: more than %d partitions within one checkpoint; use "+
			"a function with fewer distinct names", s.step, maxParts)
	}
	if !t.writer.hasWarned {
		t.writer.hasWarned = s.logHiding(dir)
	}
	p := t.byDir[dir]
	if p == nil {
		t.writer.files++
		p = newPart(s, dir, s.pendingName(t.writer.place, t.writer.files))
		t.parts, t.byDir[dir] = append(t.parts, p), p
	}

	t.byName[name] = p
	return p, nil
}

// ensureOpen opens a part if it is closed. If too many parts are open, it closes the one that was
// not used for longest.
func (t *transaction) ensureOpen(p *part) error {
	t.uses++
	p.lastUse = t.uses
	if p.file != nil {
		return nil
	}

	if len(t.openParts) < t.writer.openFiles {
		t.openParts = append(t.openParts, p)
		return p.open(nil, t.writer.header)
	}
	oldest := 0
	for i, o := range t.openParts {
		if o.lastUse < t.openParts[oldest].lastUse {
			oldest = i
		}
	}

	buf, err := t.openParts[oldest].close()
	t.openParts[oldest] = p
	if err != nil {
		return err
	}
	return p.open(buf, t.writer.header)
}

// Persist syncs the files and returns their token. After an error, the next checkpoint calls Persist
// again. If a file could not be written, its records are lost, so that call returns the same error.
func (t *transaction) Persist(context.Context) ([]byte, error) {
	if t.failure != nil {
		return nil, t.failure
	}
	var tokens []token
	var err error
	for _, p := range t.parts {
		if err == nil {
			err = p.persist()
			t.failure = err
		} else {
			err = errors.Join(err, p.closeUnfinished())
		}
		tokens = append(tokens, token{
			Dir: p.partition, Pending: p.name, Final: t.finalName, Size: p.size, CRC: p.checksum.Sum32(),
		})
	}
	if err != nil {
		return nil, err
	}
	if err := t.writer.sink.syncDirectory("write", t.writer.sink.dir); err != nil {
		return nil, err
	}

	if err := t.writer.sink.checkOwner(t.writer.place.State); err != nil {
		return nil, err
	}
	return json.Marshal(tokens)
}
