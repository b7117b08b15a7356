//go:build system

package bucket

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/snapshot/remote"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/blob/blobtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/memdb"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// A setup describes a job whose store is a database, and the failover of that.
type setup struct {
	hasLog bool // the job commits between its checkpoints
	hasDir bool // its state directory outlives a process
	// isShared says that the sink is in the database, and the source can deliver again. Otherwise the sink is elsewhere,
	// and the source discards acknowledged input.
	isShared      bool
	spills        bool // the output of a commit does not fit into memory
	isSynchronous bool
	failover
}

type failover struct {
	point int // counts the beginnings and ends of requests
	lag   int // writes that are lost
	fate  fate
}

// A fate is the effect of a failover on the leader.
type fate string

const (
	lives fate = "lives"
	dies  fate = "dies"
	hangs fate = "hangs" // until a standby has had the time to take over
)

var fates = []fate{lives, dies, hangs}

func (s setup) String() string {
	var words []string
	for word, has := range map[string]bool{
		"log": s.hasLog, "directory": s.hasDir, "shared": s.isShared, "elsewhere": !s.isShared, "spill": s.spills,
		"synchronous": s.isSynchronous, fmt.Sprint("lag=", s.lag): s.lag > 0, string(s.fate): s.fate != "",
	} {
		if has {
			words = append(words, word)
		}
	}
	slices.Sort(words)
	return strings.Join(words, ",")
}

// The input has a number for each tenth of a second. The first process of a story is stopped after firstRun.
const (
	numbers, numberKeys = 10, 3
	firstRun            = 450 * time.Millisecond
)

// A site has all that outlives the processes of such a job.
type site struct {
	setup
	t        *testing.T
	objects  *blobtest.Memory
	db       *memdb.DB
	source   *queue
	outside  *outside
	interval time.Duration
	dir      string
	remedies int // that a person has followed

	mu          sync.Mutex
	requests    []string // by point, from 1
	lost        int
	hadDoubt    bool   // before the failover
	hasDoubt    bool   // after it
	left        uint64 // the checkpoint that it has left
	hanging     chan struct{}
	awake       chan struct{}
	generations []uint64
	log         strings.Builder
}

func inSite(t *testing.T, s setup, f func(*site)) (x *site) {
	virtual.Test(t, func(t *testing.T) {
		x = &site{
			setup: s, t: t, objects: blobtest.NewMemory(), source: &queue{total: numbers},
			interval: 300 * time.Millisecond, hanging: make(chan struct{}), awake: make(chan struct{}),
		}
		x.db, x.outside = memdb.New("main", x.objects), &outside{t: t, pieces: map[uint64]string{}}
		if s.isSynchronous {
			x.db.Synchronize()
		}
		if s.hasDir {
			x.dir = t.TempDir()
		}
		t.Cleanup(func() {
			if t.Failed() {
				t.Logf("%v: %d writes were lost at point %d\n%s", s, x.lost, s.point, &x.log)
			}
		})
		f(x)
	})
	return x
}

// Write takes the log of the processes.
func (x *site) Write(p []byte) (int, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.log.Write(p)
}

// tell plays the story of a set-up: one process is stopped, and others go on until the input has ended.
func tell(t *testing.T, s setup) (x *site) {
	t.Run(fmt.Sprint(s.point), func(t *testing.T) {
		x = inSite(t, s, func(x *site) {
			p := x.start(actors.Config{})
			time.AfterFunc(firstRun, func() {
				p.isStopped.Store(true)
				p.stop()
			})
			x.supervise(p)
			x.checkHistory()
		})
	})
	return cmp.Or(x, new(site))
}

// tellAt tells a story for each point whose request begins with a prefix, with the failover at that point.
func tellAt(t *testing.T, s setup, prefix string) {
	for i, request := range tell(t, s).requests {
		if strings.HasPrefix(request, prefix) {
			s.point = i + 1
			tell(t, s)
		}
	}
	if s.point == 0 {
		t.Errorf("%v: there is no request %q", s, prefix)
	}
}

// A row is a result with some padding.
type row struct {
	Count count
	Pad   string
}

