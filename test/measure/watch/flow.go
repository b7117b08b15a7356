package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"io"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// table is the name of the served table.
const table = "rows"

// A record sets or deletes a row.
type record struct {
	N, Key int64
	At     int64 // when it was sent, in nanoseconds of Unix time; 0 if it is not timed
	Text   int64 // length of the row's text, or deletion
}

const (
	recordBytes = 32
	deletion    = -1
)

func (r record) appendTo(b []byte) []byte {
	for _, v := range [...]int64{r.N, r.Key, r.At, r.Text} {
		b = binary.BigEndian.AppendUint64(b, uint64(v))
	}
	return b
}

func readRecord(b []byte) record {
	field := func(i int) int64 { return int64(binary.BigEndian.Uint64(b[8*i:])) }
	return record{field(0), field(1), field(2), field(3)}
}

// A row has the number and the time of the latest record of its key.
type row struct {
	N    int64  `json:"n"`
	At   int64  `json:"at"`
	Text string `json:"text"`
}

// A receipt says when a timed record was committed.
type receipt struct{ N, At, Committed int64 }

type params struct {
	Driver string `help:"address that sends records and takes receipts"`
}

var flow = dataflow.Define("watch", dataflow.ExactlyOnce, func(g *dataflow.Graph, p params) {
	driver := sync.OnceValues(func() (net.Conn, error) { return net.Dial("tcp", p.Driver) })
	records := dataflow.Read[record](g, "records", source{driver})
	byKey := dataflow.KeyBy(records, "by-key", func(r record) int64 { return r.Key })
	rows := dataflow.Upsert(byKey, "latest", func(r record) (row, bool) {
		return row{r.N, r.At, strings.Repeat("x", int(max(0, r.Text)))}, r.Text != deletion
	})
	dataflow.Serve(rows, table, dataflow.Listable())
	dataflow.Write[record](records, "receipts", sink{driver})
})

// A source reads the records of the driver, and ends with its connection. It claims to be replayable, so that the flow
// commits as others do. A job must therefore not restart.
type source struct{ driver func() (net.Conn, error) }

func (source) Splits(context.Context) ([]operator.Split, error) {
	return []operator.Split{{ID: "driver"}}, nil
}

func (source) Grows() bool      { return false }
func (source) Replayable() bool { return true }

func (s source) Open(context.Context, operator.Split, []byte) (dataflow.Reader[record], error) {
	conn, err := s.driver()
	if err != nil {
		return nil, err
	}
	r := make(reader, 1024)
	go func() {
		defer close(r)
		for in, b := bufio.NewReader(conn), make([]byte, recordBytes); ; r <- readRecord(b) {
			if _, err := io.ReadFull(in, b); err != nil {
				return
			}
		}
	}()
	return r, nil
}

type reader chan record

func (r reader) Read(ctx context.Context, in *operator.Intake[record]) error {
	for isFirst := true; !in.Full() && (isFirst || len(r) > 0); isFirst = false {
		select {
		case v, ok := <-r:
			if !ok {
				return io.EOF
			}
			in.Append(v, operator.MinTimestamp)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

func (reader) Offset() []byte { return []byte{0} }
func (reader) Close() error   { return nil }

// A sink sends a receipt to the driver for each timed record. So commits are timed without a client of the table.
type sink struct{ driver func() (net.Conn, error) }

func (sink) Delivery() operator.Delivery                      { return operator.Transactional }
func (sink) CommitCost() operator.CommitCost                  { return operator.Cheap }
func (sink) Recover(context.Context, operator.Recovery) error { return nil }

func (sink) Open(context.Context, operator.Place) (dataflow.Writer[record], error) {
	return &writer{}, nil
}

func (s sink) Commit(_ context.Context, token []byte) error {
	now := time.Now().UnixNano()
	var receipts []receipt
	for ; len(token) > 0; token = token[recordBytes:] {
		r := readRecord(token)
		receipts = append(receipts, receipt{r.N, r.At, now})
	}
	conn, err := s.driver()
	if err == nil {
		err = binary.Write(conn, binary.BigEndian, receipts)
	}
	return err
}

type writer struct{ timed transaction }

func (w *writer) Write(_ context.Context, b *operator.Records[record]) error {
	for _, r := range b.Values {
		if r.At != 0 {
			w.timed = r.appendTo(w.timed)
		}
	}
	return nil
}

func (w *writer) Prepare(uint64) (operator.Prepared, error) {
	t := w.timed
	w.timed = nil
	if t == nil {
		return nil, nil
	}
	return t, nil
}

func (*writer) Close() error { return nil }

// A transaction has some encoded records, and is its own token.
type transaction []byte

func (t transaction) Persist(context.Context) ([]byte, error) { return t, nil }
