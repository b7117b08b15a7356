package main

import (
	"context"
	"errors"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// trouble tells which part of the flow is to misbehave. With a nil trouble none does.
type trouble struct {
	file string

	mu   sync.Mutex
	part string
	read time.Time
}

// is reports whether the file names a part. It reads the file at most ten times a second.
func (t *trouble) is(part string) bool {
	if t == nil {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if time.Since(t.read) > 100*time.Millisecond {
		text, _ := os.ReadFile(t.file) // without the file all is well
		t.part, t.read = strings.TrimSpace(string(text)), time.Now()
	}
	return t.part == part
}

// delay waits if the file names a part.
func (t *trouble) delay(part string, d time.Duration) {
	if t.is(part) {
		time.Sleep(d)
	}
}

// A service is a sink that keeps nothing. It is its own writer and transaction.
type service[T any] struct{ trouble *trouble }

// Write implements [dataflow.Writer].
func (s service[T]) Write(_ context.Context, b *operator.Records[T]) error {
	if s.trouble.is("error") {
		return errors.New("POST /deliveries: 503 Service Unavailable")
	}
	s.trouble.delay("sink", time.Duration(b.Len())*time.Millisecond)
	return nil
}

// Commit implements [dataflow.Sink].
func (s service[T]) Commit(context.Context, []byte) error {
	s.trouble.delay("commit", 3*time.Second)
	return nil
}

// Delivery implements [dataflow.Sink].
func (s service[T]) Delivery() operator.Delivery { return operator.Transactional }

// Open implements [dataflow.Sink].
func (s service[T]) Open(context.Context, operator.Place) (dataflow.Writer[T], error) { return s, nil }

// Recover implements [dataflow.Sink].
func (s service[T]) Recover(context.Context, operator.Recovery) error { return nil }

// Prepare implements [dataflow.Writer].
func (s service[T]) Prepare(uint64) (operator.Prepared, error) { return s, nil }

// Persist implements [operator.Prepared].
func (s service[T]) Persist(context.Context) ([]byte, error) { return []byte("transaction"), nil }

// Close implements [dataflow.Writer].
func (s service[T]) Close() error { return nil }
