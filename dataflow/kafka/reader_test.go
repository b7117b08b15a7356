package kafka

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// readAll reads a partition until an error, which is io.EOF at its end.
func readAll(t *testing.T, r dataflow.Reader[string]) (got []string, err error) {
	for err == nil {
		b := operator.NewPool[string]().Get()
		_, err = dataflowtest.Fetch(t.Context(), r, b)
		got = append(got, b.Values...)
	}
	return got, err
}

// listed starts a source and returns its splits.
func listed(t *testing.T, s *source[string], at operator.Site) []operator.Split {
	t.Helper()
	must(t, s.Start(t.Context(), at))
	splits, err := s.Splits(t.Context())
	must(t, err)
	return splits
}

// openAt opens a split at an offset.
func openAt(t *testing.T, s *source[string], split operator.Split, offset int64) *reader[string] {
	t.Helper()
	r, err := s.Open(t.Context(), split, position{offset, -1}.encode())
	must(t, err)
	return r.(*reader[string])
}

// TestUntilEnd reads partitions that have got more records since their ends were listed. In the second
// and third, the last records before the end are aborted, and a transaction begins at the end.
func TestUntilEnd(t *testing.T) {
	t.Parallel()
	c := brokers(t)
	topic := topicOf(t, c, 3)
	client := producer(t, c)
	write(t, client, slices.Concat(numbers(topic, 0, 1, 3), numbers(topic, 1, 1, 3), numbers(topic, 2, 1, 3)))
	begin := func(id string, records []*kgo.Record) *kgo.Client {
		p := producer(t, c, kgo.TransactionalID(topic+id), kgo.TransactionTimeout(10*time.Minute))
		must(t, p.BeginTransaction())
		write(t, p, records)
		return p
	}
	aborted := begin("aborted", slices.Concat(numbers(topic, 1, 4, 5), numbers(topic, 2, 4, 5)))
	open, later := begin("open", numbers(topic, 1, 6, 6)), begin("later", numbers(topic, 2, 6, 6))
	must(t, aborted.EndTransaction(t.Context(), kgo.TryAbort))
	must(t, awaitMarkers(t.Context(), adminOf(t, c)))

	s := texts(c, topic)
	s.bounded = true
	splits := listed(t, s, operator.Site{})
	write(t, client, numbers(topic, 0, 4, 9))
	must(t, later.EndTransaction(t.Context(), kgo.TryCommit))
	for _, split := range splits {
		if got, err := readAll(t, openAt(t, s, split, 0)); err != io.EOF || strings.Join(got, " ") != "1 2 3" {
			t.Errorf("%s: read %v, %v; want 1 2 3 and the end", split.ID, got, err)
		}
	}
	must(t, open.EndTransaction(t.Context(), kgo.TryAbort))

	endless := texts(c, topic) // the option was removed
	must(t, endless.Start(t.Context(), operator.Site{}))
	if got := read(t, openAt(t, endless, splits[0], 3), 6); got[5] != "9" || !endless.Endless() || s.Endless() {
		t.Errorf("without UntilEnd: read %v, want 4 to 9 from a source that is endless", got)
	}
}

