package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/prometheus/procfs"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/test/measure"
	"github.com/flyball-stream/flyball/test/measure/rig"
)

const (
	goal      = 20 * time.Millisecond
	period    = 10 * time.Millisecond // mean time between two changes
	hotKeys   = 100                   // the keys that change, in turns
	textBytes = 40
	// lookPeriod is the time between two looks at something that is awaited, and not timed.
	lookPeriod = 5 * time.Millisecond
)

// A job is a process of the flow, with the connection that drives it.
type job struct {
	*rig.Rig
	url   string
	pid   int
	bound uint64 // of its memory, as it has printed
	conn  net.Conn
	http  *http.Client
	gaps  *rand.Rand

	sent      int64   // number of the latest record
	want      replica // the hot keys after that record
	committed atomic.Int64
	ended     atomic.Bool
	commits   timer
}

var (
	addressText = regexp.MustCompile(`at (http://[0-9.:]+)/`)
	boundText   = regexp.MustCompile(`memory bound ([0-9.]+ [A-Za-z]+)`)
)

// startJob starts the flow with further flags, and loads some rows. The caller closes the job.
func startJob(ctx context.Context, dir string, rows int, flags ...string) (*job, error) {
	r, err := rig.New(dir)
	if err != nil {
		return nil, err
	}
	j := &job{Rig: r, http: &http.Client{Transport: &http.Transport{}}, gaps: rand.New(rand.NewPCG(1, 2))}
	if err = j.start(ctx, flags); err == nil {
		err = j.load(ctx, rows, textBytes)
	}
	if err != nil {
		j.close()
		return nil, err
	}
	return j, nil
}

func (j *job) start(ctx context.Context, flags []string) error {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return err
	}
	defer l.Close()
	c, err := j.Start(ctx, append([]string{
		"run", "-driver", l.Addr().String(), "-state", "state", "-http", "127.0.0.1:0", "-latency", goal.String(),
		"-restart-attempts", "0", "-verbose",
	}, flags...)...)
	if err != nil {
		return err
	}
	j.pid = c.Process.Pid
	_ = l.SetDeadline(time.Now().Add(time.Minute)) // the listener is open
	if j.conn, err = l.Accept(); err != nil {
		return fmt.Errorf("wait for the flow: %w; it has printed:\n%s", err, j.Log())
	}
	go j.readReceipts()
	return j.await(ctx, "the flow prints its address", func() bool {
		said := j.Log()
		address, bound := addressText.FindStringSubmatch(said), boundText.FindStringSubmatch(said)
		if address != nil && bound != nil {
			j.url = address[1]
			j.bound, _ = humanize.ParseBytes(bound[1]) // the flow has written it with this package
		}
		return j.url != ""
	})
}

func (j *job) close() {
	j.Close()
	j.http.CloseIdleConnections()
	if j.conn != nil {
		_ = j.conn.Close() // the other end is gone
	}
}

func (j *job) readReceipts() {
	defer j.ended.Store(true)
	var r receipt
	for in := bufio.NewReader(j.conn); binary.Read(in, binary.BigEndian, &r) == nil; j.committed.Store(r.N) {
		j.commits.record(r.At, r.Committed)
	}
}

// await waits for an event, unless the flow ends.
func (j *job) await(ctx context.Context, event string, isDone func() bool) error {
	return j.Await(ctx, event, lookPeriod, func() (bool, error) {
		if j.ended.Load() {
			return false, fmt.Errorf("the flow has ended:\n%s", j.Log())
		}
		return isDone(), nil
	})
}

// send numbers a record, and writes it.
func (j *job) send(to io.Writer, r record) error {
	j.sent++
	r.N = j.sent
	if r.Key < hotKeys {
		j.want.apply(r)
	}
	var b [recordBytes]byte
	_, err := to.Write(r.appendTo(b[:0]))
	return err
}

// settle waits for the commit of the latest record, which must be timed.
func (j *job) settle(ctx context.Context) error {
	return j.await(ctx, "all records are committed", func() bool { return j.committed.Load() == j.sent })
}

// load sets the rows of the first keys, and waits for their commit.
func (j *job) load(ctx context.Context, rows int, text int64) error {
	out := bufio.NewWriter(j.conn)
	for key := range int64(rows) {
		r := record{Key: key, Text: text}
		if key == int64(rows)-1 {
			r.At = time.Now().UnixNano()
		}
		_ = j.send(out, r) // Flush returns the error
	}
	if err := out.Flush(); err != nil {
		return fmt.Errorf("load rows: %w; the flow has printed:\n%s", err, j.Log())
	}
	return j.settle(ctx)
}

// isDeletable reports whether the row of a key is deleted now and then. Lookups leave these keys out.
func isDeletable(key int64) bool { return key%10 == 9 }

