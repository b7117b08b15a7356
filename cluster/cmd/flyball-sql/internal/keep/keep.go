// Package keep implements the command keep, which keeps views of PostgreSQL current as tables in their database.
//
// The schema flyball_keep (schema.sql, details.sql, status.sql) has the jobs, their views, and the script of each job. A command changes these
// in one transaction (revise.go). Each process runs the stored script, and restarts when that has a new version
// (run.go). So all processes of a job keep the same tables, whatever views their command lines name.
package keep

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/flyball-stream/flyball/cluster/command"
)

// Exit codes in addition to the common ones.
const (
	exitNo   = 3 // a view does not qualify, or its table differs
	exitOpen = 4 // a table differs, but its view may have several right answers
)

const (
	defaultJob      = "keep"
	defaultInterval = "10s"
	defaultLatency  = "40ms"
)

type flags struct {
	Check       bool   `help:"say which views qualify, and why not; changes nothing"`
	Verify      bool   `help:"compare the tables with PostgreSQL's answer; may block writers for a moment"`
	Remove      bool   `help:"drop the tables of the views, or without a view all that keep has made"`
	Plain       bool   `help:"print SQL that gives a test database plain views in place of the tables"`
	ByteOrder   bool   `help:"accept that the named views, or all, order text by its bytes and not by its collation"`
	Suffix      string `default:"_live" help:"end of the names of new tables"`
	Publication string `help:"existing publication for a new job, if the user does not own the tables"`
}

// runHelp describes the flags of run that [keeper.setFlags] treats differently, and hides those that it always sets.
var runHelp = map[string]string{
	"job":           "name of the job that keeps the views (default " + defaultJob + ")",
	"allow-repeats": "write output again after -from",
	"state":         "directory for checkpoints, without standbys; by default they are in the database",
	"interval": "time between checkpoints; if it is set without -latency, results are committed only at " +
		"checkpoints (default " + defaultInterval + ")",
	"latency": "goal: time from a write to results; paces commits (default " + defaultLatency +
		" without -interval and -governor)",

	"copies-url": "-", "standby": "-", "drop-state": "-",
	"copies-lag": "upload checkpoints to the database in the background, at most this late",
}

const examples = `
  PROG keep -check postgres://app@db/shop      list the views that qualify
  PROG keep postgres://app@db/shop revenue     keep the table revenue_live current
  PROG keep env:DATABASE_URL                   resume, or stand by
  PROG keep -verify env:DATABASE_URL           compare with PostgreSQL's answer
  PROG keep -plain env:DATABASE_URL            print plain views for a test database
  PROG keep -remove env:DATABASE_URL           remove the tables, the state and the slot`

// Driver returns the command.
func Driver() command.Driver {
	f, t := new(flags), new(troubles)
	return command.Driver{
		Name: "keep", Args: "URL [VIEW]...", Usage: "keep views of PostgreSQL current, as tables in their database",
		Flags: f, RunHelp: runHelp, Examples: examples, Mends: isStateLost, Observe: t.observe,
		Run: func(ctx context.Context, h command.Host, args []string) error {
			k := &keeper{flags: *f, host: h, jobName: h.Flag("job"), directory: h.Flag("state"), troubles: t}
			k.db.address = args[0]
			return k.execute(ctx, args[1:])
		},
	}
}

// A keeper executes one command line.
type keeper struct {
	flags
	host      command.Host
	jobName   string // "" if the user has named none
	directory string // of -state, or ""
	db        database
	troubles  *troubles
	blockage  blockage
}

func (k *keeper) execute(ctx context.Context, views []string) error {
	if err := cmp.Or(k.checkFlags(), k.db.export()); err != nil {
		return &command.ExitError{Code: command.ExitUsage, Err: fmt.Errorf("keep: %w", err)}
	}
	adviseKeep()
	defer k.db.close()
	k.db.onlyReads = k.Check || k.Plain
	if !k.Check && !k.Verify && !k.Remove && !k.Plain {
		return k.run(ctx, views)
	}
	if err := k.db.connect(ctx); err != nil {
		return err
	}
	switch {
	case k.Check:
		return k.check(ctx, views)
	case k.Verify:
		return k.verify(ctx, views)
	case k.Plain:
		return k.printPlain(ctx, views)
	}
	return k.remove(ctx, views)
}

var plainName = regexp.MustCompile(`^\w{1,30}$`)

func (k *keeper) checkFlags() error {
	modes := slices.DeleteFunc([]bool{k.Check, k.Verify, k.Remove, k.Plain}, func(isSet bool) bool { return !isSet })
	switch {
	case len(modes) > 1:
		return errors.New("choose one of -check, -verify, -remove and -plain")
	case !plainName.MatchString(cmp.Or(k.jobName, defaultJob)), !plainName.MatchString(k.Suffix):
		return errors.New("-job and -suffix take up to 30 letters, digits and underscores")
	case k.host.Flag("copies-url") != "":
		return errors.New("-copies-url: the state is in the database of the views, or with -state in a directory")
	}
	return nil
}