// TestBeyondEnd starts at positions that a topic has not reached, as after a move to another cluster.
func TestBeyondEnd(t *testing.T) {
	t.Parallel()
	c := brokers(t)
	topic := topicOf(t, c, 1)
	write(t, producer(t, c), numbers(topic, 0, 1, 10))
	var far kadm.Offsets
	far.AddOffset(topic, 0, 5000, -1)
	must(t, adminOf(t, c).CommitAllOffsets(t.Context(), topic, far))

	s := texts(c, topic)
	s.start, s.skipExpired = Committed(topic), true
	_, err := s.Splits(t.Context())
	wantPermanent(t, err, "is at offset 5000 of "+topic+"/0, which ends at 10", "kafka.Earliest")

	s.start = Earliest()
	shown := newConsole()
	split := listed(t, s, shown.site())[0]
	trial := operator.Trial{Positions: []operator.Committed{{Split: split, Offset: position{10, -1}.encode()}}}
	must(t, s.Check(t.Context(), trial))
	trial.Positions[0].Offset = position{11, -1}.encode()
	wantPermanent(t, s.Check(t.Context(), trial), "offset 11, but the partition ends at 10")
	r := openAt(t, s, split, 5000)
	got, err := readAll(t, r)
	wantPermanent(t, err, "offset 5000, but the partition ends at 10", "-drop-state")
	if len(got) > 0 || len(shown.counts) > 0 {
		t.Errorf("read %v and counted %v, want nothing", got, shown.counts)
	}
	must(t, r.Close())
	if got := read(t, openAll(t, s)[0], 10); got[0] != "1" {
		t.Errorf("without the position: read %v, want 1 to 10", got)
	}
}

// TestDecoderFails checks that a decoder whose connection was closed does not end its partition.
func TestDecoderFails(t *testing.T) {
	t.Parallel()
	c := brokers(t)
	topic := topicOf(t, c, 1)
	write(t, producer(t, c), numbers(topic, 0, 1, 1))
	for _, failure := range []error{operator.Unavailable(io.EOF), operator.Permanent(io.EOF)} {
		s := texts(c, topic)
		s.decode = func(Record, *string) error { return failure }
		_, err := readAll(t, openAt(t, s, listed(t, s, operator.Site{})[0], 0))
		if errors.Is(err, io.EOF) || operator.IsPermanent(err) != operator.IsPermanent(failure) ||
			operator.IsUnavailable(err) != operator.IsUnavailable(failure) {
			t.Errorf("got %v, want an error with the decoder's mark that is not io.EOF", err)
		}
	}
}

// TestNoTimestamp reads a record without a timestamp. It has no event time, so it is bad input.
func TestNoTimestamp(t *testing.T) {
	t.Parallel()
	c := brokers(t)
	topic := topicOf(t, c, 1)
	records := numbers(topic, 0, 1, 2)
	records[0].Timestamp = time.UnixMilli(-1)
	for _, r := range records {
		write(t, producer(t, c), []*kgo.Record{r})
	}
	var got *dataflowtest.Collected[string]
	flow := func(opts ...dataflow.ReadOption[string]) *dataflow.Flow {
		return dataflow.Define("test", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
			opts = append(opts, UntilEnd[string](), RecordTime[string](0))
			got = dataflowtest.Collect(ReadFunc(g, "in", c.Topic(topic), valueOf, opts...), "out")
		})
	}
	if err := run(t, flow()); !strings.Contains(fmt.Sprint(err), "no event time") {
		t.Errorf("got %v, want an error that the record has no event time", err)
	}
	must(t, run(t, flow(dataflow.OnError[string](dataflow.Drop))))
	if !slices.Equal(got.Values(), []string{"2"}) {
		t.Errorf("read %q, want 2", got.Values())
	}
}

// truncated is a decompressor whose input ends too early.
type truncated struct{}

func (truncated) Decompress([]byte, kgo.CompressionCodecType) ([]byte, error) { return nil, io.EOF }

// TestCorruptBatch checks that a batch whose codec returns io.EOF is neither the end of a partition nor a
// closed connection, for which the source would wait.
func TestCorruptBatch(t *testing.T) {
	t.Parallel()
	c := brokers(t)
	topic := topicOf(t, c, 1, "compression.type=gzip")
	write(t, producer(t, c), numbers(topic, 0, 1, 1))
	s := texts(c, topic)
	split := listed(t, s, operator.Site{})[0]
	s.consumer.sizer.decompressor = truncated{}
	_, err := readAll(t, openAt(t, s, split, 0))
	if errors.Is(err, io.EOF) || operator.IsUnavailable(err) || !strings.Contains(err.Error(), topic+"/0 at offset 0") {
		t.Errorf("got %v, want an error that names the batch", err)
	}
}