// change changes the hot keys for some time, and returns the delays of the commits. It polls each record whose number
// is a multiple of every until a lookup shows it, or none if every is 0. The gaps between records are random, so that
// they keep no phase with commits.
func (j *job) change(ctx context.Context, length time.Duration, every int64) (t turn, err error) {
	count := int(length / period)
	probes, polled := make(chan record, count), make(chan error, 1)
	go func() { polled <- j.poll(ctx, probes, &t) }()
	j.commits.begin()
	for due := time.Now(); count > 0 && err == nil && ctx.Err() == nil; count-- {
		due = due.Add(period/2 + time.Duration(j.gaps.Int64N(int64(period))))
		env.Wait(ctx, time.Until(due))
		r := record{N: j.sent + 1, Key: j.sent % hotKeys, At: time.Now().UnixNano(), Text: textBytes}
		if isDeletable(r.Key) && r.N%3 == 0 {
			r.Text = deletion
		}
		if err = j.send(j.conn, r); err == nil && every > 0 && r.N%every == 0 && !isDeletable(r.Key) {
			probes <- r
		}
	}
	close(probes)
	err = errors.Join(err, <-polled, j.settle(ctx))
	t.Commit = j.commits.delays()
	return t, err
}

// poll looks each record up without a pause, until the table has it. It sets the fields Lookup and Poll of t.
func (j *job) poll(ctx context.Context, probes <-chan record, t *turn) error {
	var lookups, polls timer
	lookups.begin()
	polls.begin()
	for r := range probes {
		for shown := int64(0); shown < r.N; {
			began := time.Now().UnixNano()
			text, err := j.get(ctx, fmt.Sprintf("/tables/%s/%d", table, r.Key))
			if err != nil {
				return err
			}
			polls.record(began, time.Now().UnixNano())
			shown, _ = nextNumber(text)
		}
		lookups.record(r.At, time.Now().UnixNano())
	}
	t.Lookup, t.Poll = lookups.delays(), polls.delays()
	return nil
}

// open returns the body of a successful request.
func (j *job) open(ctx context.Context, c *http.Client, path string) (io.ReadCloser, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, j.url+path, nil)
	if err != nil {
		return nil, err
	}
	response, err := c.Do(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		defer response.Body.Close()
		text, _ := io.ReadAll(response.Body) // the status is the error
		return nil, fmt.Errorf("GET %s: %s: %s", path, response.Status, text)
	}
	return response.Body, nil
}

func (j *job) get(ctx context.Context, path string) ([]byte, error) {
	body, err := j.open(ctx, j.http, path)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return io.ReadAll(body)
}

// liveBytes returns the size of the job's stacks, and that of its heap after collections, which may shrink stacks.
func (j *job) liveBytes(ctx context.Context) (float64, error) {
	stacks, err := j.metric(ctx, "go_memstats_stack_inuse_bytes")
	for i := 0; i < 2 && err == nil; i++ { // the second one empties the pools
		_, err = j.get(ctx, "/debug/pprof/heap?gc=1")
	}
	heap, heapErr := j.metric(ctx, "go_memstats_heap_alloc_bytes")
	return stacks + heap, errors.Join(err, heapErr)
}

// metric returns a metric without labels.
func (j *job) metric(ctx context.Context, name string) (float64, error) {
	text, err := j.get(ctx, "/metrics")
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(text), "\n"+name+" ")
	value, _, _ := strings.Cut(rest, "\n")
	return strconv.ParseFloat(value, 64)
}

// meterCPU returns a function that sets the fields JobCPUs and ClientCPUs of a turn to the use since this call.
func (j *job) meterCPU() (end func(*turn) error) {
	began := time.Now()
	job, clients, err := j.cpuTimes()
	return func(t *turn) error {
		jobNow, clientsNow, errNow := j.cpuTimes()
		seconds := time.Since(began).Seconds()
		t.JobCPUs, t.ClientCPUs = (jobNow-job)/seconds, (clientsNow-clients)/seconds
		return errors.Join(err, errNow)
	}
}

func (j *job) cpuTimes() (job, clients float64, err error) {
	p, err := procfs.NewProc(j.pid)
	if err != nil {
		return 0, 0, err
	}
	stat, err := p.Stat()
	clients, clientErr := measure.CPUTime()
	return stat.CPUTime(), clients, errors.Join(err, clientErr)
}

// delays has quantiles in milliseconds.
type delays struct{ P50, P99 float64 }

// A timer records the delays of records that were sent since its beginning. It is safe for concurrent use.
type timer struct {
	mu      sync.Mutex
	from    int64 // 0 before the first beginning
	latency measure.Latency
}

func (t *timer) begin() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.latency, t.from = measure.NewLatency(), time.Now().UnixNano()
}

func (t *timer) record(sent, seen int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.from != 0 && sent >= t.from {
		t.latency.Record(time.Duration(seen - sent))
	}
}

func (t *timer) delays() delays {
	t.mu.Lock()
	defer t.mu.Unlock()
	return delays{t.latency.Quantile(50), t.latency.Quantile(99)}
}