// start starts a process. Of cfg it uses From, Consent, Dir and the store.
func (x *site) start(cfg actors.Config) *process {
	time.Sleep(10 * time.Millisecond) // generations come from the clock
	p := &process{w: &world{t: x.t}, link: &link{}, done: make(chan struct{})}
	conn := x.db.Connect(func(ctx context.Context, request string, isDone bool) error {
		return x.pass(ctx, p, request, isDone)
	})
	if cfg.Bucket == nil {
		cfg.Bucket = &actors.Bucket{Store: memdb.Cheap{Conn: conn}}
	}
	cfg.Bucket.URL, cfg.Bucket.AllowRepeats = url, cfg.Consent.Repeats
	cfg.Dir, cfg.CheckpointInterval, cfg.SkipUnchanged = cmp.Or(cfg.Dir, x.dir), x.interval, true
	cfg.Parallelism, cfg.Logger = 1, slog.New(slog.NewTextHandler(x, nil))
	if x.hasLog {
		cfg.CommitGap = 20 * time.Millisecond
	}
	cfg.Logger.Info("start", "from", cfg.From, "consent", cfg.Consent)

	g, err := dataflow.Define("count", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		sink, pad := x.outside.sink(), ""
		if x.isShared {
			sink = memdb.Sink[row](conn, "out")
		}
		if x.spills {
			sink, pad = cramped{sink}, strings.Repeat("x", 256<<10)
		}
		in := dataflow.Read(g, "in", &input{queue: x.source, x: x})
		byKey := dataflow.KeyBy(in, "by-key", func(i int64) int64 { return i % numberKeys })
		counts := dataflow.Rolling(byKey, "count", agg.Count[int64]())
		dataflow.Write(dataflow.Map(counts, "pad", func(c count) row { return row{c, pad} }), "out", sink)
	}).Build(&struct{}{})
	if err == nil {
		p.Job, err = actors.New(g, cfg)
	}
	if err != nil {
		x.t.Fatal(err)
	}
	p.run()
	return p
}

