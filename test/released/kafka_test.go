//go:build servers

package released

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/gofrs/flock"

	"github.com/flyball-stream/flyball/actors/snapshot"
	testprogram "github.com/flyball-stream/flyball/test/kit/program"
)

// totalsLock keeps the tests of another checkout from replacing today's program until this process ends.
var totalsLock *flock.Flock

// totals returns the command line of testdata/servers/totals. It is built as docs/kafka.md of bd19e093 says: with two
// replace lines and go mod tidy. Today's starts from the go.mod and go.sum that it had with the last release.
func (v version) totals(t *testing.T, args ...string) program {
	t.Helper()
	source, dir := v.source(t), filepath.Join(v.cache(t), "totals")
	module, file := filepath.Join(dir, "module"), filepath.Join(dir, "totals")
	first := cmp.Or(v, "f0b52644").source(t)
	once(t, dir, func() error {
		if v == today {
			totalsLock = flock.New(dir + ".run")
			if err := totalsLock.Lock(); err != nil {
				return err
			}
		}
		if err := newModule(module, "servers/totals", first, "dataflow/kafka"); err != nil {
			return err
		}
		for _, args := range [][]string{
			{"mod", "tidy"},
			{"mod", "edit", "-replace", rootModule + "=" + source,
				"-replace", rootModule + "/dataflow/kafka=" + filepath.Join(source, "dataflow/kafka")},
			{"mod", "tidy"},
			{"build", "-buildvcs=false", testprogram.Tags(), "-ldflags=-w", "-o", file, "."},
		} {
			if _, err := output(module, "go", args...); err != nil {
				return err
			}
		}
		return nil
	})
	return program{path: file, args: args}
}

// TestTwoReplaceLines builds a Kafka flow whose go.mod requires v0.0.0 of the root module and of the connector, and
// replaces both with the checkout.
func TestTwoReplaceLines(t *testing.T) {
	t.Parallel()
	p := today.totals(t, "-help")
	if help := p.run(t); !strings.Contains(help, "-kafka-brokers") {
		t.Errorf("the program has no flags for Kafka:\n%s", help)
	}
	text, err := os.ReadFile(filepath.Join(filepath.Dir(p.path), "module", "go.mod"))
	if err != nil {
		t.Fatal(err)
	}
	mod := string(text)
	if strings.Count(mod, "=>") != 2 || strings.Count(mod, rootModule+" v0.0.0\n") != 1 ||
		strings.Count(mod, rootModule+"/dataflow/kafka v0.0.0\n") != 1 {
		t.Errorf("go.mod no longer has two requirements of v0.0.0 with their replace lines:\n%s", mod)
	}
}

// A shop writes orders to a topic, and knows the totals that each customer must get, in order.
type shop struct {
	topic  string
	orders int
	sums   map[string]int
	want   map[string][]string
}

func (s *shop) order(t *testing.T, n int) {
	t.Helper()
	args := []string{"produce", broker(t), s.topic}
	for range n {
		s.orders++
		customer, cents := fmt.Sprint("c", s.orders*s.orders%23), s.orders*37%1000+1
		args = append(args, fmt.Sprintf(`{"Customer": %q, "Cents": %d}`, customer, cents))
		s.sums[customer] += cents
		s.want[customer] = append(s.want[customer], fmt.Sprint(s.sums[customer]))
	}
	client(t, args...)
}

func (s *shop) check(t *testing.T, totals []record) {
	t.Helper()
	got := map[string][]string{}
	for _, r := range totals {
		var entry struct{ Value json.Number }
		if err := json.Unmarshal([]byte(r.Value), &entry); err != nil {
			t.Fatalf("%v: %v", r, err)
		}
		got[r.Key] = append(got[r.Key], entry.Value.String())
	}
	if !maps.EqualFunc(got, s.want, slices.Equal) {
		t.Errorf("the totals are\n%s\nwant\n%s", head(fmt.Sprint(got)), head(fmt.Sprint(s.want)))
	}
}

// TestOpenTransaction kills a flow of an earlier release between a checkpoint and the commit of its transactions.
// Today's build must commit these, and go on with the state of the checkpoint.
func TestOpenTransaction(t *testing.T) {
	eachLiveRelease(t, func(t *testing.T, release version) {
		s := &shop{topic: newTopic(t, uniqueName(), 1), sums: map[string]int{}, want: map[string][]string{}}
		out, state, proxy := newTopic(t, uniqueName(), 2), t.TempDir(), newBrokerProxy(t)
		flags := func(parallelism string) []string {
			return []string{"-kafka-brokers", proxy.Address, "-in", s.topic, "-out", out, "-state", state,
				"-interval", "300ms", "-parallelism", parallelism}
		}
		before, after := release.totals(t, flags("2")...), today.totals(t, flags("3")...)
		hasAll := func() bool { return len(consume(t, out, "committed")) >= s.orders }

		s.order(t, 300)
		p := before.start(t)
		p.await(t, "the first totals", hasAll)
		proxy.hold(func(r brokerRequest) bool { return r.key() == endTxnKey })
		s.order(t, 300)
		p.await(t, "a commit", proxy.isHolding)
		p.signal(t, syscall.SIGKILL)
		proxy.disconnect()
		pending := pendingRecords(t, state, out)

		s.order(t, 300)
		p = after.start(t)
		p.await(t, "all totals", hasAll)
		p.terminate(t)
		totals := consume(t, out, "committed")
		s.check(t, totals)
		for _, r := range pending {
			if !slices.ContainsFunc(totals, func(c record) bool { return c.String() == r.String() }) {
				t.Fatalf("the record %v of the open transaction was not committed", r)
			}
		}
		if open := client(t, "transactions", broker(t), out); open != "" {
			t.Errorf("transactions are still open:\n%s", open)
		}
	})
}

// pendingRecords returns the records of the transactions that the latest checkpoint has and the broker holds open.
// There must be some.
func pendingRecords(t *testing.T, state, topic string) (pending []record) {
	t.Helper()
	_, manifests, err := snapshot.ReadManifests(state)
	if err != nil || len(manifests) == 0 {
		t.Fatalf("the killed flow has no checkpoint: %v", err)
	}
	open := strings.Fields(client(t, "transactions", broker(t), topic))
	all, committed := consume(t, topic, "all"), map[string]bool{}
	for _, r := range consume(t, topic, "committed") {
		committed[r.String()] = true
	}

	want := 0
	for _, task := range manifests[len(manifests)-1].Tasks {
		for _, c := range task.Commits {
			var token struct {
				ID       string
				Producer int64
				Records  int
			}
			if json.Unmarshal(c.Token, &token) != nil || !slices.Contains(open, token.ID) {
				continue
			}
			want += token.Records
			for _, r := range all {
				if r.Producer == token.Producer && !committed[r.String()] {
					pending = append(pending, r)
				}
			}
		}
	}
	if want == 0 || len(pending) != want {
		t.Fatalf("the open transactions %v have %d records of the latest checkpoint, which names %d; want some",
			open, len(pending), want)
	}
	t.Logf("%d records wait in the transactions %v", want, open)
	return pending
}
