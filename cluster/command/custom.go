package command

import (
	"context"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"
)

// A Command is an additional command, from a connector or the program itself.
type Command struct {
	// Name is the command as the user types it. Commands whose names start with the same words, such as "kafka
	// transactions list" and "kafka transactions abort", form a group in help texts.
	Name string
	// Args are the names of the arguments, such as "[PREFIX]" for an optional one and "ID..." for one or more.
	Args string
	// Usage describes the command in one line.
	Usage string
	// Flags points to a struct whose fields become flags in the same way as a flow's parameters. Nil means no flags.
	Flags any
	// Run executes the command and writes its output to out. Ctx ends when the program is interrupted.
	Run func(ctx context.Context, out io.Writer, args []string) error
}

// yieldingCommands are Flyball's commands whose names released programs were free to take.
var yieldingCommands = []string{"console", "forget", "history", "state", "tap", "top"}

// withoutTaken removes the yielding commands whose names the program has taken.
func (a *app) withoutTaken(all []*cli.Command) []*cli.Command {
	return slices.DeleteFunc(all, func(c *cli.Command) bool {
		hasName := func(theirs Command) bool { return slices.Index(strings.Fields(theirs.Name), c.Name) == 0 }
		return slices.Contains(yieldingCommands, c.Name) && !slices.Contains(a.custom, c) &&
			slices.ContainsFunc(a.Commands, hasName)
	})
}

// customCommands converts [Options.Commands]. It returns an error if one has the name of a command in own.
func (a *app) customCommands(own []*cli.Command) ([]*cli.Command, error) {
	root := &cli.Command{}
	for i := range a.Commands {
		c := &a.Commands[i]
		words := strings.Fields(c.Name)
		if len(words) == 0 || c.Run == nil {
			return nil, fmt.Errorf("a command in Options.Commands has no name or no function Run")
		}
		if slices.ContainsFunc(own, func(o *cli.Command) bool { return o.Name == words[0] }) {
			return nil, fmt.Errorf("the command %q in Options.Commands has the name of one of Flyball's", c.Name)
		}

		parent := root
		for _, word := range words[:len(words)-1] {
			parent = group(parent, word)
		}
		converted, err := a.customCommand(c, words[len(words)-1])
		if err != nil {
			return nil, fmt.Errorf("the command %q in Options.Commands: %w", c.Name, err)
		}
		parent.Commands = append(parent.Commands, converted)
	}
	return root.Commands, nil
}

// group returns the command with the given name below parent. It adds the command if there is none.
func group(parent *cli.Command, name string) *cli.Command {
	if c := parent.Command(name); c != nil {
		return c
	}
	c := &cli.Command{Name: name, Usage: "commands for " + name}
	parent.Commands = append(parent.Commands, c)
	return c
}

func (a *app) customCommand(c *Command, name string) (*cli.Command, error) {
	params, err := a.customFlags(c)
	if err != nil {
		return nil, err
	}
	return &cli.Command{
		Name: name, ArgsUsage: c.Args, Usage: c.Usage, Flags: flags(params, ""),
		Action: func(ctx context.Context, cmd *cli.Command) error {
			ctx, done := a.interruptible(ctx)
			defer done()
			return c.Run(ctx, a.Stdout, cmd.Args().Slice())
		},
	}, nil
}

// customFlags returns the flags of a command with the values that the environment sets.
func (a *app) customFlags(c *Command) ([]*param, error) {
	if c.Flags == nil {
		return nil, nil
	}
	if reflect.TypeOf(c.Flags).Kind() != reflect.Pointer {
		return nil, fmt.Errorf("its Flags must point to a struct, not be a %T", c.Flags)
	}
	params, err := paramsOf(c.Flags)
	if err != nil {
		return nil, err
	}
	for _, p := range params {
		p.ofFlow = true // names and environment variables follow the rules for a flow's parameters
	}
	return params, fromEnv(params, a.Env)
}

// interruptible returns a context that ends at the first interrupt. Call done to release it.
func (a *app) interruptible(ctx context.Context) (_ context.Context, done func()) {
	interrupts, unsubscribe := a.subscribeInterrupts()
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		select {
		case <-interrupts:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, func() { cancel(); unsubscribe() }
}
