package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"regexp"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/cluster/command"
	"github.com/flyball-stream/flyball/cluster/internal/api"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/cluster/internal/runner"
	"github.com/flyball-stream/flyball/cluster/internal/standby"
	"github.com/flyball-stream/flyball/cluster/internal/tracing"
	"github.com/flyball-stream/flyball/dataflow"
)

// A Job is a flow that runs inside a service. [Start] makes one. Any goroutine may call its methods.
type Job struct {
	runner  any // see runnerOf
	handler http.Handler
	over    chan struct{} // closed when err is final
	err     error
}

// runnerOf returns the runner of a job. If a field named its type, each package that names Job would compile the
// generic types of the whole engine.
func runnerOf(j *Job) *runner.Runner { return j.runner.(*runner.Runner) }

// Start runs a flow in this process until its input ends or ctx does. In the second case the job stops with a final
// checkpoint; [Job.Wait] waits for that.
//
// Params is a value of the flow's parameter struct. The flow gets it as it is: a zero field stays zero, whatever its
// tag default says. [SetDefaults] fills such fields in, and nil stands for all defaults. Tags want are checked. Fields
// may have any type, such as *sql.DB.
//
// Start returns when the flow has passed its checks, or has begun to wait for a service that is away. It allows the
// flow three more seconds to open its state and sinks, so that their errors usually come from Start, too. With
// [Config.Standby] it also returns when another replica leads. [Job.Status] tells the rest. After an error nothing is
// left running.
//
// Start changes nothing that belongs to the process: it handles no signals, sets no defaults of other packages, prints
// nothing, reads no variables of Flyball, and leaves the garbage collector alone unless [Config.ControlGC] is set.
// Any number of jobs may run at the same time, each with its own state directory.
func Start(ctx context.Context, flow *dataflow.Flow, params any, c Config) (*Job, error) {
	if flow == nil {
		return nil, errors.New("start a flow: it is nil; define it before calling Start")
	}
	refuse := func(err error) (*Job, error) {
		return nil, explained(err, fmt.Sprintf("start flow %q: %v", flow.Name(), err))
	}
	if err := cmp.Or(ctx.Err(), checkName(c.Name)); err != nil {
		return refuse(err)
	}
	zeros := c.takeZeros()
	e, err := command.Embed(command.Embedding{
		Flow: flow, Name: c.Name, Params: params, Settings: &c, Zeros: zeros, Blobs: c.Blobs, ControlsGC: c.ControlGC,
	})
	if err != nil {
		return refuse(err)
	}

	c.Name = cmp.Or(c.Name, flow.Name())
	j, err := start(ctx, e, &c)
	if err != nil {
		return nil, withRemedy(e, err)
	}
	return j, nil
}

// plainName matches the names that labels, URLs and command lines can have as they are.
var plainName = regexp.MustCompile(`^(\w[\w.-]{0,79})?$`)

func checkName(name string) error {
	if !plainName.MatchString(name) {
		return fmt.Errorf("field Config.Name is %.100q: want up to 80 letters, digits and _ . -, with neither . nor "+
			"- first", name)
	}
	return nil
}

// start starts a run that has passed the checks of its settings.
func start(ctx context.Context, e command.Embedded, c *Config) (*Job, error) {
	log := serviceLogger(c.Logger).With("job", c.Name)
	run := e.Run
	run.Name, run.IsServed, run.Engine.Logger = c.Name, true, log
	run.Print = func(m runner.Message) {
		if m.Err != nil {
			m.Attrs = append(m.Attrs, "err", m.Err)
		}
		log.Log(context.Background(), m.Level, m.Text, m.Attrs...)
	}
	tracing.Add(&run.Engine, c.TracerProvider, run.Plan.Graph.Flow, c.Name)
	r, err := runner.New(ctx, run)
	if err != nil {
		return nil, err
	}

	e.Guard.AnyHost = true
	server := r.NewServer(api.Config{Guard: e.Guard, IsEmbedded: true, Annotate: withFields})
	var metrics *api.Registration
	if c.Registerer != nil {
		if metrics, err = server.Register(c.Registerer); errors.Is(err, api.ErrNameTaken) {
			err = fmt.Errorf("job %q: %w; give each its own Config.Name", c.Name, err)
		}
	}
	if err != nil {
		r.Discard()
		return nil, err
	}

	r.Describe(log.Enabled(ctx, slog.LevelDebug))
	for _, warning := range r.StaleTables() {
		log.Warn(warning)
	}
	for _, name := range c.tinyDurations() {
		log.Warn("a duration is tiny; a number without a unit counts nanoseconds", "field", "Config."+name)
	}
	if len(e.Unset) > 0 {
		log.Info("parameters are zero and not their defaults; cluster.SetDefaults sets these", "fields", e.Unset)
	}
	j := &Job{runner: r, handler: api.Mounted(server), over: make(chan struct{})}
	r.Start()
	go func() {
		defer close(j.over)
		if err := r.Wait(); err != nil {
			j.err = withRemedy(e, err)
		}
		metrics.End(r.HasStarted(), j.err)
	}()
	if err := r.AwaitStart(); err != nil {
		<-j.over
		return nil, err
	}
	return j, nil
}

