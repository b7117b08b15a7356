package actors

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// An outage is a service that does not answer the next calls of one method.
type outage struct {
	mu     sync.Mutex
	method string
	calls  int
}

func (o *outage) call(method string) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if method != o.method || o.calls == 0 {
		return nil
	}
	o.calls--
	return operator.Unavailable(errors.New("no answer"))
}

type remoteNumbers struct {
	*numbers
	*outage
}

func (s remoteNumbers) Open(ctx context.Context, sp operator.Split, offset []byte) (dataflow.Reader[int], error) {
	if err := s.call("open split"); err != nil {
		return nil, err
	}
	return s.numbers.Open(ctx, sp, offset)
}

type remoteLedger struct {
	*ledger[int]
	*outage
	committed chan struct{} // has an element after a commit
}

func (l remoteLedger) Claim(context.Context, operator.Recovery) error { return l.call("claim") }

func (l remoteLedger) Recover(ctx context.Context, r operator.Recovery) error {
	return errors.Join(l.call("recover"), l.ledger.Recover(ctx, r))
}

func (l remoteLedger) Open(ctx context.Context, p operator.Place) (dataflow.Writer[int], error) {
	if err := l.call("open sink"); err != nil {
		return nil, err
	}
	return l.ledger.Open(ctx, p)
}

func (l remoteLedger) Commit(ctx context.Context, token []byte) error {
	if err := l.call("commit"); err != nil {
		return err
	}
	select {
	case l.committed <- struct{}{}:
	default:
	}
	return l.ledger.Commit(ctx, token)
}

// TestResumesDuringOutage resumes a flow while a service does not answer. The flow waits, although its policy
// allows only one restart.
func TestResumesDuringOutage(t *testing.T) {
	t.Parallel()
	for _, method := range []string{"claim", "commit", "recover", "open sink", "open split", "read"} {
		t.Run(method, func(t *testing.T) {
			const n = 2000
			dir := t.TempDir()
			src := remoteNumbers{&numbers{n: n, splits: 1}, &outage{}}
			out := remoteLedger{newLedger[int](), src.outage, make(chan struct{}, 1)}
			run := func() error {
				return runGraph(t, Config{
					Dir: dir, CheckpointInterval: 10 * time.Millisecond,
					Restart: RestartPolicy{Attempts: 1, Backoff: time.Millisecond},
				}, func(g *dataflow.Graph) { dataflow.Write(dataflow.Read[int](g, "in", src), "out", out) })
			}

			stop := errors.New("stop")
			src.fail = func(i int) error {
				if i < n/2 {
					return nil
				}
				<-out.committed
				return operator.Permanent(stop)
			}
			if err := run(); !errors.Is(err, stop) {
				t.Fatal(err)
			}

			src.fail = func(int) error { return src.call("read") }
			src.method, src.calls = method, 4
			if err := run(); err != nil {
				t.Fatal(err)
			}
			got := out.all()
			slices.Sort(got)
			if len(got) != n || len(slices.Compact(got)) != n || src.calls > 0 {
				t.Errorf("got %d numbers, want each of %d once; the outage has %d calls left", len(got), n, src.calls)
			}
		})
	}
}

// TestDeniedLogin ends a first attempt, and waits in later ones beyond the limit of the policy.
func TestDeniedLogin(t *testing.T) {
	t.Parallel()
	denied, other := operator.Denied(errors.New("wrong password")), errors.New("other")
	for name, c := range map[string]struct {
		resumes bool
		first   error
		want    error
	}{"start": {false, denied, denied}, "restart": {false, other, nil}, "failover": {true, denied, nil}} {
		t.Run(name, func(t *testing.T) {
			failures := []error{c.first, denied, denied, denied}
			src := &numbers{n: 10, splits: 1, fail: func(int) (err error) {
				if len(failures) > 0 {
					err, failures = failures[0], failures[1:]
				}
				return err
			}}
			cfg := Config{Resumes: c.resumes, Restart: RestartPolicy{Attempts: 1, Backoff: time.Millisecond}}
			err := runGraph(t, cfg, func(g *dataflow.Graph) {
				dataflow.Write(dataflow.Read[int](g, "in", src), "out", newLedger[int]())
			})
			if operator.IsDenied(err) != (c.want != nil) || (err == nil) != (len(failures) == 0) {
				t.Errorf("got %v with %d failures left, want %v", err, len(failures), c.want)
			}
		})
	}
}
