package objects

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

type event struct {
	N      int
	Region string `json:",omitempty"`
}

func regionOf(e event) string { return e.Region }

// contentsOf returns the objects below a prefix, by their keys without it.
func contentsOf(t testing.TB, b Bucket, prefix string) map[string][]byte {
	t.Helper()
	c, all := library(t, b.Store), map[string][]byte{}
	for o := range c.ListObjectsIter(t.Context(), b.Name, minio.ListObjectsOptions{Prefix: prefix, Recursive: true}) {
		if strings.HasSuffix(o.Key, "/") {
			continue // SeaweedFS keeps empty directories
		}
		body, _, _, err := c.GetObject(t.Context(), b.Name, o.Key, minio.GetObjectOptions{})
		if err = errors.Join(o.Err, err); err != nil {
			t.Fatal(err)
		}
		if all[strings.TrimPrefix(o.Key, prefix)], err = io.ReadAll(body); errors.Join(err, body.Close()) != nil {
			t.Fatal(err)
		}
	}
	return all
}

// eventsIn decodes JSON lines without the code under test.
func eventsIn(t testing.TB, key string, content []byte) (events []event) {
	t.Helper()
	var in io.Reader = bytes.NewReader(content)
	var err error
	if strings.HasSuffix(key, ".gz") {
		in, err = gzip.NewReader(in)
	}
	for d := json.NewDecoder(in); err == nil && d.More(); {
		events = append(events, event{})
		err = d.Decode(&events[len(events)-1])
	}
	if err != nil {
		t.Fatalf("%s: %v", key, err)
	}
	return events
}

func TestRecordsConform(t *testing.T) {
	onStores(t, func(t *testing.T, b Bucket) {
		places := 0
		place := func(t *testing.T) dataflowtest.Output[event] {
			places++
			prefix := fmt.Sprintf("place %d/", places)
			near, store := proxied(t, b)
			return dataflowtest.Output[event]{
				Sink: func() dataflow.Sink[event] {
					return dataflowtest.SinkOf(t, func(s dataflow.Stream[event]) {
						Write(s, "out", near, format.JSONLines[event](), Prefix(prefix),
							PartitionBy("region", regionOf))
					})
				},
				Visible: func() (all []event, _ error) {
					contents := contentsOf(t, b, prefix)
					for _, key := range slices.Sorted(maps.Keys(contents)) {
						all = append(all, eventsIn(t, key, contents[key])...)
					}
					return all, nil
				},
				Refused: []event{{Region: "\xff"}, {Region: strings.Repeat("/", 100)}},
				Away: func() func() {
					store.Stop()
					return store.Start
				},
			}
		}
		record := func(i int) event { return event{i, strings.Repeat("r", 200)} } // large batches are uploaded
		dataflowtest.TestSink(t, place, record)
		dataflowtest.TestRewind(t, place, record)
	})
}

// A recordTrial calls a sink of records as the engine does.
type recordTrial struct {
	consent operator.Consent
	*trial
	bucket  Bucket
	opts    []WriteOption
	sink    dataflow.Sink[event]
	writers []dataflow.Writer[event]
	tokens  [][]byte // of the latest checkpoint, and of failed ones before it
	failed  bool     // the latest checkpoint is not durable
	durable [][]byte
	kept    []uint64 // if the flow goes back, to the first of them
	late    atomic.Int64

	remainders [][]byte // of the latest checkpoint
	uncopied   uint64
	refusal    error // of the check before the latest start
}

func newRecordTrial(t *testing.T, b Bucket, subtasks int, opts ...WriteOption) *recordTrial {
	x := &recordTrial{trial: newTrial(t, b), bucket: b, opts: opts, writers: make([]dataflow.Writer[event], subtasks)}
	x.must(x.restart())
	return x
}

func (x *recordTrial) must(err error) {
	x.t.Helper()
	if err != nil {
		x.t.Fatal(err)
	}
}

