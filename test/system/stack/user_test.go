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

	"github.com/flyball-stream/flyball/actors/env"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/proto/node/v1/nodev1connect"
	"github.com/flyball-stream/flyball/proto/node/v1alpha/nodev1alphaconnect"
)

// The user works beside the player, so that faults meet requests.

// A client reaches one node.
type client struct {
	nodev1connect.NodeServiceClient
	nodev1connect.ScaleServiceClient
	nodev1connect.AdminServiceClient
	nodev1connect.DeployServiceClient
	nodev1connect.StatusServiceClient
	nodev1connect.InspectServiceClient
	nodev1alphaconnect.ExportServiceClient
}

func (w *world) clientOf(m *machine) client {
	c, url := w.client, "http://"+m.address()
	return client{
		nodev1connect.NewNodeServiceClient(c, url), nodev1connect.NewScaleServiceClient(c, url),
		nodev1connect.NewAdminServiceClient(c, url), nodev1connect.NewDeployServiceClient(c, url),
		nodev1connect.NewStatusServiceClient(c, url), nodev1connect.NewInspectServiceClient(c, url),
		nodev1alphaconnect.NewExportServiceClient(c, url),
	}
}

// requestTime is how long the user waits for an answer, unless the cluster is calm.
const requestTime = 10 * time.Second

// request lets the user do something.
func (w *world) request(f func()) {
	w.requests.Add(1)
	w.begun.Add(1)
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

// machineAt returns the machine with a number, counted around.
func (w *world) machineAt(i int) *machine {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.machines[i%len(w.machines)]
}

// ask makes one request of the node with a number.
func (w *world) ask(node int, what string, f func(context.Context, client) error) error {
	m := w.machineAt(node)
	return w.expectAnswer(m, what, func(ctx context.Context) error { return f(ctx, w.clientOf(m)) })
}

// expectAnswer makes a request. As long as there is no fault, the user waits for the answer, which must come. It must
// be a success if the jobs are idle and there is no other request, because nothing can be in its way then.
func (w *world) expectAnswer(m *machine, what string, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience/2)
	defer cancel()
	wasCalm, begun := w.judge.isCalm(), w.begun.Load()
	wasAlone := w.isIdle.Load() && w.requests.Load() == 1
	go func() {
		for env.Wait(ctx, requestTime); ctx.Err() == nil && wasCalm && w.judge.isCalm(); {
			env.Wait(ctx, step)
		}
		cancel()
	}()
	began := time.Now()
	err := f(ctx)
	w.say("%s answers to %s: %v", m.name, what, err)
	if wasCalm && w.judge.isCalm() {
		w.judge.demand(time.Since(began) < patience/2-step, "answers", "%s does not answer to %s: %v", m.name, what, err)
		if wasAlone && w.begun.Load() == begun {
			w.judge.demand(err == nil, "idle request", "%s fails to %s: %v", m.name, what, err)
		}
	}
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
		Name: j.name, Flow: "drawn", Directory: w.dir,
		Arguments: []string{fmt.Sprint("tasks=", parallelism), fmt.Sprint("release=", j.release.Load())},
	}}
}

func releaseOf(record *nodev1.Job) int { return words(record.Arguments).number("release") }

// apply has the cluster stop a job and submit it again.
func (w *world) apply(j *job, parallelism int) {
	j.parallelism.Store(int32(parallelism))
	w.insist(j, "apply", func(ctx context.Context, c client) error {
		_, err := c.ApplyJob(ctx, &nodev1.ApplyJobRequest{Submission: w.submission(j, parallelism)})
		return err
	})
}

// forget deletes a job with its state.
func (w *world) forget(j *job) {
	w.insist(j, "forget", func(ctx context.Context, c client) error {
		if w.judge.job(j.name) == nil { // a request that has failed has taken effect
			return nil
		}
		_, err := c.StopJob(ctx, &nodev1.StopJobRequest{Name: j.name, How: nodev1.StopJobRequest_HOW_FORGET})
		return err
	})
}

// inspect makes the requests that only look at a job.
func (w *world) inspect(j *job) {
	w.insist(j, "inspect", func(ctx context.Context, c client) error {
		errOf := func(_ any, err error) error { return err }
		return errors.Join(
			errOf(c.ListJobs(ctx, &nodev1.ListJobsRequest{})),
			errOf(c.ListNodes(ctx, &nodev1.ListNodesRequest{})),
			errOf(c.GetStatus(ctx, &nodev1.GetStatusRequest{Name: j.name})),
			errOf(c.ExplainJob(ctx, &nodev1.ExplainJobRequest{Name: j.name})),
			errOf(c.ReadLogs(ctx, &nodev1.ReadLogsRequest{Name: j.name})),
			errOf(c.ListCheckpoints(ctx, &nodev1.ListCheckpointsRequest{Name: j.name})),
			errOf(c.ListInspectable(ctx, &nodev1.ListInspectableRequest{Name: j.name})),
			errOf(c.ListDropped(ctx, &nodev1.ListDroppedRequest{Name: j.name})),
		)
	})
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