// Wait waits until the job is over, and has released its state directory and its lease. It returns nil if the flow
// has read all its input, has stopped with a final checkpoint, or stood by when it was stopped. The flow can then be
// started again.
//
// If a function of the flow does not return, Wait gives up with an error 8 s after the StopTimeout of a stop. The
// state directory may then stay locked.
func (j *Job) Wait() error {
	<-j.over
	return j.err
}

// Handler returns the handler of the console and the API, which have the routes of the flag -http. It works below any
// path that ends with a slash. Other routers than [http.ServeMux] need [http.StripPrefix]:
//
//	mux.Handle("/admin/flows/", login(job.Handler()))
//
// A ServeMux redirects a path with empty or dot segments before the handler sees it, which changes a key such as
// "/cart". Clients must therefore percent-encode the keys of lookups, as in tables/pages?key=%2Fcart.
//
// Without a Token in the [Config], any client that reaches it may see keys and stop the job, so put it behind the
// service's login. It accepts any Host header, and refuses actions that a page of another site requests. After the end
// of the job it shows how that has ended.
func (j *Job) Handler() http.Handler { return j.handler }

// Savepoint takes a checkpoint that is kept until it is deleted, and returns its number, for the From of a [Config].
// Lists show the label. A standby returns [ErrStandby].
func (j *Job) Savepoint(ctx context.Context, label string) (uint64, error) {
	job, err := runnerOf(j).Job()
	if err = cmp.Or(report.CheckLabel(label), err); err != nil {
		return 0, fmt.Errorf("take savepoint: %w", err)
	}
	return job.Savepoint(ctx, label)
}

// Drain ends the input of the flow: open windows and timers fire, results are committed, and the flow is finished, also
// for later starts. It returns like [Job.Wait], or when ctx ends; the drain then goes on. A standby returns
// [ErrStandby].
func (j *Job) Drain(ctx context.Context) error {
	if err := runnerOf(j).Drain(); err != nil {
		return fmt.Errorf("drain: %w", err)
	}
	select {
	case <-j.over:
		return j.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// ErrUnavailable is in the error of [Job.Row] if the job is over, stands by, or restarts for longer than Row waits.
var ErrUnavailable = actors.ErrNoAnswer

// ErrStandby is in the errors of the methods that need the flow to run in this process, while another replica leads.
var ErrStandby = standby.ErrStandsBy

// Row looks up a key in a table that the flow passes to [dataflow.Serve], as of the latest commit. Key
// has the type of the table's keys, and row points to a value of the type of its rows, which is set if the key has a
// row. During a restart Row waits for up to 5 s. Only the leader has the rows, so replicas read a table that the
// flow writes to a database instead.
//
//	var total Total
//	found, err := job.Row(ctx, "totals", "alice", &total)
func (j *Job) Row(ctx context.Context, table string, key, row any) (found bool, err error) {
	job, err := runnerOf(j).Job()
	if err != nil {
		return false, fmt.Errorf("read a row of table %q: %w: %w", table, ErrUnavailable, err)
	}
	waiting, cancel := context.WithTimeout(ctx, api.RowTime)
	defer cancel()
	found, err = actors.InspectorOf(job.(*actors.Job)).ReadValue(waiting, table, key, row)
	if err != nil && ctx.Err() != nil {
		return false, ctx.Err()
	}
	return found, err
}
