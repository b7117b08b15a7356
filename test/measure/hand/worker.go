package main

import (
	"errors"
	"math"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/examples/nexmark/event"
	"github.com/flyball-stream/flyball/examples/nexmark/generate"
)

// A program is one worker's half of a query. T is the type of the items that the workers exchange.
type program[T any] interface {
	// read processes events of the worker's split. No later event has a time before watermark.
	read(events []event.Event, watermark event.Time)
	// take processes items from the other worker. It must not send any.
	take(items []T)
	// advance closes the windows that end by the watermark of both splits.
	advance(watermark event.Time)
	// code saves the state that has changed since the last call, or loads what such a call has saved.
	code(c *coder)
}

// A job has the settings of a program's run.
type job struct {
	config   generate.Config
	events   int64
	interval time.Duration // between checkpoints
	dir      string        // of the checkpoints
}

// A sink receives rows of a worker. From is the number of the worker's earlier rows: after a restore, the sink must
// drop those beyond it.
type sink[R any] func(worker int, from int64, rows []R)

// totals counts what a run has done since it started.
type totals struct{ Read, Rows, Checkpoints int64 }

const (
	workers   = 2
	batchSize = 512
	endOfTime = event.Time(math.MaxInt64)
)

// A message goes from one worker to the other.
type message[T any] struct {
	items     []T
	watermark event.Time
	barrier   bool
	isDone    bool // the sender has closed all its windows
}

// A worker reads a split, and runs a program for the keys that it owns. R is the type of the rows.
type worker[T, R any] struct {
	id      int
	program program[T]
	log     *log
	totals  totals

	in, out   chan message[T]
	free      chan []T // batches that have been processed
	unsent    []T
	watermark event.Time // of the split
	isDone    bool       // all windows are closed
	other     message[T] // the latest message; the worker takes no more while it is a barrier

	sink    sink[R]
	rows    []R
	written int64 // rows, including those before the restored checkpoint
}

// run runs a program on two workers until the events end. It first restores the last checkpoint, if there is one.
func run[T, R any](j job, newProgram func(*worker[T, R]) program[T], to sink[R]) (all totals, err error) {
	logs, saved, err := openLogs(j.dir)
	if err != nil {
		return all, err
	}
	defer func() { err = errors.Join(err, logs[0].close(), logs[1].close()) }()

	const inFlight = 16
	links := [workers]chan message[T]{make(chan message[T], inFlight), make(chan message[T], inFlight)}
	free := make(chan []T, 4*inFlight)
	var ws [workers]*worker[T, R]
	var splits [workers]*generate.Generator
	j.config.Splits = workers
	for id := range ws {
		w := &worker[T, R]{id: id, log: logs[id], in: links[id], out: links[1-id], free: free, sink: to}
		w.program, w.rows, ws[id] = newProgram(w), make([]R, 0, batchSize/2), w
		var position int64
		for _, data := range saved[id] {
			w.code(&coder{data: data}, &position)
		}
		if splits[id], err = generate.NewSplit(j.config, j.events, id, position); err != nil {
			return all, err
		}
	}

	var running sync.WaitGroup
	for id, w := range ws {
		running.Go(func() { w.run(splits[id], j.interval) })
	}
	running.Wait()
	a, b := ws[0].totals, ws[1].totals
	return totals{a.Read + b.Read, a.Rows + b.Rows, a.Checkpoints}, nil
}

// run returns after the first checkpoint before which both workers were done.
func (w *worker[T, R]) run(split *generate.Generator, interval time.Duration) {
	events, due := make([]event.Event, batchSize), time.Now().Add(interval)
	for {
		if w.watermark < endOfTime {
			w.read(events[:split.Fill(events)])
		} else if !w.other.barrier && w.other.watermark < endOfTime {
			w.receive(<-w.in)
		}
		for len(w.in) > 0 && !w.other.barrier {
			w.receive(<-w.in)
		}

		both := min(w.watermark, w.other.watermark)
		w.program.advance(both)
		w.isDone = both == endOfTime
		if w.isDone || w.other.barrier || !time.Now().Before(due) {
			due = time.Now().Add(interval)
			w.checkpoint(split.Position())
			if w.isDone && w.other.isDone {
				return
			}
		}
	}
}

// read processes events, or the end of the split if there are none.
func (w *worker[T, R]) read(events []event.Event) {
	w.watermark = endOfTime
	if n := len(events); n > 0 {
		w.watermark = events[n-1].At() // the events of a split are in order
	}
	w.program.read(events, w.watermark)
	w.totals.Read += int64(len(events))
	if len(w.unsent) >= batchSize/2 || len(events) == 0 {
		w.send(false)
	}
}

// send sends the unsent items. It receives while it waits, because the other worker may be sending too. If that one
// has sent a barrier instead, it receives until it has ours.
func (w *worker[T, R]) send(barrier bool) {
	for m := (message[T]{w.unsent, w.watermark, barrier, w.isDone}); ; {
		in := w.in
		if w.other.barrier {
			in = nil
		}
		select {
		case got := <-in:
			w.receive(got)
		case w.out <- m:
			select {
			case w.unsent = <-w.free:
			default:
				w.unsent = make([]T, 0, batchSize)
			}
			return
		}
	}
}

func (w *worker[T, R]) receive(m message[T]) {
	w.other = m
	w.program.take(m.items)
	select {
	case w.free <- m.items[:0]:
	default:
	}
}

// checkpoint aligns the barriers and saves the state. A worker neither reads nor closes windows between its barrier
// and the other's, so no item is under way in a checkpoint.
func (w *worker[T, R]) checkpoint(position int64) {
	w.send(true)
	for !w.other.barrier {
		w.receive(<-w.in)
	}
	w.flush()
	w.log.append(func(c *coder) { w.code(c, &position) })
	w.other.barrier = false
	w.totals.Checkpoints++
}

func (w *worker[T, R]) code(c *coder, position *int64) {
	c.ints(position, &w.written)
	w.program.code(c)
}

// owns reports whether a key belongs to the worker.
func (w *worker[T, R]) owns(key int64) bool { return int(hash(key)>>63) == w.id }

// item returns the memory for an item to the other worker. The caller must set all of it.
func (w *worker[T, R]) item() *T {
	if n := len(w.unsent); n < cap(w.unsent) {
		w.unsent = w.unsent[:n+1]
	} else {
		w.unsent = append(w.unsent, *new(T))
	}
	return &w.unsent[len(w.unsent)-1]
}

// row returns the memory for a row. The caller must set all of it.
func (w *worker[T, R]) row() *R {
	if len(w.rows) == cap(w.rows) {
		w.flush()
	}
	w.rows = w.rows[:len(w.rows)+1]
	return &w.rows[len(w.rows)-1]
}

func (w *worker[T, R]) flush() {
	w.sink(w.id, w.written, w.rows)
	w.written += int64(len(w.rows))
	w.totals.Rows += int64(len(w.rows))
	w.rows = w.rows[:0]
}