// pass is the hook of a process for its requests.
func (x *site) pass(ctx context.Context, p *process, request string, isDone bool) error {
	if p.link.isCut.Load() {
		return errCut
	}
	x.mu.Lock()
	if isDone {
		request += ", done"
	}
	x.requests = append(x.requests, request)
	isNow := len(x.requests) == x.point
	if isNow {
		fmt.Fprintln(&x.log, "at", request)
	}
	x.mu.Unlock()
	if isNow {
		x.failOver(p)
	}
	if p.hangs.Load() {
		select {
		case <-x.awake:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	switch {
	case p.link.isCut.Load():
		return errCut
	case isNow && isDone && x.point%4 == 0: // the answer is lost with the primary
		return errAway
	}
	return nil
}

// failOver fails the database over under a leader.
func (x *site) failOver(p *process) {
	x.mu.Lock()
	defer x.mu.Unlock()
	switch x.fate {
	case dies:
		p.link.isCut.Store(true)
		p.Cancel()
	case hangs:
		p.hangs.Store(true)
		close(x.hanging)
	}
	x.hadDoubt = x.has("doubts/")
	x.lost = x.db.FailOver(x.db.Writes() - x.lag)
	_, s := x.survey()
	x.hasDoubt, x.left = x.has("doubts/"), s.Newest()
	fmt.Fprintln(&x.log, "failover, which leaves", slices.Sorted(maps.Keys(x.objects.Objects())))
}

func (x *site) has(dir string) bool {
	for name := range x.objects.Objects() {
		if strings.HasPrefix(name, dir) {
			return true
		}
	}
	return false
}

// mayGoUnnoticed reports whether the failover has taken the doubt, and no process has lived to tell of it.
func (x *site) mayGoUnnoticed() bool {
	return x.lost > 0 && !x.hasDoubt && (x.fate != lives || !x.hadDoubt)
}

// mayNeedPerson reports whether the story gives a reason to refuse a start.
func (x *site) mayNeedPerson() bool {
	if !x.isShared {
		return x.lost > 0 || (x.fate == dies || x.fate == hangs) && !x.isSynchronous
	}
	if x.lost == 0 || !x.hasDir {
		return false
	}
	// A directory that does not depend on the store's log is state elsewhere.
	_, all, _ := snapshot.ReadManifests(x.dir)
	return len(all) > 0 && !all[len(all)-1].HasLogInBucket() || x.left == 0 || x.mayGoUnnoticed()
}

// await waits for the end of the leader, and returns it. If it hangs, a standby starts beside it and takes its place.
func (x *site) await(p *process) *process {
	select {
	case <-p.done:
	case <-x.hanging:
	case <-time.After(time.Hour):
	}
	if !p.hangs.Load() {
		p.wait()
		return p
	}
	x.hanging = nil
	var cfg actors.Config
	if x.hasDir {
		cfg.Dir = x.t.TempDir()
	}
	standby := x.start(cfg)
	time.Sleep(250 * time.Millisecond)
	close(x.awake)
	fmt.Fprintln(x, "the old leader has ended:", p.wait()) // it may have mixed up what it has read before and after
	if err := standby.wait(); errors.Is(err, remote.ErrFenced) || errors.Is(err, remote.ErrContended) {
		standby.err = nil // the old one had not claimed the store yet
	} else {
		x.dir = cfg.Dir
	}
	return standby
}

// remedies matches the first remedy in an error. That for lost pieces of a sink elsewhere has no number.
var remedies = regexp.MustCompile(`-from (\d+)((?: -allow-\w+)*)|an earlier checkpoint with -from|with new state`)

// judge fails the test unless the story explains the end of a process. It returns the flags of the remedy, or nil if a
// restart is enough. Flags without From end the story.
func (x *site) judge(p *process) *actors.Config {
	err := p.wait()
	fmt.Fprintln(x, "end:", err)
	isFirstRequest := errors.Is(err, errAway) && p.Stats().Checkpoints.Completed == 0 // its address may be wrong
	if err == nil || p.link.isCut.Load() || p.isStopped.Load() && x.point > 0 || isFirstRequest {
		return nil
	}
	if !x.isShared && x.mayGoUnnoticed() {
		return &actors.Config{}
	}
	found := remedies.FindStringSubmatch(err.Error())
	if found == nil || !x.mayNeedPerson() {
		x.t.Fatalf("a process has failed: %v", err)
	}
	switch {
	case found[1] != "":
	case x.left > 1 && found[0] == "with new state":
		x.t.Fatalf("the store has checkpoint %d, and the flow has to start over: %v", x.left, err)
	case found[0] == "with new state":
		return &actors.Config{}
	default:
		return &actors.Config{From: x.left, Consent: operator.Consent{Repeats: true}}
	}
	from, _ := strconv.ParseUint(found[1], 10, 64) // it has only digits
	return &actors.Config{From: from, Consent: operator.Consent{
		Repeats: strings.Contains(found[2], "-allow-repeats"), Gaps: strings.Contains(found[2], "-allow-gaps"),
	}}
}

// supervise starts one process after the other, until the flow is finished. It follows the remedy of a refused start,
// but first tries without it. Two replicas may get in each other's way, so their remedies do not count.
func (x *site) supervise(p *process) {
	var flags actors.Config
	for range 10 {
		isAlone := x.fate != hangs || x.hanging == nil
		p = x.await(p)
		switch remedy := x.judge(p); {
		case remedy != nil && isAlone && remedy.From == 0:
			return
		case remedy != nil && isAlone:
			if flags.From == 0 && x.judge(x.start(actors.Config{})) == nil {
				x.t.Fatalf("a restart has forgotten the refusal: %v", p.err)
			}
			flags = *remedy
			x.remedies++
		case p.err == nil && x.isFinished():
			x.checkOutput()
			return
		default:
			flags = actors.Config{}
		}
		p = x.start(flags)
	}
	x.t.Fatal("the flow does not finish")
}

// survey reads the store without a request to the database.
func (x *site) survey() (*remote.Bucket, *remote.Survey) {
	b := remote.New(x.objects, url, slog.New(slog.DiscardHandler))
	s, err := b.Survey(context.Background())
	if err != nil {
		x.t.Error(err)
		s = new(remote.Survey)
	}
	return b, s
}

// isFinished reports whether the store has the final checkpoint, and no writer has left a doubt.
func (x *site) isFinished() bool {
	b, s := x.survey()
	m, _ := b.LastCommit(context.Background(), s)
	return m != nil && m.Final && !m.HasOutput() && !x.has("doubts/")
}

// checkOutput checks that each result is there. It may be repeated only with consent.
func (x *site) checkOutput() {
	rows, err := memdb.Rows[struct{ Count count }](x.db, "out")
	if err != nil {
		x.t.Fatal(err)
	}
	got := map[count]int{}
	for _, r := range rows {
		got[r.Count]++
	}
	for _, c := range x.outside.counts {
		got[c]++
	}
	mayRepeat := !x.isShared && (x.remedies > 0 || x.mayGoUnnoticed())
	for i := range int64(numbers) {
		if n := got[count{Key: i % numberKeys, Value: i/numberKeys + 1}]; n == 0 || n > 1 && !mayRepeat {
			x.t.Errorf("the output has the result of number %d %d times", i, n)
		}
	}
	if len(got) > numbers {
		x.t.Errorf("the output has wrong results: %v", got)
	}
}

// checkHistory checks each state that the store has had, by taking back one write after the other.
func (x *site) checkHistory() {
	for n := x.db.Writes(); n > 0; n-- {
		x.db.FailOver(n)
		if err := x.checkStore(); err != nil {
			x.t.Fatalf("after %d writes: %v", n, err)
		}
	}
}

// checkStore reads the latest checkpoint and its log, and checks that the store has the packs of the others.
func (x *site) checkStore() error {
	ctx := context.Background()
	b, s := x.survey()
	if _, err := b.Manifests(ctx, s); err != nil || s.Newest() == 0 {
		return err
	}
	return b.Verify(ctx, s, s.Newest(), func(int) {})
}
