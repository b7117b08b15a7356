package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime/pprof"
	"sync"

	"github.com/flyball-stream/flyball/actors/message"
)

// A call is a request that waits for its answer.
type call struct {
	peer   string
	answer chan any // has a buffer of one
}

// Ask sends a request to the host of a job on another node and returns the answer. Job 0 is the node itself.
func (x *Exchange) Ask(ctx context.Context, job uint64, peer string, request any) (any, error) {
	c := &call{peer, make(chan any, 1)}
	number, err := x.addCall(c)
	if err != nil {
		return nil, err
	}
	x.Post(peer, message.Letter{Job: job, Call: number, Body: request})

	select {
	case answer := <-c.answer:
		err, failed := answer.(error)
		if !failed {
			return answer, nil
		}
		if errors.Is(err, message.ErrAbsent) {
			err = &unreachableError{peer, err}
		}
		return nil, err
	case <-ctx.Done():
		x.removeCall(number)
		return nil, fmt.Errorf("host %q has not answered: %w", peer, ctx.Err())
	}
}

// addCall returns the number of a new call. It fails if the peer cannot be reached.
func (x *Exchange) addCall(c *call) (number uint64, err error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if !x.reachable[c.peer] {
		return 0, &unreachableError{c.peer, cmp.Or(x.causes[c.peer], errNeverReached)}
	}
	x.lastCall++
	x.calls[x.lastCall] = c
	return x.lastCall, nil
}

// removeCall returns a call that waits for its answer, or nil, and forgets it.
func (x *Exchange) removeCall(number uint64) *call {
	x.mu.Lock()
	defer x.mu.Unlock()
	c := x.calls[number]
	delete(x.calls, number)
	return c
}

// As returns an answer as the type that it must have.
func As[T any](answer any, err error) (T, error) {
	t, ok := answer.(T)
	if err == nil && !ok {
		err = fmt.Errorf("a host answered with %T and not %T", answer, t)
	}
	return t, err
}

// Post sends a letter.
func (x *Exchange) Post(peer string, l message.Letter) {
	b, err := message.Encode(l)
	if err != nil {
		x.failJob(peer, l.Job, err)
		return
	}
	if p := x.network.Peer(peer); p != nil {
		p.SendMessage(b)
	}
}

// ReceiveMessage handles a letter from a peer. It handles requests in goroutines, because they may take long.
func (x *Exchange) ReceiveMessage(peer string, b []byte) {
	l, err := message.Decode(b)
	if err != nil {
		x.failJob(peer, 0, err)
		return
	}

	h := x.host(l.Job)
	request, forNode := l.Body.(message.HTTP)
	switch {
	case l.Answer:
		if c := x.removeCall(l.Call); c != nil && c.peer == peer {
			c.answer <- l.Body
		}
	case forNode:
		go x.answerNode(peer, l, request)
	case l.Call != 0 && (h == nil || !h.requests.enter()):
		x.answer(peer, l, message.ErrAbsent)
	case l.Call != 0:
		go x.answerHost(h, peer, l)
	case h == nil: // it has just been closed
	case l.To == "":
		h.receive(l.Body)
	default:
		h.system.Root.Send(pidOf(h.Name, l.To), l.Body)
	}
}

// answer sends the answer to a request.
func (x *Exchange) answer(peer string, request message.Letter, answer any) {
	x.Post(peer, message.Letter{Job: request.Job, Call: request.Call, Answer: true, Body: answer})
}

// answerNode handles a request to the node itself.
func (x *Exchange) answerNode(peer string, l message.Letter, request message.HTTP) {
	if x.handleNode == nil {
		x.answer(peer, l, errors.New("it is no node of a cluster"))
		return
	}
	x.answer(peer, l, x.handleNode(context.Background(), peer, request))
}

// answerHost handles a request to a host.
func (x *Exchange) answerHost(h *Host, peer string, l message.Letter) {
	defer h.requests.leave()
	pprof.SetGoroutineLabels(pprof.WithLabels(context.Background(), h.labels())) // a request may call sinks
	answer, err := h.handle(h.requests.ctx, l.Body)
	switch {
	case err != nil && h.requests.ctx.Err() != nil: // the host closes, and further requests will get the same answer
		answer = message.ErrAbsent
	case err != nil:
		answer = err
	}
	x.answer(peer, l, answer)
}

// requests counts the requests from other hosts that a host is handling, so that it can wait for them when it closes.
type requests struct {
	ctx     context.Context // ends when the host closes
	cancel  context.CancelFunc
	mu      sync.Mutex // orders enter and end
	running sync.WaitGroup
}

func newRequests() *requests {
	ctx, cancel := context.WithCancel(context.Background())
	return &requests{ctx: ctx, cancel: cancel}
}

// enter reports whether the host may handle another request. If so, the caller must call leave.
func (r *requests) enter() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ctx.Err() != nil {
		return false
	}
	r.running.Add(1)
	return true
}

func (r *requests) leave() { r.running.Done() }

// end refuses further requests and waits for the running ones.
func (r *requests) end() {
	r.mu.Lock()
	r.cancel()
	r.mu.Unlock()
	r.running.Wait()
}