// restart resumes from the latest durable checkpoint, in a new process.
func (x *recordTrial) restart() (err error) {
	x.generation++
	x.tokens, x.failed = x.durable, false
	x.sink = dataflowtest.SinkOf(x.t, func(s dataflow.Stream[event]) {
		Write(s, "out", x.bucket, format.JSONLines[event](), x.opts...)
	})
	s, _ := operator.As[*recordSink](x.sink)
	ctx, site, r := x.t.Context(), x.site(), operator.Recovery{State: x.state, Restored: x.checkpoint}
	if x.kept != nil {
		r.Restored, r.Kept, site.Restored, site.Kept = x.kept[0], x.kept, x.kept[0], x.kept
	}
	site.Count = func(name string, n int64) {
		if name == "late" {
			x.late.Add(n)
		}
	}
	r.Consent, site.Consent = x.consent, x.consent
	x.refusal = s.Check(ctx, operator.Trial{
		State: r.State, Restored: r.Restored, Kept: r.Kept, Tokens: x.tokens, Consent: x.consent,
	})
	if err := s.Start(ctx, site); err != nil {
		return err
	}
	if err := errors.Join(s.Claim(ctx, r), x.commitAll()); err != nil {
		return err
	}
	x.must(x.refusal)
	err = s.Recover(ctx, r)
	for i := range x.writers {
		var openErr error
		x.writers[i], openErr = x.sink.Open(ctx, operator.Place{State: x.state, Generation: x.generation, Subtask: i})
		err = errors.Join(err, openErr)
	}
	return err
}

// minute returns an event time.
func minute(n int) operator.Timestamp {
	return operator.TimestampOf(time.Date(2026, 3, 1, 0, n, 0, 0, time.UTC))
}

// add writes events whose numbers are their minutes.
func (x *recordTrial) add(subtask int, minutes ...int) {
	x.t.Helper()
	b := operator.NewPool[event]().Get()
	for _, n := range minutes {
		b.Append(event{N: n}, minute(n))
	}
	x.must(x.writers[subtask].Write(x.t.Context(), b))
}

// prepare persists a checkpoint, with a barrier for each subtask.
func (x *recordTrial) prepare(barriers ...operator.Barrier) {
	x.t.Helper()
	x.checkpoint++
	if !x.failed {
		x.tokens = nil
	}
	x.failed, x.remainders = true, nil
	for i, b := range barriers {
		b.Checkpoint = x.checkpoint
		w, _ := operator.As[operator.BarrierPreparer](x.writers[i])
		p, err := w.PrepareAt(b)
		x.must(err)
		token, err := p.Persist(x.t.Context())
		x.must(err)
		x.tokens = append(x.tokens, token)
		if open, _ := p.(operator.Remainder).Remainder(); open != nil {
			x.remainders = append(x.remainders, open)
		}
	}
}

func (x *recordTrial) commitAll() error {
	x.durable, x.failed = x.tokens, false
	s, _ := operator.As[operator.GroupCommitter](x.sink)
	return s.CommitAll(x.t.Context(), x.checkpoint, []operator.Output{{Tokens: x.tokens, Uncopied: x.uncopied}})
}

func (x *recordTrial) complete(barriers ...operator.Barrier) {
	x.t.Helper()
	x.prepare(barriers...)
	x.must(x.commitAll())
}

var objectsName = regexp.MustCompile(`out-state-[-\d]+\.jsonl(\.gz)?$`)

// want checks the visible objects, each as its directory with its numbers, and the number of temporary ones.
func (x *recordTrial) want(temporary int, objects ...string) {
	x.t.Helper()
	var got []string
	contents := contentsOf(x.t, x.bucket, "")
	for _, key := range slices.Sorted(maps.Keys(contents)) {
		if strings.HasPrefix(key, "_temporary/") {
			temporary--
			continue
		}
		text := objectsName.ReplaceAllString(key, "")
		for _, e := range eventsIn(x.t, key, contents[key]) {
			text += fmt.Sprint(" ", e.N)
		}
		got = append(got, strings.TrimPrefix(strings.TrimSpace(text), "date=2026-03-01/"))
	}
	if !slices.Equal(got, objects) || temporary != 0 {
		x.t.Fatalf("the bucket has %q and %d temporary objects too many, want %q", got, -temporary, objects)
	}
}

var running = operator.Barrier{Watermark: operator.MinTimestamp}

