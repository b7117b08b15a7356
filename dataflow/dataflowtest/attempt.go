package dataflowtest

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/dataflow/durable"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A history is the sequence of attempts of one flow, which share a state directory.
type history struct {
	state, step string
	dir         func() string
	generation  uint64
	durable     []checkpoint // durable checkpoints, in the order in which they were taken
}

// A checkpoint is the ID of a checkpoint with the tokens that it contains.
type checkpoint struct {
	id     uint64
	tokens [][]byte
}

func newHistory(t testing.TB, step string) *history {
	return &history{state: rand.Text(), step: step, dir: sync.OnceValue(func() string {
		dir := t.TempDir()
		t.Cleanup(durable.MarkTemporary(dir))
		return dir
	})}
}

// restored returns the checkpoint that the next attempt resumes from. Its ID is 0
// if there is none.
func (h *history) restored() checkpoint {
	if len(h.durable) == 0 {
		return checkpoint{}
	}
	return h.durable[len(h.durable)-1]
}

// kept returns the IDs of the checkpoints that can still be restored.
func (h *history) kept() (ids []uint64) {
	for _, c := range h.durable {
		ids = append(ids, c.id)
	}
	return ids
}

// An attempt has the context of one attempt of a flow, and records how the
// connector uses its [operator.Site].
type attempt struct {
	ctx context.Context
	end context.CancelFunc

	waiting chan struct{} // receives an element when the connector begins to wait

	mu      sync.Mutex
	waits   []string // descriptions of the waits in progress
	gauges  map[string]func() float64
	refused []any
	policy  error // result of Refuse

	replaced bool   // the next attempt in the same process has begun
	lateCall string // a function of the Site that the connector has called since then
}

// startAttempt begins the next attempt, which resumes from a checkpoint, and calls
// Start of the connector.
func (h *history) startAttempt(t testing.TB, connector any, from checkpoint) (*attempt, error) {
	h.generation++
	a := &attempt{gauges: map[string]func() float64{}, waiting: make(chan struct{}, 1)}
	a.ctx, a.end = context.WithCancel(t.Context())
	s, ok := operator.As[operator.Starter](connector)
	if !ok {
		return a, nil
	}

	err := s.Start(a.ctx, operator.Site{
		Flow: "test", State: h.state, Step: h.step, Generation: h.generation, Restored: from.id, Kept: h.kept(),
		Dir: func() (string, error) {
			a.recordCall("Dir")
			dir := filepath.Join(h.dir(), h.step)
			return dir, os.MkdirAll(dir, 0o777)
		},
		Log:    slog.New(slog.DiscardHandler),
		Count:  func(string, int64) { a.recordCall("Count") },
		Gauge:  a.gauge,
		Wait:   a.wait,
		Idle:   a.wait,
		Refuse: a.refuse,
	})
	if err != nil {
		return a, fmt.Errorf("call Start: %w", err)
	}
	return a, nil
}

// markReplaced records that the next attempt in the same process begins.
func (a *attempt) markReplaced() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.replaced = true
}

// recordCall records a call of a function of the Site. After the attempt, such a
// call is a mistake if the test has caused it through a method of the connector.
// Calls from the connector's own goroutines are allowed, because they may not have
// ended yet.
func (a *attempt) recordCall(function string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.replaced && strings.Contains(string(debug.Stack()), "\ntesting.tRunner(") {
		a.lateCall = function
	}
}

// checkNewSite returns an error if the connector still uses the Site of the
// previous attempt, which made the same calls.
func (a *attempt) checkNewSite(previous *attempt) error {
	a.mu.Lock()
	gauges := len(a.gauges)
	a.mu.Unlock()
	previous.mu.Lock()
	defer previous.mu.Unlock()
	if previous.lateCall != "" {
		return fmt.Errorf("the connector calls %s of the Site of the previous attempt; each Start gets a new Site",
			previous.lateCall)
	}
	if len(previous.gauges) > 0 && gauges == 0 {
		return errors.New("the connector has not called Gauge as in the previous attempt; each Start gets a new Site")
	}
	return nil
}

func (a *attempt) gauge(name string, value func() float64) {
	a.recordCall("Gauge")
	a.mu.Lock()
	defer a.mu.Unlock()
	a.gauges[name] = value
}

func (a *attempt) wait(what string) (done func()) {
	a.recordCall("Wait")
	a.mu.Lock()
	defer a.mu.Unlock()
	a.waits = append(a.waits, what)
	env.Notify(a.waiting)
	return sync.OnceFunc(func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		i := slices.Index(a.waits, what)
		a.waits = slices.Delete(a.waits, i, i+1)
	})
}

// setPolicy sets the result of Refuse and forgets the records refused so far.
func (a *attempt) setPolicy(policy error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.refused, a.policy = nil, policy
}

func (a *attempt) refuse(record any, err error) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if err == nil {
		return errors.New("a record was refused without a reason")
	}
	if a.ctx.Err() != nil {
		return errors.New("the attempt of this Refuse has ended; each Start gets a new Site")
	}
	a.refused = append(a.refused, record)
	return a.policy
}

// checkIdle reads the gauges, and returns an error if the connector still
// reports that it waits.
func (a *attempt) checkIdle() error {
	a.mu.Lock()
	waits, gauges := slices.Clone(a.waits), a.gauges
	a.mu.Unlock()
	for _, value := range gauges {
		value()
	}
	if len(waits) > 0 {
		return fmt.Errorf("the step waits for %q when all is done; call what Wait has returned", waits[0])
	}
	return nil
}
