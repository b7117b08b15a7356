package file

import (
	"fmt"
	"reflect"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// An output is one subtask of a sink, such as a [writer], a [packer] or a [printer].
type output interface {
	// write writes the first n records of a batch.
	write(b batch, n int) error
	Prepare(checkpoint uint64) (operator.Prepared, error)
	Close() error
}

// A batch has records of the type that the sink was made for.
type batch interface {
	// at returns a pointer to record i.
	at(i int) any
}

// recordAt returns record i of a batch.
func recordAt(b batch, i int) any { return reflect.ValueOf(b.at(i)).Elem().Interface() }

// A refuser hands records that cannot be written to the policy of dataflow.OnRefused.
type refuser struct {
	place  string // where the sink writes
	policy func(record any, err error) error
}

// refuse returns nil if the output must go on without record i of a batch.
func (r refuser) refuse(b batch, i int, err error) error {
	err = fmt.Errorf("write %q: %w", r.place, err)
	if r.policy == nil { // the sink runs without an engine
		return operator.Permanent(operator.Errorf("%w, at record %s", err, operator.Quote(recordAt(b, i))))
	}
	return r.policy(recordAt(b, i), err)
}

// blameRecord adds record *i of n to *err if that is a panic. It must be deferred before
// [operator.Recover].
func blameRecord(err *error, b batch, i *int, n int) {
	if *err != nil && *i < n {
		*err = operator.Blame(*err, recordAt(b, *i))
	}
}

// A printer writes whole lines to standard output.
type printer struct {
	refuser
	sink    *sink
	encoder encoder
	text    []byte // lines that are not printed yet
}

func newPrinter(s *sink) *printer {
	return &printer{refuser: refuser{"standard output", s.site.Refuse}, sink: s, encoder: s.newEncoder(&s.cfg)}
}

// write prints the records.
func (p *printer) write(b batch, n int) (err error) {
	i := 0
	defer blameRecord(&err, b, &i, n)
	defer operator.Recover(&err)

	for ; i < n; i++ {
		if p.text, err = p.encoder.append(p.text, b.at(i)); err != nil {
			err = p.refuse(b, i, err)
		} else if len(p.text) >= writeBytes {
			err = p.print()
		}
		if err != nil {
			return err
		}
	}

	return p.print()
}

func (p *printer) print() error {
	_, err := p.sink.stdout.Write(p.text)
	p.text = p.text[:0]
	return p.sink.pathError("write", p.place, err)
}

// Prepare does nothing, because printed records cannot be withdrawn.
func (p *printer) Prepare(uint64) (operator.Prepared, error) { return nil, nil }

// Close does nothing: write has printed all records.
func (p *printer) Close() error { return nil }