func TestRolling(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		const line = len(`{"N":1}` + "\n")
		x := newRecordTrial(t, b, 1, Roll(int64(4*line), time.Hour), Compress(file.Gzip))
		x.add(0, 1, 2)
		x.complete(running)
		x.complete(running)
		x.add(0, 3)
		x.prepare(running) // it fails
		x.want(2)
		x.add(0, 4)
		x.prepare(running)
		x.want(2)
		x.must(x.commitAll())
		x.want(0, "1 2 3 4")

		// A restart finishes the object with the pieces of the durable checkpoint, once.
		x.add(0, 5)
		x.prepare(running)
		x.add(0, 6)
		x.complete(running)
		x.add(0, 7)
		x.prepare(running)
		x.want(3, "1 2 3 4")
		for range 2 {
			x.dir = t.TempDir() // on another machine
			x.must(x.restart())
			x.want(0, "1 2 3 4", "5 6")
		}

		x.add(0, 7)
		x.complete(operator.Barrier{Savepoint: true})
		x.add(0, 8)
		x.complete(running)
		x.complete(operator.Barrier{Last: true})
		x.want(0, "1 2 3 4", "5 6", "7", "8")
	})
}

// TestResumeFromRemainders resumes from a bucket that is behind, and has an object as open that a consumer has taken.
func TestResumeFromRemainders(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		x := newRecordTrial(t, b, 2, PartitionByTime(time.Hour), MarkSuccess(), Roll(1<<20, time.Hour))
		ahead := operator.Barrier{Watermark: minute(70)}
		x.add(0, 1, 61)
		x.complete(ahead, running)
		head := x.remainders
		x.complete(ahead, running)
		if !slices.EqualFunc(x.remainders, head, bytes.Equal) {
			t.Errorf("the remainders of an idle flow have changed from %q to %q", head, x.remainders)
		}

		x.uncopied = x.checkpoint + 1
		x.add(0, 62)
		x.complete(operator.Barrier{Savepoint: true}, running)
		x.want(3, "hour=00/ 1", "hour=01/ 61 62") // a piece and two notes
		for key := range contentsOf(t, b, "date=") {
			x.must(library(t, b.Store).RemoveObject(t.Context(), b.Name, "date="+key, minio.RemoveObjectOptions{}))
		}

		// The first hour gets no mark, although the only token is of a subtask that has passed it.
		x.durable, x.uncopied, x.dir = head, 0, t.TempDir()
		x.must(x.restart())
		x.want(2, "hour=01/ 61")

		// Pieces go when the bucket has caught up.
		x.add(0, 63)
		x.complete(running, running)
		x.uncopied = x.checkpoint + 1
		x.complete(operator.Barrier{Savepoint: true}, running)
		x.want(3, "hour=01/ 61", "hour=01/ 63")
		x.uncopied++
		x.complete(running, running)
		x.want(2, "hour=01/ 61", "hour=01/ 63")
	})
}

// TestPiecesGoInBatches also has stores that lack the request, or fail for single keys.
func TestPiecesGoInBatches(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		for name, batch := range map[string]func(http.ResponseWriter, *http.Request, http.Handler){
			"":            func(w http.ResponseWriter, r *http.Request, store http.Handler) { store.ServeHTTP(w, r) },
			"bad request": answer(http.StatusBadRequest, "InvalidArgument"),
			"not allowed": answer(http.StatusMethodNotAllowed, "MethodNotAllowed"),
			"errors in 200": func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
				fmt.Fprint(w, "<DeleteResult><Error><Key/><Code>ServiceUnavailable</Code></Error></DeleteResult>")
			},
		} {
			var singles atomic.Int32
			own := newBucket(t, b.Store)
			near := behindGateway(t, own, func(w http.ResponseWriter, r *http.Request, s http.Handler) {
				if r.Method == http.MethodDelete {
					singles.Add(1)
				}
				if r.URL.Query().Has("delete") {
					batch(w, r, s)
				} else {
					s.ServeHTTP(w, r)
				}
			})
			x := newRecordTrial(t, near, 1, Roll(1<<20, time.Hour))
			for n := range 3 {
				x.add(0, n)
				x.complete(running)
			}
			x.complete(operator.Barrier{Last: true})
			x.want(0, "0 1 2")
			if name == "" && singles.Load() > 0 {
				t.Errorf("%d pieces were deleted one by one", singles.Load())
			}
		}
	})
}

