//go:build linux

package redis

import (
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"os/exec"
	"strings"
	"testing"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"github.com/flyball-stream/flyball/dataflow/brokers/internal/drivertest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/authority"
	"github.com/flyball-stream/flyball/test/kit/broker"
	"github.com/flyball-stream/flyball/test/kit/port"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

func init() { lease = time.Second }

// A fixture is a step with a stream of its own.
type fixture struct {
	*drivertest.Step
	t      *testing.T
	stream Stream
	client *goredis.Client
}

func newFixture(t *testing.T, address string) *fixture {
	step := drivertest.New(t)
	f := &fixture{step, t, Server{URL: "redis://" + address}.Stream(step.Name), nil}
	f.client = goredis.NewClient(&goredis.Options{Addr: address, ReadTimeout: time.Minute})
	t.Cleanup(func() { f.client.Close() })
	return f
}

func shared(t *testing.T) *fixture {
	t.Parallel()
	return newFixture(t, broker.Shared(t, broker.Redis))
}

func (f *fixture) do(command ...any) any {
	f.t.Helper()
	answer, err := f.client.Do(f.t.Context(), command...).Result()
	drivertest.Must(f.t, err)
	return answer
}

// add adds entries whose IDs and bodies are the numbers from one to just before another.
func (f *fixture) add(from, to int) {
	for i := from; i < to; i++ {
		f.do("XADD", f.Name, i, "data", i)
	}
}

func (f *fixture) wantPending(group string, want int64) {
	f.t.Helper()
	if got, err := f.client.XPending(f.t.Context(), f.Name, group).Result(); err != nil || got.Count != want {
		f.t.Errorf("pending: %+v, %v; want %d", got, err, want)
	}
}

func TestRoundTrip(t *testing.T) {
	f := shared(t)
	messages := drivertest.Messages(drivertest.Numbers(0, 1000)...)
	messages[0].Header = map[string]string{"a": "\xff"}
	f.Publish(f.stream, messages)
	c := f.Subscribe(f.stream)
	d := c.Want(drivertest.Numbers(0, 1000)...)[0]
	if d.ID != "id-0" || d.Topic != f.Name || d.Redelivered || !maps.Equal(d.Header, messages[0].Header) {
		t.Errorf("got %+v", d)
	}
	c.Ack(400)
	c.Leave()

	f.Publish(f.stream, drivertest.Messages("", "last"))
	c = f.Subscribe(f.stream)
	if n, err := c.Backlog(t.Context()); n != 602 {
		t.Errorf("the backlog is %d, %v; want 602", n, err)
	}
	all := c.Want(append(drivertest.Numbers(400, 1000), "", "last")...)
	if !all[599].Redelivered || all[600].Redelivered {
		t.Errorf("got %+v", all[599:])
	}
	c.Ack(602)
	f.wantPending(f.Name, 0)
	f.WantNoTrouble()
}

func TestWithRedisCLI(t *testing.T) {
	t.Parallel()
	address := broker.Shared(t, broker.Redis)
	f := newFixture(t, address)
	cli := func(args ...string) string {
		args = append([]string{"-u", "redis://" + address + "/3"}, args...)
		out, err := exec.Command(broker.Program(t, broker.Redis, "redis-cli"), args...).Output()
		drivertest.Must(t, err)
		return string(out)
	}
	stream := Server{URL: "redis://" + address + "/3"}.Stream(f.Name).Field("body")
	cli("XADD", f.Name, "1234-5", "id", "7", "note", "é \"\\\n")
	d := f.Subscribe(stream).Take(1)[0]
	var got map[string]string
	drivertest.Must(t, json.Unmarshal(d.Body, &got))
	want := map[string]string{"id": "7", "note": "é \"\\\n"}
	if !maps.Equal(got, want) || d.ID != "1234-5" || d.Time.UnixMilli() != 1234 {
		t.Errorf("got %+v with the body %s", d, d.Body)
	}
	f.WantCount("flat_entries", 1)

	f.Publish(stream, drivertest.Messages("hello"))
	if got := cli("XRANGE", f.Name, "1235", "+"); !strings.HasSuffix(got, "\nbody\nhello\nmessage-id\nid-0\n") {
		t.Errorf("redis-cli prints %q", got)
	}
}

func TestEntriesOfAZombieKeepTheirOrder(t *testing.T) {
	f := shared(t)
	f.add(1, 3)
	c := f.Subscribe(f.stream)
	c.Want("1", "2")
	f.add(3, 9)
	f.do("XREADGROUP", "GROUP", f.Name, f.Name, "COUNT", 3, "STREAMS", f.Name, ">")
	c.Want(drivertest.Numbers(3, 9)...)
	c.Ack(8)
	f.wantPending(f.Name, 0)
}

func TestEntriesOfADeadConsumerAreClaimed(t *testing.T) {
	f := shared(t)
	f.add(1, 6)
	f.do("XGROUP", "CREATE", f.Name, "workers", 0)
	f.do("XREADGROUP", "GROUP", "workers", "dead", "COUNT", 3, "STREAMS", f.Name, ">")
	f.do("XTRIM", f.Name, "MINID", 2)
	c := f.Subscribe(f.stream.Group("workers"))
	if c.Terms().Disorder < lease {
		t.Errorf("got %+v, want a disorder", c.Terms())
	}
	got := map[string]bool{}
	for _, d := range c.Take(4) {
		got[string(d.Body)] = d.Redelivered
	}
	if want := map[string]bool{"2": true, "3": true, "4": false, "5": false}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	c.Ack(4)
	f.wantPending("workers", 0)
	f.WantCount("trimmed", 1)
}

func TestHeldEntriesAreExtendedAndNotRepeated(t *testing.T) {
	f := shared(t)
	f.add(1, 3)
	c := f.Subscribe(f.stream.Group("workers"))
	c.Want("1", "2")
	f.do("XCLAIM", f.Name, "workers", f.Name, 0, "1-0", "2-0", "IDLE", 3_600_000)
	f.do("XTRIM", f.Name, "MINID", 2)
	c.Consumer.(*consumer).claimAt = time.Time{}
	f.add(3, 4)
	c.Want("3")
	drivertest.Must(t, c.Extend(t.Context(), []any{"1-0", "2-0"}))
	if idle := f.do("XPENDING", f.Name, "workers", "IDLE", 3_600_000, "-", "+", 9).([]any); len(idle) != 1 {
		t.Errorf("idle: %v, want only the trimmed entry", idle)
	}
	f.WantCount("trimmed", 0)
}

func TestFieldsOfOtherPublishers(t *testing.T) {
	f := shared(t)
	f.Fields = []string{"customer", "cents"}
	f.do("XADD", f.Name, 1, "id", 7, "type", "order", "data", `{"cents":1}`)
	f.do("XADD", f.Name, 2, "Customer", "ann")
	c := f.Subscribe(f.stream)
	d := c.Want(`{"cents":1}`, `{"Customer":"ann"}`)[0]
	if d.ID != "1-0" || !maps.Equal(d.Header, map[string]string{"id": "7", "type": "order"}) {
		t.Errorf("got %+v", d)
	}
	f.WantNoTrouble()

	f.do("XADD", f.Name, 3, "uuid", "u", "payload", "{}")
	c.Want(`{"payload":"{}","uuid":"u"}`)
	f.WantCount("unmatched_entries", 1)
	f.AwaitTrouble(`["payload" "uuid"]; name the field that has the body with Stream.Field`)
}

func TestDeletedStreamOrGroup(t *testing.T) {
	f := shared(t)
	for i, command := range [][]any{{"DEL", f.Name}, {"XGROUP", "DESTROY", f.Name, f.Name}} {
		c := f.Subscribe(f.stream)
		failed := make(chan error)
		go func() { failed <- c.Failure() }()
		f.do(command...)
		if err := <-failed; operator.IsPermanent(err) {
			t.Error(err)
		}
		f.WantCount("lost_groups", int64(i))
	}
	f.add(1, 2)
	f.Subscribe(f.stream).Want("1")
	f.WantCount("lost_groups", 2)
}

func TestReleaseDestroysOnlyItsOwnGroup(t *testing.T) {
	f := shared(t)
	drivertest.Must(t, f.stream.Release(t.Context(), f.Name))
	for _, s := range []Stream{f.stream, f.stream.Group("workers")} {
		f.Subscribe(s).Leave()
		drivertest.Must(t, s.Release(t.Context(), f.Name))
	}
	if groups := f.client.XInfoGroups(t.Context(), f.Name).Val(); len(groups) != 1 || groups[0].Name != "workers" {
		t.Errorf("got the groups %+v", groups)
	}
}

func TestRefusals(t *testing.T) {
	f := shared(t)
	f.do("SET", f.Name+"-text", "x")
	messages := drivertest.Messages("0", "1", "2", "3")
	messages[1].Topic, messages[2].Header = f.Name+"-text", map[string]string{"data": "x"}
	f.Publish(f.stream, messages, 1, 2)
	f.Publish(f.stream, messages[2:3], 0)
	f.Subscribe(f.stream).Want("0", "3")
	drivertest.WantError(t, f.Probe(f.stream.server.Stream(f.Name+"-text")), "no stream")
}

func TestMaxLen(t *testing.T) {
	f := shared(t)
	f.Publish(f.stream.MaxLen(200), drivertest.Messages(drivertest.Numbers(0, 1000)...))
	if n := f.do("XLEN", f.Name).(int64); n < 200 || n > 300 {
		t.Errorf("the stream has %d entries, want about 200", n)
	}
}

func TestDefaultsLoseEntries(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(testing.TB, broker.Kind, ...string) *broker.Server{
		"defaults": broker.StartWithDefaults, "manual": broker.Start,
	} {
		t.Run(name, func(t *testing.T) {
			server := start(t, broker.Redis)
			f := newFixture(t, server.Address)
			f.Subscribe(f.stream).Leave()
			drivertest.Must(t, f.Probe(f.stream))
			f.Publish(f.stream, drivertest.Messages("confirmed"))
			server.Kill()
			server.Start()
			c := f.Subscribe(f.stream)
			f.Publish(f.stream, drivertest.Messages("later"))
			if name == "manual" {
				c.Want("confirmed", "later")
				f.WantNoTrouble()
				return
			}
			c.Want("later")
			f.AwaitTrouble("since its last snapshot")
			f.WantCount("lost_groups", 1)
		})
	}
}

func TestSettings(t *testing.T) {
	t.Parallel()
	server := broker.Start(t, broker.Redis, "appendfsync everysec", "maxmemory 1gb", "maxmemory-policy allkeys-lru")
	f := newFixture(t, server.Address)
	drivertest.Must(t, f.Probe(f.stream))
	f.AwaitTrouble("set appendfsync always")
	f.AwaitTrouble("set maxmemory-policy noeviction")

	p := f.Connect(f.stream)
	f.do("CONFIG", "SET", "maxmemory-policy", "noeviction", "maxmemory", 1)
	drivertest.WantError(t, p.Publish(t.Context(), drivertest.Messages("a", "b")), "raise maxmemory")
	f.do("CONFIG", "SET", "maxmemory", 0)
	f.Publish(f.stream, drivertest.Messages("c"))
	f.Subscribe(f.stream).Want("c")

	f.do("REPLICAOF", "127.0.0.1", port.Number(t))
	drivertest.WantError(t, f.Probe(f.stream), "name the primary")
	drivertest.WantError(t, p.Publish(t.Context(), drivertest.Messages("d")), "name the primary")
}

func TestCluster(t *testing.T) {
	t.Parallel()
	server := broker.Start(t, broker.Redis, "cluster-enabled yes", fmt.Sprint("cluster-port ", port.Number(t)))
	f := newFixture(t, server.Address)
	f.do("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
	drivertest.Must(t, wait.Until(nil, func() (bool, any) {
		err := f.Probe(f.stream)
		return err == nil, err
	}))
	f.Publish(f.stream, drivertest.Messages("a"))
	f.Subscribe(f.stream).Want("a")

	messages := drivertest.Messages("b", "c")
	messages[0].Topic, messages[1].Topic = "one", "two"
	drivertest.WantError(t, f.Connect(f.stream).Publish(t.Context(), messages), "Redis Cluster")
}

func TestLogin(t *testing.T) {
	t.Parallel()
	server := broker.Start(t, broker.Redis,
		"user flow on >first ~test-* +@stream +multi +exec +exists +type +ping +select")
	f := newFixture(t, server.Address)
	password, rotate := drivertest.Secret(t, "first")
	s := Server{URL: "redis://" + server.Address, User: "flow", Password: password}
	stream := s.Stream(f.Name)
	drivertest.Must(t, f.Probe(stream))
	drivertest.WantDenied(t, f.Probe(s.Stream("other")), "ACL")

	f.do("ACL", "SETUSER", "flow", "resetpass", ">second")
	drivertest.WantDenied(t, f.Probe(stream), "password")
	_, err := f.TrySubscribe(stream)
	drivertest.WantDenied(t, err, "password")
	rotate("second")
	f.Publish(stream, drivertest.Messages("a"))
	c := f.Subscribe(stream)
	c.Want("a")
	c.Ack(1)
	drivertest.Must(t, stream.Release(t.Context(), f.Name))

	f.do("CONFIG", "SET", "requirepass", "third")
	drivertest.WantDenied(t, f.Probe(f.stream), "password")
}

func TestTLS(t *testing.T) {
	t.Parallel()
	ca, other, number := authority.New(t), authority.New(t), fmt.Sprint(port.Number(t))
	cert, key := ca.Issue(t, "localhost")
	server := broker.Start(t, broker.Redis,
		"tls-port "+number, "tls-cert-file "+cert, "tls-key-file "+key, "tls-ca-cert-file "+ca.Path)
	f := newFixture(t, server.Address)
	f.do("PING") // it has opened all ports
	s := Server{URL: "rediss://" + net.JoinHostPort("localhost", number), CA: other.Path}
	drivertest.WantDenied(t, f.Probe(s.Stream(f.Name)), "parameter ca")
	s.CA = ca.Path
	drivertest.WantDenied(t, f.Probe(s.Stream(f.Name)), "cert and key")
	s.Cert, s.Key = ca.Issue(t, "flow")
	f.Publish(s.Stream(f.Name), drivertest.Messages("a"))
	f.Subscribe(s.Stream(f.Name)).Want("a")
}

func TestCallsEndWithTheirContexts(t *testing.T) {
	t.Parallel()
	server := broker.Start(t, broker.Redis)
	f := newFixture(t, server.Address)
	f.add(1, 2)
	c := f.Subscribe(f.stream)
	c.Want("1")
	calls := c.Calls(f.stream, f.stream)
	server.Freeze()
	drivertest.WantInterrupted(t, calls...)
}
