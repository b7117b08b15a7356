package command

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/urfave/cli/v3"
	"golang.org/x/term"
	"google.golang.org/protobuf/proto"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/cluster/internal/overview"
	"github.com/flyball-stream/flyball/cluster/internal/redact"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

type topFlags struct {
	Follow bool `flag:"f" help:"print again each second, also to a file or a pipe"`
	Once   bool `help:"print once, also on a terminal"`
}

func (a *app) topCommand() *cli.Command {
	f := &topFlags{}
	c := a.askCommand("top [JOB]", "show whether a job, all jobs, or the program at -http keep up, and why not",
		func(ctx context.Context, job string) error { return a.top(ctx, job, f) }, "http")
	return withFlags(c, f)
}

// topPeriod is the time between two requests of the command top.
const topPeriod = time.Second

// top prints the overview of a job, or of all jobs. On a terminal it draws it again each second, until ctx ends.
func (a *app) top(ctx context.Context, job string, f *topFlags) error {
	if f.Follow && f.Once {
		return usagef("-f, -once: leave one out")
	}
	c := &a.cluster
	if a.settings.HTTP != "" {
		c, _ = a.connectionTo(job) // it has an address
	}
	answer, text, err := askOverview(ctx, c, job)
	if err != nil {
		return err
	}
	_, _, isTerminal := screenSize(a.Stdout)
	draws := isTerminal && !f.Once && !f.Follow && a.cluster.Output != "json"

	for isLost := false; ; {
		var writeErr error
		switch {
		case draws && err != nil:
			writeErr = draw(a.Stdout, "No answer, so this is out of date: "+overview.Plain(err.Error())+"\n\n"+text)
		case draws:
			writeErr = draw(a.Stdout, text)
		case err == nil:
			writeErr = a.printOverview(answer, text, f.Follow)
		case !isLost:
			a.warn("no answer; waiting for one: " + err.Error())
		}
		isLost = err != nil
		if writeErr != nil || !draws && !f.Follow {
			return writeErr
		}

		env.Wait(ctx, topPeriod)
		next, nextText, nextErr := askOverview(ctx, c, job)
		switch err = nextErr; {
		case ctx.Err() != nil:
			return nil
		case isRefusal(err):
			return err
		case err == nil:
			answer, text = next, nextText
		}
	}
}

// overviewTime is how long the command top waits for an answer. The server waits less for the leaders of jobs.
const overviewTime = 30 * time.Second

// askOverview returns the overview of a job or, without a name, of all jobs of a cluster.
func askOverview(ctx context.Context, c *connection, job string) (answer proto.Message, text string, err error) {
	ctx, cancel := context.WithTimeout(ctx, overviewTime)
	defer cancel()
	if job == "" && !c.alone {
		r, err := ask(ctx, c, api.GetCluster, &nodev1.GetClusterRequest{})
		if err != nil {
			return nil, "", err
		}
		return r, overview.ClusterText(r), nil
	}
	r, err := ask(ctx, c, api.GetOverview, &nodev1.GetOverviewRequest{Name: job})
	if err != nil {
		return nil, "", err
	}
	var plan *nodev1.GetPlanResponse
	if o := r.Overview; o.PlanVersion != "" && o.Tiles.GetRecordsWritten() == 0 { // the job may have no sink
		plan, _ = ask(ctx, c, api.GetPlan, &nodev1.GetPlanRequest{Name: job}) // it fails if the job has just ended
	}
	return r, overview.Text(r.Overview, plan.GetPlan()), nil
}

// printOverview prints an answer as text or as JSON. If more may follow, an empty line ends the text.
func (a *app) printOverview(answer proto.Message, text string, more bool) error {
	if a.cluster.Output == "json" {
		return a.print("", answer, nil)
	}
	if more {
		text += "\n"
	}
	_, err := io.WriteString(a.Stdout, redact.Text(text))
	return err
}

// screenSize returns the columns and rows of a terminal. It returns false for a file or a pipe.
func screenSize(w io.Writer) (columns, rows int, ok bool) {
	f, ok := w.(interface{ Fd() uintptr })
	if !ok {
		return 0, 0, false
	}
	columns, rows, err := term.GetSize(int(f.Fd()))
	if columns < 1 || rows < 2 { // the terminal does not know its size
		columns, rows = 80, 24
	}
	return columns, rows, err == nil
}

// draw replaces what a terminal shows with a text. It changes no mode of the terminal, so any signal may end the
// program.
func draw(w io.Writer, text string) error {
	const home, clearToLineEnd, clearToEnd = "\x1b[H", "\x1b[K", "\x1b[J"
	columns, rows, _ := screenSize(w)
	lines := fit(redact.Text(text), columns-1, rows-1)
	_, err := fmt.Fprint(w, home, strings.Join(lines, clearToLineEnd+"\n"), clearToLineEnd+"\n"+clearToEnd)
	return err
}

// fit breaks the lines of a text that are too long, and leaves out those for which there is no room.
func fit(text string, columns, rows int) (lines []string) {
	for line := range strings.Lines(text) {
		rest := []rune(strings.TrimSuffix(line, "\n"))
		for columns > 0 && len(rest) > columns {
			lines, rest = append(lines, string(rest[:columns])), rest[columns:]
		}
		lines = append(lines, string(rest))
	}
	if len(lines) > rows {
		lines = append(lines[:rows-1], "… (top -once prints all)")
	}
	return lines
}