// TestLostPieces has a lifecycle rule delete a piece while the flow is down, and follows the advice of the error.
func TestLostPieces(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		x := newRecordTrial(t, b, 1, Roll(1<<20, time.Hour))
		for n := range 2 {
			x.add(0, n)
			x.complete(running)
		}
		piece := slices.Max(slices.Collect(maps.Keys(contentsOf(t, b, ""))))
		x.must(library(t, b.Store).RemoveObject(t.Context(), b.Name, piece, minio.RemoveObjectOptions{}))
		if err := x.restart(); !operator.IsPermanent(err) || !strings.Contains(err.Error(), "objects.SkipLost") {
			t.Fatalf("got %v, want a permanent error with a remedy", err)
		}
		x.want(1)
		x.opts = append(x.opts, SkipLost())
		x.must(x.restart())
		x.want(0)
	})
}

func TestSuccess(t *testing.T) {
	t.Parallel()
	at := func(n int) operator.Barrier { return operator.Barrier{Watermark: minute(n)} }
	onStores(t, func(t *testing.T, b Bucket) {
		x := newRecordTrial(t, b, 2, PartitionByTime(time.Hour), MarkSuccess(), Roll(1<<20, time.Hour))
		x.add(0, 58, 61, 59, 62) // both hours stay open
		x.add(1, 57)
		x.complete(at(59), at(50))
		x.want(3)
		x.complete(at(60), at(59))
		x.want(3, "hour=00/ 58 59")

		// No token of the latest checkpoint names the first hour, and it must still get its mark.
		x.complete(at(60), operator.Barrier{Watermark: minute(59), Savepoint: true})
		x.complete(at(60), at(59))
		x.must(x.restart())
		x.want(2, "hour=00/ 58 59", "hour=00/ 57", "hour=01/ 61 62")
		x.complete(at(70), at(70))
		x.want(1, "hour=00/_SUCCESS", "hour=00/ 58 59", "hour=00/ 57", "hour=01/ 61 62")

		// Late records share an object.
		x.add(1, 119)
		for n := range 2 {
			x.add(0, n)
			x.complete(at(130), at(130))
		}
		x.want(2, "hour=00/_SUCCESS", "hour=00/ 58 59", "hour=00/ 57",
			"hour=01/_SUCCESS", "hour=01/ 61 62", "hour=01/ 119")
		end := operator.Barrier{Watermark: operator.MaxTimestamp, Last: true}
		x.complete(end, end)
		x.want(0, "hour=00/_SUCCESS", "hour=00/ 58 59", "hour=00/ 57", "hour=00/ 0 1",
			"hour=01/_SUCCESS", "hour=01/ 61 62", "hour=01/ 119")
		if n := x.late.Load(); n != 2 {
			t.Errorf("%d records were counted as late, want 2", n)
		}
	})
}

// TestSuccessComesLast lets the store refuse an object. Its period must get no mark.
func TestSuccessComesLast(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		var refuses atomic.Bool
		near := behindGateway(t, b, func(w http.ResponseWriter, r *http.Request, store http.Handler) {
			if refuses.Load() && isPut(r) && strings.HasSuffix(r.URL.Path, "-001.jsonl") {
				answer(http.StatusForbidden, accessDenied)(w, r, store)
				return
			}
			store.ServeHTTP(w, r)
		})
		x := newRecordTrial(t, near, 2, MarkSuccess())
		x.add(1, 2)
		end := operator.Barrier{Watermark: operator.MaxTimestamp, Last: true}
		x.prepare(end, end)
		refuses.Store(true)
		if x.commitAll() == nil {
			t.Fatal("the commit has succeeded")
		}
		x.want(0)
		refuses.Store(false)
		x.must(x.restart())
		x.want(0, "_SUCCESS", "2")
	})
}

func TestAnotherRun(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		x := newRecordTrial(t, b, 1)
		x.add(0, 1)
		x.complete(running)
		x.state, x.checkpoint, x.durable = "other", 0, nil
		if err := x.restart(); !operator.IsPermanent(err) || !strings.Contains(err.Error(), "another prefix") {
			t.Errorf("got %v, want a permanent error with a remedy", err)
		}
		wantRemedy(t, x.refusal, "another prefix")
		x.opts = append(x.opts, Prefix("other"))
		x.must(x.restart())
	})
}

// wantRemedy checks that an error is permanent and has some advice.
func wantRemedy(t *testing.T, err error, advice string) {
	t.Helper()
	if !operator.IsPermanent(err) || !strings.Contains(err.Error(), advice) {
		t.Fatalf("got %v, want a permanent error with %q", err, advice)
	}
}

