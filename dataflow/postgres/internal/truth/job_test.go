//go:build linux

package truth

import (
	"context"
	"flag"
	"io"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/test/kit/port"
	"github.com/flyball-stream/flyball/test/kit/process"
	"github.com/flyball-stream/flyball/test/kit/program"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

var sqlProgram = flag.String("sql", "", "path of flyball-sql; by default it is built")

const (
	jobName  = "sql" // a script that runs alone can have no other
	interval = 100 * time.Millisecond
)

type language string

const (
	inGo  language = "Go"
	inSQL language = "SQL"
)

func TestMain(m *testing.M) { os.Exit(process.Main(m, runChild)) }

// runChild is the program of the job in Go.
func runChild(args []string) (code int, ok bool) {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	flow := dataflow.Define(jobName, dataflow.ExactlyOnce, func(g *dataflow.Graph, p params) {
		if p.Edition == largeCopy {
			copyFlow(g, p)
		} else {
			shopFlow(g, p)
		}
	})
	code = cluster.Run(ctx, cluster.Options{
		Args: append([]string{jobName}, args...), Stdout: os.Stderr, Stderr: os.Stderr, Flows: []*dataflow.Flow{flow},
	})
	return code, code == 0
}

// A job runs in one process or on a cluster, and is operated by the command line.
type job struct {
	params
	t         *testing.T
	language  language
	dir       string
	addresses []string
	processes []*process.Process // by address; nil if none runs
}

// newJob returns a job that has not started. The caller must defer close.
func newJob(t *testing.T, l language, processes int, p params) *job {
	return &job{p, t, l, t.TempDir(), port.Several(t, processes), make([]*process.Process, processes)}
}

func (j *job) isAlone() bool { return len(j.addresses) == 1 }

func (j *job) execute(args ...string) *process.Process {
	if j.language == inGo {
		return process.Start(j.t, args, time.Hour)
	}
	path := *sqlProgram
	if path == "" {
		path = program.Build(j.t, "cluster/cmd/flyball-sql")
	}
	return process.Program(j.t, time.Hour, path, args...)
}

// command runs a command on the running job.
func (j *job) command(name string, args ...string) {
	line := []string{name, "-to", j.addresses[0], jobName}
	if j.isAlone() {
		line = []string{name, "-http", j.addresses[0]}
	}
	j.execute(append(line, args...)...).End(j.t)
}

// definition returns the arguments of run and submit that define the job.
func (j *job) definition() []string {
	if j.language == inGo {
		flags := []string{"-source", j.Source, "-target", j.Target, "-edition", strconv.Itoa(j.Edition)}
		if j.isAlone() {
			return flags
		}
		return append([]string{jobName}, flags...)
	}
	script := shopScript
	if j.Edition == largeCopy {
		script = copyScript
	}
	path := filepath.Join(j.dir, jobName+".sql")
	if err := os.WriteFile(path, []byte(script(j.params)), 0o666); err != nil {
		j.t.Fatal(err)
	}
	return []string{path}
}

// run starts the process of a job that runs alone.
func (j *job) run(flags ...string) {
	own := []string{"-state", filepath.Join(j.dir, "state"), "-http", j.addresses[0], "-log-level", "info"}
	j.processes[0] = j.execute(slices.Concat([]string{"run"}, j.definition(), own, flags)...)
}

// start starts the job with several subtasks and frequent checkpoints.
func (j *job) start(flags ...string) {
	parallelism := strconv.Itoa(max(2, len(j.addresses)))
	flags = append(flags, "-parallelism", parallelism, "-interval", interval.String(), "-stop-timeout", "3m")
	if j.isAlone() {
		j.run(flags...)
		return
	}
	j.revive()
	j.awaitReady()
	j.execute(slices.Concat([]string{"submit", "-to", j.addresses[0], "-detach"}, j.definition(), flags)...).End(j.t)
}

// stop stops the job with a final checkpoint.
func (j *job) stop() {
	if j.isAlone() {
		j.end(0, syscall.SIGTERM)
	} else {
		j.command("stop")
	}
}

func (j *job) end(i int, s syscall.Signal) {
	p := j.processes[i]
	j.processes[i] = nil
	_ = p.Signal(s) // End reports a process that has failed before
	p.End(j.t)
}

// kill kills the process that leads the job.
func (j *job) kill() {
	leader := 0
	j.await("a leader", func() bool {
		leader, _ = j.scrape()
		return leader >= 0
	})
	j.end(leader, syscall.SIGKILL)
}

// revive starts the processes that do not run.
func (j *job) revive() {
	if j.isAlone() {
		j.start()
		return
	}
	for i, address := range j.addresses {
		if j.processes[i] == nil {
			name, peers := "node"+strconv.Itoa(i), slices.Concat(j.addresses[:i], j.addresses[i+1:])
			j.processes[i] = j.execute("node", "-name", name, "-listen", address, "-peers", strings.Join(peers, ","),
				"-data", filepath.Join(j.dir, name))
		}
	}
}

// close kills all processes, and shows the ends of their logs if the test has failed.
func (j *job) close() {
	for i, p := range j.processes {
		if p == nil {
			continue
		}
		_ = p.Signal(syscall.SIGKILL) // it may have ended
		p.Broken(j.t, new(int))
		if said := p.Said(); j.t.Failed() {
			j.t.Logf("process %d:\n%s", i, said[max(0, len(said)-6000):])
		}
	}
}

func (j *job) await(what string, holds func() bool) {
	j.t.Helper()
	j.awaitProgress(what, func() (bool, any) { return holds(), nil })
}

// awaitProgress is like [wait.Until], and fails the test as soon as a process ends.
func (j *job) awaitProgress(what string, check func() (bool, any)) {
	j.t.Helper()
	err := wait.Until(nil, func() (bool, any) {
		if slices.ContainsFunc(j.processes, func(p *process.Process) bool { return p != nil && p.Ended() }) {
			j.t.Fatalf("wait for %s: a process has ended", what)
		}
		<-time.After(interval / 4) // most checks cost a scrape
		return check()
	})
	if err != nil {
		j.t.Fatalf("wait for %s: %v\n%s", what, err, get(j.t.Context(), j.addresses[0], "/jobs/"+jobName+"/why").body)
	}
}

// unready returns the answers of the processes that fail their readiness probes.
func (j *job) unready() (answers []string) {
	for _, address := range j.addresses {
		if r := get(j.t.Context(), address, "/readyz/node"); r.status != http.StatusOK {
			answers = append(answers, address+": "+r.body)
		}
	}
	return answers
}

func (j *job) awaitReady() {
	j.t.Helper()
	j.awaitProgress("/readyz/node", func() (bool, any) {
		answers := j.unready()
		return answers == nil, answers
	})
}

// scrape returns the process that leads the job and its metrics, or -1.
func (j *job) scrape() (leader int, metrics string) {
	for i, address := range j.addresses {
		if r := get(j.t.Context(), address, "/metrics"); strings.Contains(r.body, "\nflyball_checkpoints_total") {
			return i, r.body
		}
	}
	return -1, ""
}

// metric returns the sum of the job's series that have a name or a label.
func (j *job) metric(part string) (sum float64) {
	_, metrics := j.scrape()
	for line := range strings.Lines(metrics) {
		if strings.HasPrefix(line, "flyball_") && strings.Contains(line, part) {
			fields := strings.Fields(line)
			value, err := strconv.ParseFloat(fields[len(fields)-1], 64)
			if err != nil {
				j.t.Fatal(err)
			}
			sum += value
		}
	}
	return sum
}

// logged returns how often the running processes have logged a text.
func (j *job) logged(text string) (n int) {
	for _, p := range j.processes {
		n += strings.Count(p.Said(), text)
	}
	return n
}

type response struct {
	status int // 0 if the request has failed; the body is then its error
	header http.Header
	body   string
}

var client = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 8, DisableCompression: true}}

func get(ctx context.Context, address, path string) response {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+path, nil)
	if err != nil {
		return response{body: err.Error()}
	}
	r, err := client.Do(request)
	if err != nil {
		return response{body: err.Error()}
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return response{body: err.Error()}
	}
	return response{r.StatusCode, r.Header, string(body)}
}
