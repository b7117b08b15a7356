package file

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// A process is a flow that follows a path. It lists, reads, stores offsets and is killed like a
// flow in the engine. When it is killed, the records since its last checkpoint are lost.
type process struct {
	t       *testing.T
	make    func() *sourceOf[string]
	source  *sourceOf[string]
	splits  map[string]*reading
	order   []string
	durable []operator.Committed
	out     []string // records of checkpoints
	fresh   []string // records since the last checkpoint
	notes   []string
}

type reading struct {
	split  operator.Split
	offset []byte
	reader dataflow.Reader[string]
	done   bool
}

func newProcess(t *testing.T, make func() *sourceOf[string]) *process {
	p := &process{t: t, make: make}
	p.start()
	t.Cleanup(p.kill)
	return p
}

func (p *process) start() {
	p.source, p.splits, p.order, p.fresh = p.make(), map[string]*reading{}, nil, nil
	for _, c := range p.durable {
		p.add(&reading{split: c.Split, offset: c.Offset, done: c.Done})
	}
	p.source.Restored(p.durable)
	p.list()
}

func (p *process) add(r *reading) {
	p.splits[r.split.ID] = r
	p.order = append(p.order, r.split.ID)
}

func (p *process) list() {
	p.t.Helper()
	splits, err := p.source.Splits(p.t.Context())
	var notes operator.Unlisted
	if err != nil && !errors.As(err, &notes) {
		p.t.Fatal(err)
	}
	for _, n := range notes {
		p.notes = append(p.notes, n.Error())
	}
	for _, s := range splits {
		if p.splits[s.ID] == nil {
			p.add(&reading{split: s})
		}
	}
}

// read reads up to n records of a split, or until the reader would wait.
func (p *process) read(id string, n int) {
	p.t.Helper()
	r := p.splits[id]
	var err error
	if r.reader == nil && !r.done {
		if r.reader, err = p.source.Open(p.t.Context(), r.split, r.offset); err != nil {
			p.t.Fatal(err)
		}
	}
	pool := operator.NewPool[string]()
	for n > 0 && !r.done && err == nil {
		b := pool.Get()
		room := min(n, operator.BatchSize)
		for range operator.BatchSize - room {
			b.Append("", 0)
		}
		var refused []dataflow.DeadLetter
		refused, err = dataflowtest.Fetch(p.t.Context(), r.reader, b)
		if len(refused) > 0 {
			p.t.Fatalf("%s", refused[0].Error)
		}
		got := b.Values[operator.BatchSize-room:]
		p.fresh = append(p.fresh, got...)
		n -= len(got)
		r.offset = r.reader.Offset()
		if r.done = errors.Is(err, io.EOF); r.done {
			_ = r.reader.Close()
			r.reader = nil
		}
	}
	if err != nil && !r.done && !errors.Is(err, errScript) {
		p.t.Fatal(err)
	}
}

func (p *process) readAll() {
	p.t.Helper()
	for range 3 {
		p.list()
		for _, id := range p.order {
			p.read(id, 1<<30)
		}
	}
}

func (p *process) checkpoint() {
	p.durable = nil
	for _, id := range p.order {
		r := p.splits[id]
		p.durable = append(p.durable, operator.Committed{Split: r.split, Offset: r.offset, Done: r.done})
	}
	p.out, p.fresh = append(p.out, p.fresh...), nil
	if err := p.source.Committed(p.t.Context(), 1, p.durable); err != nil {
		p.t.Fatal(err)
	}
}

func (p *process) kill() {
	for _, r := range p.splits {
		if r.reader != nil {
			_ = r.reader.Close()
		}
	}
	p.splits = nil
}

// A logger writes numbered lines to a log, in pieces, and rotates it.
type logger struct {
	t          *testing.T
	r          *rand.Rand
	path       string
	f          *os.File
	torn       string // the unwritten rest of a line
	written    int
	kept       int // rotated files, .1 to .kept
	compressed bool
}

func (l *logger) write(lines int) {
	if l.f == nil {
		l.f, _ = os.OpenFile(l.path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o666)
	}
	for range lines {
		l.finish()
		line := fmt.Sprintf("%d %s\n", l.written, strings.Repeat("z", l.r.IntN(90)))
		cut := len(line)
		if l.r.IntN(20) == 0 {
			cut = l.r.IntN(cut)
		}
		l.put(line[:cut])
		l.torn = line[cut:]
		l.written++
	}
}

