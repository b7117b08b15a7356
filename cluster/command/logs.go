package command

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/flyball-stream/flyball/actors/env"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

type logFlags struct {
	Follow bool      `flag:"f" help:"print new entries as they come"`
	N      int       `want:"0 or more" help:"start with this number of latest entries; 0 = all"`
	Since  timeOrAge `help:"start with entries from this time, or from this long ago, such as 10m"`
}

// A timeOrAge is a time, given as a time or as how long it is ago. The zero value is no time.
type timeOrAge struct {
	time time.Time
	age  time.Duration
}

// UnmarshalText implements [encoding.TextUnmarshaler].
func (t *timeOrAge) UnmarshalText(text []byte) error {
	age, err := time.ParseDuration(string(text))
	if err == nil {
		t.age = age
		return nil
	}
	at, err := parseTime(string(text))
	if err != nil {
		return errors.New("want a duration such as 10m, or a time such as 2006-01-02T15:04:05Z")
	}
	t.time = at.(time.Time)
	return nil
}

// String returns "" for no time.
func (t timeOrAge) String() string {
	switch {
	case t.age != 0:
		return t.age.String()
	case t.time.IsZero():
		return ""
	}
	return t.time.Format(time.RFC3339)
}

// at converts t to a time. It returns the zero time for no time.
func (t timeOrAge) at(now time.Time) time.Time {
	if t.age != 0 {
		return now.Add(-t.age)
	}
	return t.time
}

func (a *app) logsCommand() *cli.Command {
	return withFlags(a.askCommand("logs JOB", "show what all nodes have logged about a job", a.logs), &a.logFlags)
}

// logsPeriod is the time between two requests for new entries.
const logsPeriod = 500 * time.Millisecond

// logs prints a job's log. With -f it also prints new entries until ctx ends or a node refuses the request. If no node
// answers, it waits for one.
func (a *app) logs(ctx context.Context, job string) error {
	q := &nodev1.ReadLogsRequest{Name: job}
	r, err := ask(ctx, &a.cluster, api.ReadLogs, q)
	if err != nil {
		return err
	}
	r.Entries = a.logFlags.choose(r.Entries, a.now())
	if err := a.print("logs", r, nil); err != nil || !a.logFlags.Follow {
		return err
	}

	q.Read = r.Read      // position in the log of each node
	unreachable := false // no node has answered the last request
	for {
		env.Wait(ctx, logsPeriod)
		if ctx.Err() != nil {
			return nil
		}
		more, err := ask(ctx, &a.cluster, api.ReadLogs, q)
		if isRefusal(err) {
			return err
		}
		if err != nil {
			if !unreachable && ctx.Err() == nil {
				a.warn("no node answers; waiting for one: " + err.Error())
			}
			unreachable = true
			continue
		}

		q.Read, unreachable = more.Read, false
		if len(more.Entries) > 0 {
			if err := a.print("logs", more, nil); err != nil {
				return err
			}
		}
	}
}

// choose returns the entries to start with, by the flags -since and -n.
func (f *logFlags) choose(all []*nodev1.LogEntry, now time.Time) []*nodev1.LogEntry {
	if since := f.Since.at(now); !since.IsZero() {
		all = slices.DeleteFunc(all, func(e *nodev1.LogEntry) bool { return e.Time.AsTime().Before(since) })
	}
	if f.N > 0 && len(all) > f.N {
		all = all[len(all)-f.N:]
	}
	return all
}