// TestGoingBack resumes from a checkpoint with an open object and from a savepoint, and follows the errors' advice.
func TestGoingBack(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		roll := Roll(1<<20, time.Hour)
		x, tokens := newRecordTrial(t, b, 1, roll), map[uint64][][]byte{}
		for i, barrier := range []operator.Barrier{{Savepoint: true}, running, {Last: true}} {
			x.add(0, i+1)
			x.complete(barrier)
			tokens[x.checkpoint] = x.durable
		}
		from := func(n uint64, opts ...WriteOption) error {
			x.durable, x.kept, x.opts = tokens[n], []uint64{n, 3}, append(opts, roll)
			return x.restart()
		}
		wantRemedy(t, from(2), "roll back to a savepoint")
		wantRemedy(t, x.refusal, "")
		x.must(from(2, AllowRepeats()))
		x.consent.Repeats = true
		x.must(errors.Join(from(2), from(1)))
		x.consent.Repeats = false
		wantRemedy(t, from(1), "move away the objects of all checkpoints after 1")
		wantRemedy(t, x.refusal, "start with -from 1 -allow-repeats")
		x.must(from(1, Prefix("other")))
		x.want(0, "1", "2 3")

		later := slices.Max(slices.Collect(maps.Keys(contentsOf(t, b, ""))))
		x.must(library(t, b.Store).RemoveObject(t.Context(), b.Name, later, minio.RemoveObjectOptions{}))
		x.must(from(1))
		x.add(0, 2, 3, 4)
		x.complete(running)
		x.complete(operator.Barrier{Last: true})
		x.want(0, "1", "2 3 4")
	})
}

// TestRefusedObject has a policy that drops records. It must not drop a whole object.
func TestRefusedObject(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		x := newRecordTrial(t, behindGateway(t, b, func(w http.ResponseWriter, r *http.Request, store http.Handler) {
			if isPut(r) {
				answer(http.StatusBadRequest, "XMinioParentIsObject")(w, r, store)
				return
			}
			store.ServeHTTP(w, r)
		}), 1)
		x.add(0, 1, 2)
		x.prepare(running)
		wantRemedy(t, x.commitAll(), "objects.SkipLost")
		x.opts = append(x.opts, SkipLost())
		x.must(x.restart())
	})
}

// TestPartitionsInKeys writes partitions with odd values, and reads them back.
func TestPartitionsInKeys(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		values := []string{"", "..", "50% + more", "NULL", "a/b", "k=v", "ä:\\"}
		dataflowtest.Run(t, func(g *dataflow.Graph) {
			Write(dataflowtest.FromSlice(g, "in", values), "out", b, textLines, PartitionBy("p", strings.Clone))
		})
		var out *dataflowtest.Collected[string]
		dataflowtest.Run(t, func(g *dataflow.Graph) {
			fromKey := FromPartition("p", func(line *string, value string) { *line = value })
			out = dataflowtest.Collect(Read(g, "in", b.At(""), textLines, fromKey), "out")
		})
		if got := slices.Sorted(slices.Values(out.Values())); !slices.Equal(got, values) {
			t.Errorf("got %q, want %q", got, values)
		}
	})
}

func TestRoller(t *testing.T) {
	start := time.Unix(0, 0)
	r := roller{rolling: rolling{size: 10, age: time.Minute}}
	roll := func(seconds int, arrivals ...arrival) (got []string) {
		now := start.Add(time.Duration(seconds) * time.Second)
		for _, a := range r.roll(arrivals, now, now, running) {
			got = append(got, fmt.Sprintf("%s%d: %d+[%d:%d] %v", a.dir, a.number, a.pieces, a.from, a.to, a.finishes))
		}
		return got
	}
	for i, c := range [][2][]string{
		{roll(0, arrival{dir: "a", sizes: []int64{1, 2}}), {"a1: 0+[0:2] false"}},
		{roll(1), {"a1: 1+[0:0] false"}},
		{
			roll(2, arrival{dir: "a", sizes: []int64{3, 4, 20, 5}}),
			{"a1: 1+[0:2] true", "a2: 0+[2:3] true", "a3: 0+[3:4] false"},
		},
		{roll(61, arrival{dir: "b", sizes: []int64{1}}), {"b4: 0+[0:1] false", "a3: 1+[0:0] false"}},
		{roll(62), {"b4: 1+[0:0] false", "a3: 1+[0:0] true"}},
	} {
		if !slices.Equal(c[0], c[1]) {
			t.Errorf("step %d: got %q, want %q", i, c[0], c[1])
		}
	}

	var many []arrival
	for i := range 3 * maxOpen {
		many = append(many, arrival{dir: fmt.Sprint("c", i), sizes: []int64{1}})
	}
	if got := roll(63, many...); len(got) != len(many)+1 || len(r.open) != maxOpen || r.open["b"] != nil {
		t.Errorf("got %d actions and %d open objects, want one for each and the latest %d", len(got),
			len(r.open), maxOpen)
	}
}

