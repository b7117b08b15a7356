package command

import (
	"errors"
	"io/fs"
	"net"
	"runtime/debug"
	"strings"
	"syscall"
	"testing"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// TestRemedies checks that errors of the operating system have other remedies than wrong records.
func TestRemedies(t *testing.T) {
	system := &fs.PathError{Op: "open", Path: "a", Err: syscall.EACCES}
	tests := []struct {
		kind message.Kind
		err  error
		says string
	}{
		{message.Source, system, "Check that it exists and is readable"},
		{message.Source, errors.New("the header has no column x"), "Fix the input or the flow"},
		{message.Input, errors.New("line 3: want two columns"), "dataflow.OnError"},
		{message.Sink, system, "Check that this user may write there"},
		{message.Sink, &fs.PathError{Err: syscall.ENOSPC}, "Check that it exists and has free space"},
		{message.Sink, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}, "Check its address and whether it runs"},
		{message.Source, &net.OpError{Op: "listen", Err: syscall.EADDRINUSE}, "Give it one that is free"},
		{message.Source, system, "-restart-attempts"},
		{message.Sink, errors.New("a text with a line end"), "in the flow or in the place that it writes to"},
	}
	for _, test := range tests {
		if got := (&message.TaskError{Kind: test.kind, Err: test.err}).Remedy(); !strings.Contains(got, test.says) {
			t.Errorf("%v: %v: got %q, want %q in it", test.kind, test.err, got, test.says)
		}
	}
}

func TestPermanentErrorAdvisesNoRestarts(t *testing.T) {
	failure := &message.TaskError{Kind: message.Source, Err: operator.Permanent(&fs.PathError{Err: syscall.ENOENT})}
	if got := failure.Remedy(); got == "" || strings.Contains(got, "-restart") {
		t.Errorf("got %q", got)
	}
}

func TestRefusalKeepsItsOwnRemedy(t *testing.T) {
	for _, kind := range []message.Kind{message.Source, message.Sink} {
		failure := &message.TaskError{Kind: kind, Err: operator.Permanent(errors.New("start with -reread all"))}
		if got := failure.Remedy(); got != "" {
			t.Errorf("%v: got %q, want no further advice", kind, got)
		}
	}
}

func TestStackHasOnlyFramesOfFlow(t *testing.T) {
	const stack = `goroutine 6 [running]:
runtime/debug.Stack()
	stack.go:26 +0x5e
github.com/flyball-stream/flyball/dataflow/operator.Guard[...](0x1)
	panic.go:54 +0x48
panic({0xb80a20?, 0x1199cf574080?})
	panic.go:860 +0x13a
main.parse(0x40?)
	main.go:70 +0x4f
github.com/flyball-stream/flyball/dataflow/operator.(*mapper[...]).apply(0xcdb320)
	map.go:32 +0x113
github.com/flyball-stream/flyball/actors/internal/task.(*stage).apply(0x1199d0d3e3c0?)
	chain.go:46 +0x74
github.com/flyball-stream/flyball/actors/internal/task.(*stage).process(0x1199cf4457a0)
	chain.go:41 +0x88`
	want := `main.parse(0x40?)
	main.go:70 +0x4f
github.com/flyball-stream/flyball/dataflow/operator.(*mapper[...]).apply(0xcdb320)
	map.go:32 +0x113`
	if got := flowFrames.ReplaceAllString(stack, "$1"); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
	for _, other := range []string{"", "panic(", string(debug.Stack())} {
		if got := flowFrames.ReplaceAllString(other, "$1"); got != other {
			t.Errorf("got:\n%s\nwant the whole stack:\n%s", got, other)
		}
	}
	other := strings.ReplaceAll(stack, "panic(", "halt(")
	if got := flowFrames.ReplaceAllString(other, "$1"); got != other {
		t.Errorf("got %q, want the whole stack", got)
	}
}
