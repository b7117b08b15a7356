//go:build system

package released

import (
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
	"google.golang.org/protobuf/proto"

	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/port"
)

// tunedFlags give the tuner a linger time that it soon improves.
var tunedFlags = []string{"-parallelism", "2", "-interval", "1s", "-linger", "200ms", "-tune-also", "linger"}

// rescaled is the parallelism that the job got while it ran.
const rescaled = 3

// tunerFile has the tuner as the release described it before it was killed.
var tunerFile = filepath.Join(place, "tuned", "tuner.json")

// A tuner has the fields of `tune -o json` that checkpoints keep.
type tuner struct {
	Mode  string
	Knobs []knob
	Steps []struct {
		At, Reason string
		From, To   any
		Gain       float64
	}
}

type knob struct{ Name, Start, Accepted, Now string }

func (u tuner) knob(name string) knob {
	if i := slices.IndexFunc(u.Knobs, func(k knob) bool { return k.Name == name }); i >= 0 {
		return u.Knobs[i]
	}
	return knob{}
}

// hasTuned reports whether the tuner has accepted another linger time than that of the flags.
func (u tuner) hasTuned() bool {
	return len(u.Steps) > 0 && u.knob("linger").Accepted != u.knob("linger").Start
}

// askTuner runs the command tune with -o json until its answer fulfills a condition.
func askTuner(t *testing.T, job *process, command program, ok func(tuner) bool) (u tuner, text string) {
	t.Helper()
	job.await(t, "an answer of the tuner", func() bool {
		p := command.start(t)
		code := p.code(t)
		u, text = tuner{}, p.said()
		return code == 0 && json.Unmarshal([]byte(text), &u) == nil && len(u.Knobs) > 0 && ok(u)
	})
	return u, text
}

// checkTuner compares the tuner of a job that has resumed with the stored description.
func checkTuner(t *testing.T, job *process, command program) tuner {
	t.Helper()
	var want tuner
	text, err := os.ReadFile(tunerFile)
	if err == nil {
		err = json.Unmarshal(text, &want)
	}
	if err != nil || !want.hasTuned() {
		t.Fatalf("the stored job was not tuned: %v\n%s", err, text)
	}

	got, _ := askTuner(t, job, command, func(tuner) bool { return true })
	if got.Mode != want.Mode || !reflect.DeepEqual(got.Steps, want.Steps) {
		t.Errorf("the tuner has mode %s and the steps\n%v\nwant %s and\n%v", got.Mode, got.Steps, want.Mode, want.Steps)
	}
	for _, w := range want.Knobs {
		// The parallelism comes from the flags, or from the cluster.
		if k := got.knob(w.Name); w.Name != "parallelism" && (k.Accepted != w.Accepted || k.Now != w.Accepted) {
			t.Errorf("%s is %s, and %s is accepted; want %s", w.Name, k.Now, k.Accepted, w.Accepted)
		}
	}
	return got
}

// TestTuned resumes a program that was rescaled and tuned before it was killed.
func TestTuned(t *testing.T) {
	parallel(t)
	eachRelease(t, "tuned-kill", func(t *testing.T, archive string) {
		occupy(t, "tuned")
		unpack(t, archive, "tuned")
		address := port.Reserve(t)
		flags := append([]string{"-tune", "advise", "-http", address}, tunedFlags...)
		p := flow("tuned", flags...).with(resumes).start(t)
		p.awaitCheckpoints(t, 1, "tuned")
		checkTuner(t, p, second("tune", "-o", "json", "-http", address))
		write(t, hurry, os.O_CREATE, "")
		p.succeed(t)
		checkOutput(t, "tuned")
	})
}

// elastic has a Raft log with commands of all rules. It took over the stopped job windows from the first release (rules
// 3), removed the node n4 (rules 2), and rescaled the job tuned (rules 4).
var elastic = cluster{second, "elastic", 7821, 3, false}

// TestTunedCluster starts a cluster that was killed while it ran a rescaled and tuned job.
func TestTunedCluster(t *testing.T) {
	long.Only(t)
	parallel(t)
	eachRelease(t, "elastic-kill", func(t *testing.T, archive string) {
		c := elastic
		occupy(t, c.dir, "tuned")
		unpack(t, archive, c.dir, "tuned")
		checkRules(t)
		nodes := c.start(t, resumes)
		nodes[0].awaitCheckpoints(t, 2, c.dir)

		u := checkTuner(t, nodes[0], c.ask("tune", "-o", "json", "tuned"))
		if j, now := c.job("tuned"), u.knob("parallelism").Now; j.Parallelism != rescaled || now != "3" {
			t.Errorf("the job has parallelism %d and runs with %s, want %d", j.Parallelism, now, rescaled)
		}
		if list := c.ask("nodes").run(t); strings.Contains(list, "n4") {
			t.Errorf("the removed node is back:\n%s", list)
		}
		c.ask("nodes remove", "n4").run(t) // which refuses a name that the cluster does not remember
		write(t, hurry, os.O_CREATE, "")
		c.awaitEnd(t, nodes[0], "tuned")
		checkOutput(t, "tuned")

		if state := c.job("windows").State; state != "STATE_STOPPED" {
			t.Fatalf("the job that was taken over has %q, want STATE_STOPPED", state)
		}
		occupy(t, "windows")
		unpack(t, archive, "windows")
		c.submit("windows", "-parallelism", "3").run(t)
		c.awaitEnd(t, nodes[0], "windows")
		checkOutput(t, "windows")
		stop(t, nodes)
	})
}

// checkRules checks that the log of the first node of elastic has commands of the rules 1 to 4.
func checkRules(t *testing.T) {
	t.Helper()
	db, err := bbolt.Open(glob(t, filepath.Join(place, elastic.dir, "n1", "*", "control.db"))[0], 0o600,
		&bbolt.Options{ReadOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()

	commands := map[uint32]int{}
	err = db.View(func(tx *bbolt.Tx) error {
		return tx.Bucket([]byte("entries")).ForEach(func(_, value []byte) error {
			var entry raft.Log
			if err := json.Unmarshal(value, &entry); err != nil || entry.Type != raft.LogCommand {
				return err
			}
			var c controlv1.Command
			err := proto.Unmarshal(entry.Data, &c)
			commands[c.Format]++
			return err
		})
	})
	if err != nil || commands[1] == 0 || commands[2] == 0 || commands[3] == 0 || commands[4] == 0 {
		t.Fatalf("the stored log has the commands %v by rules, want some of each from 1 to 4: %v", commands, err)
	}
}
