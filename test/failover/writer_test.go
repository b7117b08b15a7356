//go:build linux

package failover

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
)

// pace is the pause between two writes.
const pace = 100 * time.Millisecond

// A write is a transaction of the application, or a request to the job's HTTP source.
type write struct {
	newest int     // the last of its events
	truth  []state // of each target after it
	isDone bool    // it is committed or accepted
	isLost bool    // the present primary lacks it
}

// A writer is the application. It makes one write at a time, so the sources have no other states than those of its
// writes.
type writer struct {
	subject
	hooks    string // the address of the HTTP source
	random   *rand.Rand
	isPaused atomic.Bool // no write follows one that is done
	isIdle   atomic.Bool // the pause has begun
	stop     func()      // returns when no write is under way

	mu     sync.Mutex
	next   int // event
	writes []write
	err    error // of the last write
}

// start writes to a primary, or to the HTTP source, until stop is called.
func (w *writer) start(url string) {
	w.stop = repeat(url, "writer", func(ctx context.Context, conn *pgx.Conn) (err error) {
		last, _ := w.last()
		w.isIdle.Store(w.isPaused.Load() && last.isDone)
		if w.isIdle.Load() {
			return nil
		}
		if w.readsHooks {
			err = w.post(ctx)
		} else {
			err = w.commit(ctx, conn)
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		w.err = err
		if err == nil {
			w.writes[len(w.writes)-1].isDone = true
		}
		return err
	})
}

// repeat calls f at the pace of writes, with a new connection after one has broken, until stop is called.
func repeat(url, name string, f func(context.Context, *pgx.Conn) error) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(pace) {
			conn, err := pgx.Connect(ctx, url+"?application_name=judge-"+name)
			if err != nil {
				continue
			}
			for ctx.Err() == nil && (f(ctx, conn) == nil || !conn.IsClosed()) {
				time.Sleep(pace)
			}
			_ = conn.Close(ctx)
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// commit inserts some events, and may change other rows. Customers with the plan free get one charge, and others none.
func (w *writer) commit(ctx context.Context, conn *pgx.Conn) error {
	n := 1 + w.random.IntN(8)
	first := w.take(n)
	next := write{newest: first + n - 1}

	var sql strings.Builder
	fmt.Fprintf(&sql, "INSERT INTO judge.writes VALUES (%d);", next.newest)
	for event := first; event <= next.newest; event++ {
		plan := []string{"free", "free", "pro"}[event/eventsPerCustomer%3]
		fmt.Fprintf(&sql, `INSERT INTO customers VALUES ('%s', '%s') ON CONFLICT DO NOTHING;
			INSERT INTO events (customer, units) VALUES ('%[1]s', %[3]d);`, customerOf(event), plan, unitsOf(event))
	}
	if w.random.IntN(4) == 0 {
		fmt.Fprintf(&sql, "UPDATE plans SET quota = 1e12 + %d WHERE name = 'pro';", first)
	}
	if old := w.random.IntN(first + 1); w.readsRows && old < first {
		fmt.Fprintf(&sql, "DELETE FROM events WHERE customer = '%s' AND units = %d;", customerOf(old), unitsOf(old))
	}

	return pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, sql.String()); err != nil {
			return err
		}
		for _, t := range w.targets() {
			var s state
			if err := tx.QueryRow(ctx, t.truth).Scan(&s); err != nil {
				return err
			}
			next.truth = append(next.truth, s)
		}
		w.add(next)
		return nil
	})
}

// post sends the next event, or repeats the last one until it is accepted.
func (w *writer) post(ctx context.Context) error {
	last, ok := w.last()
	if !ok || last.isDone {
		last = write{newest: w.take(1)}
		var rows []string
		for first := 0; first <= last.newest; first += eventsPerCustomer {
			var sum int64
			for event := first; event <= min(last.newest, first+eventsPerCustomer-1); event++ {
				sum += unitsOf(event)
			}
			rows = append(rows, fmt.Sprint(customerOf(first), ",", sum))
		}
		s := state(strings.Join(rows, " "))
		last.truth = []state{s, s}
		w.add(last)
	}

	body := fmt.Sprintf(`{"Customer": %q, "Units": %d}`, customerOf(last.newest), unitsOf(last.newest))
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+w.hooks, strings.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Idempotency-Key", fmt.Sprint(last.newest))
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusAccepted {
		return fmt.Errorf("the source has answered %s", resp.Status)
	}
	return nil
}

var client = &http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

// take uses up n numbers of events, and returns the first. With 0 it returns the next number.
func (w *writer) take(n int) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.next += n
	return w.next - n
}

func (w *writer) add(next write) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.writes = append(w.writes, next)
}

// history returns all writes that have begun to commit, and the error of the last attempt.
func (w *writer) history() ([]write, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.writes), w.err
}

// last returns the latest write that is not lost.
func (w *writer) last() (write, bool) {
	writes, _ := w.history()
	for _, x := range slices.Backward(writes) {
		if !x.isLost {
			return x, true
		}
	}
	return write{}, false
}

// done returns the number of writes that are done.
func (w *writer) done() int {
	writes, _ := w.history()
	return len(slices.DeleteFunc(writes, func(x write) bool { return !x.isDone }))
}

// settle notes which writes a new primary has, and returns how many it has lost. The writer must be stopped.
func (w *writer) settle(kept []int) (lost int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i := range w.writes {
		if x := &w.writes[i]; slices.Contains(kept, x.newest) {
			x.isDone = true
		} else if !x.isLost {
			x.isLost = true
			lost++
		}
	}
	return lost
}