func TestPeriods(t *testing.T) {
	at := operator.TimestampOf(time.Date(1969, 12, 31, 23, 50, 0, 0, time.UTC))
	for length, want := range map[time.Duration]string{
		day: "date=1969-12-31/", 6 * time.Hour: "date=1969-12-31/hour=18/",
		90 * time.Minute: "date=1969-12-31/hour=22/of_hour_=30/",
	} {
		p := (&recordOptions{period: length, timeNames: [3]string{2: "of_hour_"}}).periodAt(at)
		if noted, _ := parseNote(noteKey("", p)); p != (period{want, 0}) || !reflect.DeepEqual(noted, p) {
			t.Errorf("%v: got %+v, noted as %+v, want %s", length, p, noted, want)
		}
	}
}

func TestHiddenColumns(t *testing.T) {
	type Stay struct{ Date time.Time }
	type booking struct {
		Stay   `csv:"-"`
		Length float64 `json:"HOUR,omitempty" csv:"hour"`
		Minute int     `json:"-" csv:"-"`
		Region string
	}
	b, byRegion := Store{Endpoint: "http://127.0.0.1:1"}.Bucket("b"), func(booking) string { return "" }
	lines, minutes := format.JSONLines[booking](), PartitionByTime(time.Minute)
	for _, c := range []struct {
		format format.File[booking]
		opts   []WriteOption
		want   string
	}{
		{lines, []WriteOption{minutes}, "Date HOUR"},
		{format.Lines(format.JSON[booking](), ".json"), []WriteOption{PartitionByTime(day)}, "Date"},
		{format.CSVFile[booking](), []WriteOption{minutes, PartitionBy("region", byRegion)}, "hour Region"},
		{lines, []WriteOption{minutes, TimeNames("dt", "hr"), PartitionBy("area", byRegion)}, ""},
	} {
		flow := dataflow.Define("test", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
			Write(Read(g, "in", b.At("in"), lines), "out", b, c.format, append(c.opts, Prefix("out"))...)
		})
		g, err := flow.Build(flow.Params())
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, w := range g.Warnings {
			_, rest, _ := strings.Cut(w.Text, "hide the column ")
			got = append(got, strings.Split(rest, ":")[0])
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("got %v, want warnings of %q", g.Warnings, c.want)
		}
	}
}

func TestRecordMistakes(t *testing.T) {
	b, lines := Store{Endpoint: "http://127.0.0.1:1"}.Bucket("b"), format.JSONLines[event]()
	for want, opts := range map[string][]WriteOption{
		"divide a day":               {PartitionByTime(7 * time.Hour)},
		`two partitions called "da`:  {PartitionByTime(day), PartitionBy("date", regionOf)},
		"the function takes a int":   {PartitionBy("n", func(int) string { return "" })},
		"want a name of letters":     {PartitionBy("a/b", regionOf)},
		`two partitions called "ho`:  {PartitionByTime(time.Hour), TimeNames("hour")},
		"one to three names":         {PartitionByTime(day), TimeNames("a=b")},
		"needs objects.PartitionByT": {TimeNames("day")},
		"both above 0":               {Roll(0, time.Hour)},
		"only to objects.WriteFile":  {KeepOthers()},
		"change the prefix":          {Prefix("/out")},
		"reads":                      {Prefix("in/more")},
	} {
		flow := dataflow.Define("test", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
			Write(Read(g, "in", b.At("in"), lines), "out", b, lines, opts...)
		})
		if _, err := flow.Build(flow.Params()); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