func (l *logger) put(text string) {
	if _, err := l.f.WriteString(text); err != nil {
		l.t.Fatal(err)
	}
}

func (l *logger) finish() {
	if l.torn != "" {
		l.put(l.torn)
		l.torn = ""
	}
}

// shift renames the rotated files so that .1 is free. It may compress a file that was listed.
func (l *logger) shift() {
	for i := l.kept; i > 0; i-- {
		for _, ext := range []string{"", ".gz"} {
			_ = os.Rename(fmt.Sprint(l.path, ".", i, ext), fmt.Sprint(l.path, ".", i+1, ext))
		}
	}
	l.kept++
	old := fmt.Sprint(l.path, ".", 2+l.r.IntN(3))
	if l.compressed && l.r.IntN(2) == 0 {
		if text, err := os.ReadFile(old); err == nil {
			put(l.t, old+".gz", gzipped(string(text)))
			os.Remove(old)
		}
	}
}

func (l *logger) rename() {
	if l.f == nil {
		return
	}
	l.shift()
	os.Rename(l.path, l.path+".1")
	if l.r.IntN(2) == 0 {
		l.finish() // to the old file
		l.put(fmt.Sprintf("%d late\n", l.written))
		l.written++
	}
	l.finish()
	l.f.Close()
	l.f = nil
	l.write(1)
}

func (l *logger) copyTruncate() {
	if l.f == nil {
		return
	}
	l.finish()
	l.shift()
	copyAndEmpty(l.t, l.path, l.path+".1")
	l.write(1)
}

func (l *logger) act() {
	switch l.r.IntN(8) {
	case 0:
		l.rename()
	case 1:
		l.copyTruncate()
	case 2:
		l.write(l.r.IntN(400))
	default:
		l.write(l.r.IntN(8))
	}
}

// checkReadOnce returns an error for a line that was not read exactly once.
func checkReadOnce(lines []string, written int) error {
	seen := map[string]int{}
	for _, line := range lines {
		n, _, _ := strings.Cut(line, " ")
		seen[n]++
	}
	for i := range written {
		if n := seen[fmt.Sprint(i)]; n != 1 {
			return fmt.Errorf("line %d of %d was read %d times", i, written, n)
		}
	}
	if len(seen) != written {
		return fmt.Errorf("%d different lines were read, %d were written", len(seen), written)
	}
	return nil
}

// TestFollowRotation rotates a log in all ways, at random times and several times between two
// listings or restarts. The flow lags behind, is killed and continues. Each line is read once.
func TestFollowRotation(t *testing.T) {
	long.Gate(t)
	for seed := range uint64(40) {
		r := rand.New(rand.NewPCG(seed, 1))
		l := &logger{t: t, r: r, path: filepath.Join(t.TempDir(), "log"), compressed: seed%3 == 0}
		path := l.path
		if seed%4 == 3 {
			path = filepath.Dir(path) // with all that is rotated away
			l.compressed = false
		}
		clock := &script{}
		p := newProcess(t, func() *sourceOf[string] {
			s := following(path)
			s.watch = &scripted{clock, clock.Now}
			s.cfg.quietPeriod = time.Hour
			return s
		})
		l.write(1 + r.IntN(300))
		l.finish()
		p.list()
		for range 60 {
			clock.clock = clock.clock.Add(time.Second)
			switch r.IntN(6) {
			case 0, 1:
				l.act()
			case 2:
				p.list()
			case 3:
				p.checkpoint()
			case 4:
				if r.IntN(4) == 0 {
					l.finish()
					p.checkpoint()
					p.kill()
					for range 1 + r.IntN(5) {
						l.act()
					}
					p.start()
				}
			default:
				if len(p.order) > 0 {
					p.read(p.order[r.IntN(len(p.order))], 1+r.IntN(100))
				}
			}
		}
		l.finish()
		p.readAll()
		p.checkpoint()
		if err := checkReadOnce(p.out, l.written); err != nil {
			t.Fatalf("seed %d: %v; notes: %q", seed, err, p.notes)
		}
		p.kill()
		l.f.Close()
	}
}
