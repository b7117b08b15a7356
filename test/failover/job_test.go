//go:build linux

package failover

import (
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/invariants"
	"github.com/flyball-stream/flyball/test/kit/port"
	"github.com/flyball-stream/flyball/test/kit/program"
)

var (
	checkout = flag.String("checkout", "", "build the programs with the checkout in this `directory`")
	showLogs = flag.Bool("logs", false, "print the whole output of all processes")

	builds sync.Map // of func() (string, error), by directory
)

// build returns the path of a program.
func build(t *testing.T, dir string) string {
	if *checkout == "" {
		return program.Build(t, dir)
	}
	root := program.Root(t)
	once, _ := builds.LoadOrStore(dir, sync.OnceValues(func() (string, error) {
		file, source := filepath.Join(root, "bin/other", path.Base(dir)), "./"+dir
		if dir == meter { // the other checkout may lack it
			source = filepath.Join(root, dir, "main.go")
		}
		cmd := exec.Command("go", "build", "-C", *checkout, program.Tags(), "-ldflags=-s", "-o", file, source)
		cmd.Stderr = os.Stderr
		return file, cmd.Run()
	}))
	file, err := once.(func() (string, error))()
	if err != nil {
		t.Fatalf("build %s in %s: %v", dir, *checkout, err)
	}
	return file
}

// urls are those by which a job reaches its databases.
type urls struct{ source, store, target string }

// A job is the processes of a subject, and their supervisor.
type job struct {
	setup
	urls
	t     *testing.T
	path  string // of the program
	dir   string // has logs and state
	hooks string // the address of the HTTP source
	state int    // counts the new states

	running []*process // by replica
	all     []*process
	probed  time.Time
}

type process struct {
	*exec.Cmd
	address, log string
	began        time.Time
	ended        chan struct{}
	endedAt      time.Time // valid once ended is closed
	isReported   bool      // supervise has returned its end, or the test has killed it
}

func newJob(t *testing.T, s setup, u urls) *job {
	j := &job{setup: s, urls: u, t: t, path: build(t, s.program), dir: t.TempDir(), hooks: port.Reserve(t)}
	t.Cleanup(func() {
		j.killAll()
		for i, p := range j.all {
			out := p.output()
			if strings.Contains(out, invariants.Prefix) || strings.Contains(out, "\ngoroutine ") {
				t.Errorf("process %d has crashed", i)
			}
			if !*showLogs && len(out) > 6000 {
				out = out[:2000] + "\n…\n" + out[len(out)-4000:]
			}
			if *showLogs || t.Failed() && (i < 4 || i >= len(j.all)-2) {
				t.Logf("process %d, %s: %s\n%s", i, p.began.Format(time.TimeOnly), p.Args[1:], out)
			}
		}
	})
	return j
}

// command returns the arguments and the environment of a replica.
func (j *job) command(address string, flags []string) (args, env []string) {
	if j.program == service {
		// The service's own pool knows nothing of standbys and silent hosts.
		url := j.source + "?target_session_attrs=read-write&connect_timeout=5"
		return []string{"-listen", address}, []string{"DATABASE_URL=" + url}
	}
	env = []string{"SOURCE=" + j.source, "STORE=" + j.store, "TARGET=" + j.target}
	args = append([]string{"-http", address}, flags...)
	if j.hasDir {
		args = append(args, "-state", filepath.Join(j.dir, fmt.Sprint("state", j.state)))
	}
	if j.program == keep {
		return append(append([]string{"keep"}, args...), "env:SOURCE", "usage"), env
	}
	args = append(args, "-source-url", "env:SOURCE", "-target-url", "env:TARGET",
		fmt.Sprint("-rows=", j.readsRows), fmt.Sprint("-auto=", j.isAuto))
	if !j.hasDir {
		args = append(args, "-copies-url", "env:STORE", "-standby", "-job", fmt.Sprint("meter", j.state))
	}
	if j.readsHooks {
		args = append(args, "-hooks-address", j.hooks)
	}
	return args, env
}

func (j *job) launch(flags ...string) *process {
	p := &process{address: port.Reserve(j.t), began: time.Now(), ended: make(chan struct{})}
	p.log = filepath.Join(j.dir, fmt.Sprint(len(j.all), ".log"))
	log, err := os.Create(p.log)
	if err != nil {
		j.t.Fatal(err)
	}
	defer log.Close()
	args, env := j.command(p.address, flags)
	p.Cmd = exec.Command(j.path, args...)
	p.Env, p.Stdout, p.Stderr = append(append(os.Environ(), "TMPDIR="+j.dir), env...), log, log
	p.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := p.Start(); err != nil {
		j.t.Fatal(err)
	}
	go func() {
		_ = p.Wait() // the output says why
		p.endedAt = time.Now()
		close(p.ended)
	}()
	j.all = append(j.all, p)
	return p
}

// add starts a further replica.
func (j *job) add(flags ...string) { j.running = append(j.running, j.launch(flags...)) }

func (j *job) killAll() {
	for _, p := range j.running {
		p.kill()
	}
	j.running = nil
}

// supervise starts a replica again a second after its end, without the flags of a remedy. It returns the errors of
// processes that have ended since the last call.
func (j *job) supervise() (errors []string) {
	for i, p := range j.running {
		switch {
		case !p.hasEnded():
		case !p.isReported:
			p.isReported = true
			out := "\n" + p.output()
			start := max(0, strings.LastIndex(out, "\n"+path.Base(j.program)+": "), strings.LastIndex(out, " ERROR "))
			errors = append(errors, strings.TrimSpace(out[start:]))
		case time.Since(p.endedAt) > time.Second:
			j.running[i] = j.launch()
		}
	}
	return errors
}

// probe returns the answers of /readyz from replicas that are not ready. It asks at most once a second.
func (j *job) probe() (answers []string) {
	if time.Since(j.probed) < time.Second {
		return nil
	}
	j.probed = time.Now()
	for _, p := range j.running {
		resp, err := client.Get("http://" + p.address + "/readyz")
		if err != nil {
			continue
		}
		if body, err := io.ReadAll(resp.Body); err == nil && resp.StatusCode != http.StatusOK {
			answers = append(answers, string(body))
		}
		_ = resp.Body.Close()
	}
	return answers
}

func (p *process) hasEnded() bool {
	select {
	case <-p.ended:
		return true
	default:
		return false
	}
}

// signal sends a signal, unless the process has ended.
func (p *process) signal(s syscall.Signal) { _ = p.Process.Signal(s) }

func (p *process) kill() {
	p.signal(syscall.SIGKILL)
	<-p.ended
	p.isReported = true
}

func (p *process) output() string {
	out, _ := os.ReadFile(p.log) // launch has created it
	return string(out)
}
