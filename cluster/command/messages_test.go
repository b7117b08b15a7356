package command

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/cluster/node"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// records parses JSON records, one per line, and returns their messages.
func records(t *testing.T, text string) (messages []string) {
	t.Helper()
	for in := bufio.NewScanner(strings.NewReader(text)); in.Scan(); {
		var r struct{ Time, Level, Msg string }
		if err := json.Unmarshal(in.Bytes(), &r); err != nil || r.Level == "" || r.Msg == "" || r.Time == "" {
			t.Errorf("not a log record: %q", in.Text())
		}
		messages = append(messages, r.Msg)
	}
	return messages
}

// TestMessagesAreRecords executes commands with -log-format json.
func TestMessagesAreRecords(t *testing.T) {
	failure := &message.TaskError{
		Flow: "copy", Step: "shout", Attempt: 1, Kind: message.User,
		Err: &operator.Panic{Value: "boom", Record: `"hello"`, Stack: []byte("main.shout(…)\n\tmain.go:1")},
	}
	o := Options{Flows: []*dataflow.Flow{copyFlow("copy")}}
	for _, c := range []struct {
		args string
		err  error
		want string
	}{
		{"-log-format json", nil, "flow  ended: read"},
		{"run --log-format=json", failure, "The step failed. Fix it and rerun"},
		{"-log-format json -no-such-flag", nil, "no such flag -no-such-flag"},
		{"jobs -log-format json", nil, "no such flag -log-format"},
		{"node -log-format json", nil, "-data DIR"},
		{"plan -log-format json -format dot -state " + t.TempDir(), nil, "none yet; the flow starts"},
	} {
		got := try(t, &fakeJob{run: func(context.Context) error { return c.err }}, o, c.args)
		if all := records(t, got.stderr); !strings.Contains(strings.Join(all, "\n"), c.want) {
			t.Errorf("%s: got %q, want %q", c.args, all, c.want)
		}
	}
}

func TestDroppedMessagesAreRecords(t *testing.T) {
	g := newGate()
	c := newConsole(g)
	c.json, c.limit = true, 10
	_, _ = c.Write(make([]byte, 11))
	g.open.Done()
	c.show("10 records/s")
	c.close()
	if all := records(t, g.String()); len(all) != 1 || !strings.Contains(all[0], "1 messages were dropped") {
		t.Errorf("got %q", all)
	}
}

// TestDescribeCluster covers the first line of a node, which names the others.
func TestDescribeCluster(t *testing.T) {
	for want, c := range map[string]node.ClusterConfig{
		"with 2 peers": {Peers: []string{"a:1", "b:1"}}, "alone": {}, "waiting for others to join it": {Expect: 3},
		"with the nodes at a:1, b:1": {Expect: 3, Join: []string{"a:1", "b:1"}},
	} {
		if got := describeCluster(c); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// TestNodeStopsOnce sends two signals at the same moment, as timeout(1) does, and later a second request.
func TestNodeStopsOnce(t *testing.T) {
	at, interrupts, closed := noon, make(chan os.Signal), make(chan error)
	a := &app{Options: Options{now: func() time.Time { return at }}, out: newConsole(io.Discard)}
	defer a.out.close()
	go func() {
		interrupts <- syscall.SIGTERM
		closed <- io.EOF
	}()
	if err := a.awaitNode(closed, interrupts); !errors.Is(err, io.EOF) {
		t.Errorf("got %v, want the node's own error", err)
	}
	a.now = steppingClock(sameRequest)
	go func() { interrupts <- syscall.SIGTERM }()
	err := a.awaitNode(closed, interrupts)
	if !errors.Is(err, errAborted) || !strings.Contains(err.Error(), "go on from their last commits") {
		t.Errorf("got %v, want an error that says how the node's jobs continue", err)
	}
}

// TestDeletionIsConfirmed answers the question before the deletion of state in several ways.
func TestDeletionIsConfirmed(t *testing.T) {
	to := " -to " + startNode(t)
	t.Chdir(t.TempDir())
	o := Options{Flows: []*dataflow.Flow{countFlow}}
	if got := try(t, nil, o, "submit"+to+" count -limit 10 -out x"); got.code != ExitOK {
		t.Fatal(got.stderr)
	}
	for _, c := range []struct {
		args, answer string
		code         int
		want         string
	}{
		{"cancel -forget count", "n\n", ExitFailure, "delete its state"},
		{"cancel -forget count", "", ExitFailure, "nothing has changed"},
		{"job count", "", ExitOK, "ended"},
		{"cancel -forget count", "yes\n", ExitOK, ""},
		{"job count", "", ExitFailure, `no job "count"`},
	} {
		o.keyboard = func() io.Reader { return strings.NewReader(c.answer) }
		name, job, _ := strings.Cut(c.args, " ")
		got := try(t, nil, o, name+to+" "+job)
		if text := got.stdout + got.stderr; got.code != c.code || !strings.Contains(text, c.want) {
			t.Errorf("%s, %q: got %d, %s; want %d, %s", c.args, c.answer, got.code, text, c.code, c.want)
		}
	}
}
