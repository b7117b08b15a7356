package host

import (
	"context"
	"fmt"
	"log/slog"
	"runtime/pprof"
	"slices"
	"sync"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
)

// newActorSystem returns the actor system of a host. Messages to actors on other hosts go through the Exchange.
func (h *Host) newActorSystem() *actor.ActorSystem {
	quiet := func(*actor.ActorSystem) *slog.Logger { return slog.New(slog.DiscardHandler) }
	s := actor.NewActorSystem(actor.WithLoggerFactory(quiet))
	// The registry has 1024 maps of 32 shards, which take 2.4 MB. One is enough for the actors of a host. Its only entry
	// so far is the address of the event stream, to which nothing is sent.
	pids := s.ProcessRegistry.LocalPIDs
	pids.LocalPIDs = slices.Clone(pids.LocalPIDs[:1])
	s.ProcessRegistry.Address = addressOf(h.Name)
	s.ProcessRegistry.RegisterAddressResolver(func(*actor.PID) (actor.Process, bool) { return remoteActor{h}, true })
	return s
}

// pidOf returns the address of an actor on any host of the job.
func pidOf(host, name string) *actor.PID { return actor.NewPID(addressOf(host), name) }

// addressOf returns the address of a host in the actor library. The prefix keeps a host of the name "nonhost" apart
// from the library's name for the local one.
func addressOf(host string) string { return "host " + host }

// leaderName returns the name of the actor that leads an attempt. Names contain the generation, so that a message
// to an attempt that has ended reaches no actor.
func leaderName(g snapshot.Generation) string { return fmt.Sprintf("%d/leader", g) }

// taskName returns the name of a task's actor.
func taskName(g snapshot.Generation, id message.TaskID) string {
	return fmt.Sprintf("%d/task/%d", g, id.Number)
}

// remoteActor passes messages to an actor on another host.
type remoteActor struct{ *Host }

// SendUserMessage implements [actor.Process].
func (r remoteActor) SendUserMessage(pid *actor.PID, msg any) {
	host := pid.Address[len(addressOf("")):]
	r.Exchange.Post(host, message.Letter{Job: r.Job, To: pid.Id, Body: actor.UnwrapEnvelopeMessage(msg)})
}

// SendSystemMessage does nothing: only its own host stops and supervises an actor.
func (remoteActor) SendSystemMessage(*actor.PID, any) {}

// Stop does nothing, for the same reason.
func (remoteActor) Stop(*actor.PID) {}

// An actorGroup runs actors that stop together, each on a goroutine of its own.
type actorGroup struct {
	root    *actor.RootContext
	pids    []*actor.PID
	stopped map[string]chan struct{} // closed when the actor of a name has stopped, to end its goroutine
	workers sync.WaitGroup
}

func newActorGroup(s *actor.ActorSystem) *actorGroup {
	return &actorGroup{root: s.Root, stopped: map[string]chan struct{}{}}
}

// A mailbox passes messages to an actor.
type mailbox struct {
	root *actor.RootContext
	pid  *actor.PID
}

// Send implements [channel.Mailbox].
func (m mailbox) Send(msg any) { m.root.Send(m.pid, msg) }

// labels returns the labels of a goroutine that runs the code of the job, with further pairs of a key and a value.
func (h *Host) labels(more ...string) pprof.LabelSet {
	if h.JobName != "" {
		more = append(more, "job", h.JobName)
	}
	return pprof.Labels(append(more, "flow", h.graph.Flow)...)
}

// start starts an actor and returns its mailbox. Receive handles its messages, and end is called when it stops. An
// actor never restarts after a panic: its state would be gone.
//
// Profiles show the labels for the actor's goroutine, and for all that it starts.
func (g *actorGroup) start(
	name string, labels pprof.LabelSet, onPanic actor.PropsOption, receive func(msg any), end func(),
) (mailbox, error) {
	stopped := make(chan struct{})
	w := newWorker(stopped)
	g.workers.Go(func() {
		pprof.SetGoroutineLabels(pprof.WithLabels(context.Background(), labels))
		w.run()
	})
	pid, err := g.root.SpawnNamed(actor.PropsFromFunc(func(ctx actor.Context) {
		switch msg := ctx.Message().(type) {
		case *actor.Started, *actor.Restarting, *actor.Stopping:
		case *actor.Stopped:
			end()
		default:
			receive(msg)
		}
	}, onPanic, actor.WithDispatcher(w)), name)
	if err != nil {
		close(stopped)
		return mailbox{}, err
	}
	g.pids, g.stopped[name] = append(g.pids, pid), stopped
	return mailbox{g.root, pid}, nil
}

// stopActor stops an actor and waits for it.
func (g *actorGroup) stopActor(name string) {
	i := slices.IndexFunc(g.pids, func(pid *actor.PID) bool { return pid.Id == name })
	if i >= 0 {
		_ = g.root.StopFuture(g.pids[i]).Wait()
		g.pids = slices.Delete(g.pids, i, i+1)
		close(g.stopped[name])
		delete(g.stopped, name)
	}
}

// stop stops all actors and waits for them.
func (g *actorGroup) stop() {
	for _, pid := range g.pids {
		_ = g.root.StopFuture(pid).Wait()
	}
	for _, stopped := range g.stopped {
		close(stopped)
	}
	g.workers.Wait()
}

// A worker runs the mailbox of one actor on one goroutine. Without it the actor library starts a goroutine whenever
// a message reaches an idle actor. A batch passes a deep chain of calls, and growing a new stack for them each time
// took a tenth of the CPU time.
type worker struct {
	work chan func()
	done <-chan struct{}
}

// newWorker returns a worker that ends when done is closed.
func newWorker(done <-chan struct{}) *worker {
	return &worker{work: make(chan func(), 1), done: done}
}

// Schedule passes the loop of the mailbox to the goroutine. It does not block, because the library schedules a
// mailbox again only after its loop has ended.
func (w *worker) Schedule(f func()) {
	select {
	case w.work <- f:
	case <-w.done:
	}
}

// Throughput returns the number of messages after which the loop of the mailbox yields.
func (w *worker) Throughput() int { return 300 }

func (w *worker) run() {
	for {
		select {
		case f := <-w.work:
			f()
		case <-w.done:
			return
		}
	}
}
