package command

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"time"

	"go.opentelemetry.io/otel/trace"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/memory"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Exit codes of a program.
const (
	ExitOK      = 0   // the flow ended, or stopped with a final checkpoint as requested
	ExitFailure = 1   // it failed
	ExitUsage   = 2   // the command line cannot be understood
	ExitAborted = 130 // a second interrupt ended it at once, or a stop took longer than -stop-timeout
)

// Options configure a program. The zero value of each field except Flows means its default.
type Options struct {
	// Flows are the flows the program can run. With one, no flag is needed to
	// choose it; with none, only the commands that need no flow work.
	Flows []*dataflow.Flow
	// After is called when a flow has run to the end of its input, to show a
	// result. It gets the flow's parameters and writes to standard output.
	// Make one with [After]. It is not called when the flow was stopped or
	// has failed.
	After func(params any, w io.Writer) error
	// Commands are added to Flyball's. Connectors have some.
	Commands []Command
	// Blobs opens the stores that -copies-url may name, by the scheme of the URL.
	// Package objects has one for "s3", package postgres for "postgres", and
	// "file" is built in.
	Blobs map[string]blob.Opener
	// TracerProvider gets spans of checkpoints, of calls, and of POSTs, also on nodes.
	// Default none. [Main] does not shut it down, and exiting loses buffered spans.
	TracerProvider trace.TracerProvider
	// Args is the command line, the program's name first. Default [os.Args].
	Args []string
	// Stdout gets the results of commands, Stderr messages, progress and logs.
	// Defaults [os.Stdout] and [os.Stderr].
	Stdout, Stderr io.Writer
	// Env returns an environment variable, "" if it is not set. Default [os.Getenv].
	Env func(name string) string
	// Interrupts stop the flow: the first one with a final checkpoint, another one
	// at once. A signal within half a second of the first counts as the same request.
	// [Main] passes SIGINT, SIGTERM and, unless it was ignored when the process
	// began, SIGHUP.
	Interrupts <-chan os.Signal

	signals bool                  // signals of the process are interrupts if Interrupts is nil
	engine  any                   // a newJob; default actors.New
	now     func() time.Time      // default the wall clock
	machine func() memory.Machine // available memory; default thisMachine

	keyboard func() io.Reader // for answers to questions, nil without a terminal
	faults   func(string)     // see WithFaults
	language *Language        // see WithLanguage
}

// WithFaults returns options whose runs and nodes call f as [actors.Config.Faults]. It is for tests of crashes.
func WithFaults(o Options, f func(point string)) Options {
	o.faults = f
	return o
}

// After adapts a function of a flow's parameters to [Options]. It is
// not called for flows with other parameter types.
func After[P any](show func(params P, w io.Writer) error) func(any, io.Writer) error {
	return func(params any, w io.Writer) error {
		if p, ok := params.(*P); ok {
			return show(*p, w)
		}
		return nil
	}
}

func (o Options) withDefaults() Options {
	o.Stdout, o.Stderr = cmp.Or[io.Writer](o.Stdout, os.Stdout), cmp.Or[io.Writer](o.Stderr, os.Stderr)
	if len(o.Args) == 0 {
		o.Args = os.Args
	}
	if o.Env == nil {
		o.Env = os.Getenv
	}
	if o.now == nil {
		o.now = time.Now
	}
	if o.machine == nil {
		o.machine = thisMachine
	}
	if o.keyboard == nil {
		o.keyboard = keyboard
	}
	if o.engine == nil {
		o.engine = func(g *plan.Graph, cfg actors.Config) (job, error) { return actors.New(g, cfg) }
	}
	return o
}

// check returns an error if the program cannot have these flows together.
func (o Options) check() error {
	seen := map[string]bool{}
	for _, f := range o.Flows {
		switch {
		case f == nil:
			return fmt.Errorf("one of the program's flows is nil; define it before calling Main")
		case seen[f.Name()]:
			return fmt.Errorf("two of the program's flows are named %q; give each its own name", f.Name())
		}
		seen[f.Name()] = true
	}
	return nil
}

// A newJob creates a job. If Options named the type, each program would compile the generic types of the whole engine.
type newJob = func(*plan.Graph, actors.Config) (job, error)
