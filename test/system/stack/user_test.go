//go:build system

package stack

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/proto/node/v1/nodev1connect"
)

// The user works beside the player, so that faults meet requests.

// A client reaches one node.
type client struct {
	nodev1connect.NodeServiceClient
	nodev1connect.ScaleServiceClient
}

// requestTime is how long the user waits for an answer.
const requestTime = 10 * time.Second

// request lets the user do something.
func (w *world) request(f func()) {
	w.requests.Add(1)
	go func() {
		defer w.requests.Add(-1)
		f()
	}()
}

// awaitRequests waits until the user is done.
func (w *world) awaitRequests() {
	w.await("answers", "the user is done", func() error {
		if n := w.requests.Load(); n > 0 {
			return fmt.Errorf("%d requests are open", n)
		}
		return nil
	})
}

// call lets the user do something, and waits for that alone.
func (w *world) call(f func() error) (err error) {
	done := make(chan *process, 1)
	go func() {
		err = f()
		done <- &process{}
	}()
	for w.wait(step, done) == nil {
	}
	return err
}

// ask makes one request of the node with a number, counted around.
func (w *world) ask(node int, what string, f func(context.Context, client) error) error {
	w.mu.Lock()
	m := w.machines[node%len(w.machines)]
	w.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), requestTime)
	defer cancel()
	url := "http://" + m.address()
	err := f(ctx, client{
		nodev1connect.NewNodeServiceClient(w.client, url), nodev1connect.NewScaleServiceClient(w.client, url),
	})
	w.say("%s answers to %s: %v", m.name, what, err)
	return err
}

// insist asks one node after the other until a request succeeds.
func (w *world) insist(j *job, what string, f func(context.Context, client) error) {
	for i := j.via(); w.ask(i, what+" "+j.name, f) != nil; i++ {
		time.Sleep(500 * time.Millisecond)
	}
}

// via returns the number of the node that the user asks first.
func (j *job) via() int {
	n, _ := strconv.Atoi(strings.TrimPrefix(j.text("via"), "n"))
	return max(n-1, 0)
}

// bring makes requests until a job runs, or until it is over. One that has failed may have taken effect.
func (w *world) bring(j *job, what string, runs bool, f func(context.Context, client) error) {
	w.insist(j, what, func(ctx context.Context, c client) error {
		err := f(ctx, c)
		if err == nil {
			return nil
		}
		time.Sleep(time.Second)
		now := w.judge.job(j.name)
		if r := now.GetJob(); r == nil || (r.State == nodev1.Job_STATE_RUNNING) != runs {
			return err
		} else if runs && latestCheckpoint(now).GetRun() != r.Run { // the submission may yet be taken back
			return err
		}
		return nil
	})
}

// submit submits a job, which resumes if it has been stopped.
func (w *world) submit(j *job, parallelism int) {
	j.parallelism.Store(int32(parallelism))
	w.bring(j, "submit", true, func(ctx context.Context, c client) error {
		_, err := c.SubmitJob(ctx, w.submission(j, parallelism))
		return err
	})
}

func (w *world) submission(j *job, parallelism int) *nodev1.SubmitJobRequest {
	return &nodev1.SubmitJobRequest{Job: &nodev1.Job{
		Name: j.name, Flow: "drawn", Arguments: []string{strconv.Itoa(parallelism)}, Directory: w.dir,
	}}
}

func (w *world) stop(j *job, how nodev1.StopJobRequest_How) {
	w.bring(j, "stop", false, func(ctx context.Context, c client) error {
		_, err := c.StopJob(ctx, &nodev1.StopJobRequest{Name: j.name, How: how})
		return err
	})
}

// try lets the user make one request, which faults may make fail. It counts those that succeed.
func (w *world) try(j *job, what string, f func(context.Context, client) error) {
	w.request(func() {
		if w.ask(j.via(), what, f) == nil {
			w.count("done " + what)
		}
	})
}

// rescale asks for other tasks while a job runs.
func (w *world) rescale(j *job, parallelism int) {
	w.judge.suspect("")
	j.parallelism.Store(int32(parallelism))
	w.try(j, "rescale", func(ctx context.Context, c client) error {
		_, err := c.RescaleJob(ctx, &nodev1.RescaleJobRequest{Name: j.name, Parallelism: uint32(parallelism)})
		return err
	})
}

var damagedDir = regexp.MustCompile(`open state directory (\S+): .*move the directory away`)

// followRemedy removes a state directory and starts its node again, if a message asks for that.
func (w *world) followRemedy(message string) {
	found := damagedDir.FindStringSubmatch(message)
	if found == nil {
		return
	}
	if p := w.processAt(found[1]); p != nil && !p.isDead() {
		w.restart(crash{}, 0, p.machine)
		if err := os.RemoveAll(strings.Replace(found[1], p.disk.dir, p.machine.disk.dir, 1)); err != nil {
			w.fail("simulator", "follow a remedy: %v", err)
		}
	}
}

// status returns what the first of some nodes that answers says of a job.
func (w *world) status(j *job, from []*machine) (record *nodev1.Job) {
	for _, m := range from {
		if n := m.node(); n != nil && record == nil {
			_ = w.call(func() error {
				ctx, cancel := context.WithTimeout(context.Background(), requestTime)
				defer cancel()
				a, err := n.GetJob(ctx, &nodev1.GetJobRequest{Name: j.name})
				record = a.GetJob()
				return err
			})
		}
	}
	return record
}

// listCheckpoints returns the checkpoints of a job that a node can restore.
func (w *world) listCheckpoints(j *job, from *machine) (all []*nodev1.Checkpoint, err error) {
	n := from.node()
	if n == nil {
		return nil, errors.New("the node does not run")
	}
	err = w.call(func() error {
		ctx, cancel := context.WithTimeout(context.Background(), requestTime)
		defer cancel()
		a, err := n.ListCheckpoints(ctx, &nodev1.ListCheckpointsRequest{Name: j.name})
		all = a.GetCheckpoints()
		w.say("%s lists %d checkpoints of job %s: %v %v", from.name, len(all), j.name, a.GetWarnings(), err)
		return err
	})
	return all, err
}

// probe asks a node what a rolling update asks.
func (w *world) probe(m *machine) error {
	return w.call(func() error {
		a, err := (&http.Client{Transport: w.client.Transport, Timeout: time.Second}).
			Get("http://" + m.address() + "/readyz/node")
		if err != nil {
			return err
		}
		defer a.Body.Close()
		if text, err := io.ReadAll(a.Body); err != nil || a.StatusCode != http.StatusOK {
			return errors.Join(err, errors.New(string(text)))
		}
		return nil
	})
}
