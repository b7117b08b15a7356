package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/procfs"

	"github.com/flyball-stream/flyball/test/measure/script"
)

// A job is a process of flyball-sql that runs until it is stopped.
type job struct {
	*script.Process
	process *os.Process
	address string
	read    *regexp.Regexp // matches the metrics of the records that its sources have read
}

func startJob(ctx context.Context, w workload, program string, args []string) (*job, error) {
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	_ = free.Close() // nothing was sent
	sources := make([]string, len(w.tables))
	for i, t := range w.tables {
		sources[i] = t.Name
	}
	j := &job{
		address: free.Addr().String(),
		read:    metric(`task_records_in_total\{[^}]*step="(?:` + strings.Join(sources, "|") + `)[ "]`),
	}
	cmd := exec.CommandContext(ctx, program, append(args, "-http", j.address)...)
	j.Process, err = script.Start(cmd)
	j.process = cmd.Process
	return j, err
}

func (j *job) stop() (script.Cost, error) {
	_ = j.process.Signal(os.Interrupt) // if it has ended, Wait says why
	return j.Wait()
}

// A progress has the totals of a job.
type progress struct{ cpu, commits float64 }

// settle waits until the job has read some records, and has been idle for longer than the interval of its checkpoints.
func (j *job) settle(ctx context.Context, records int) (progress, error) {
	const period, idleSeconds, periods = 1100 * time.Millisecond, 0.025, 120
	var errOfMetrics error
	for range periods {
		before, err := j.cpu()
		time.Sleep(period)
		after, errAfter := j.cpu()
		if err := cmp.Or(ctx.Err(), err, errAfter); err != nil {
			return progress{}, err
		}
		if after-before > idleSeconds {
			continue
		}
		var text string
		if text, errOfMetrics = j.metrics(); errOfMetrics == nil && sum(j.read, text) >= float64(records) {
			return progress{after, sum(commits, text)}, nil
		}
	}
	return progress{}, errors.Join(fmt.Errorf("the job has not come to rest after %d records", records), errOfMetrics)
}

// cpu returns the CPU time so far in seconds.
func (j *job) cpu() (float64, error) {
	p, err := procfs.NewProc(j.process.Pid)
	if err != nil {
		return 0, err
	}
	stat, err := p.Stat()
	if err == nil && stat.State == "Z" {
		err = errors.New("the job has ended early")
	}
	return stat.CPUTime(), err
}

func (j *job) metrics() (string, error) {
	client := http.Client{Timeout: time.Minute}
	answer, err := client.Get("http://" + j.address + "/metrics")
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	return string(text), err
}

// metric returns the expression for the lines of some metrics. Its group is their value.
func metric(pattern string) *regexp.Regexp {
	return regexp.MustCompile(`(?m)^flyball_` + pattern + `.* (\S+)$`)
}

var commits = metric(`(?:commits|checkpoints)_total`)

func sum(metric *regexp.Regexp, text string) (total float64) {
	for _, found := range metric.FindAllStringSubmatch(text, -1) {
		value, _ := strconv.ParseFloat(found[1], 64) // a counter is a number
		total += value
	}
	return total
}
