package kafka

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// TestFailover crashes the first of three brokers. A sink and a source start beside the other two and
// do not wait for it. A topic that needs all three replicas makes its sink wait, with the reason.
func TestFailover(t *testing.T) {
	if len(brokers(t).Brokers) < 3 {
		t.Skip("the test needs three brokers")
	}
	b := startBrokers(t, 3)
	topic, strict := topicOf(t, b.Cluster, 3), topicOf(t, b.Cluster, 1, "min.insync.replicas=3")
	begin := func(x *trial, at *console) *sink[string] {
		s := x.sink()
		must(t, s.Start(t.Context(), at.site()))
		must(t, s.Recover(t.Context(), operator.Recovery{State: x.place.State, Step: x.place.Step}))
		return s
	}
	x, shown := newTrial(t, writing{cluster: b.Cluster, topic: topic, timeout: 5 * time.Minute}), newConsole()
	s := begin(x, shown)
	x.commit(s, x.persist(x.open(s), 1, "before"))

	must(t, b.kill(1))
	from := texts(b.Cluster, topic)
	from.cluster.Rack = "rack2"
	listed := make(chan error)
	go func() {
		_, err := from.Splits(t.Context())
		listed <- err
	}()
	x.place.Generation++
	s = begin(x, shown)
	must(t, <-listed)
	x.commit(s, x.persist(x.open(s), 2, "after"))
	shown.until(t, "")

	y := newTrial(t, writing{cluster: b.Cluster, topic: strict, timeout: 5 * time.Minute})
	s = begin(y, shown)
	w := y.open(s)
	y.write(w, "late")
	want := "partition " + strict + "/0, which has 2 of 3 required replicas in sync"
	if what := shown.until(t, "NOT_ENOUGH_REPLICAS"); !strings.HasPrefix(what, want) {
		t.Errorf("the step waits for %q, want %q", what, want)
	}
	b.script("restart", b.home(1))
	y.commit(s, y.persist(w, 1))
	shown.until(t, "")
	y.sees("late")
}

// TestShortage describes partitions that cannot take records.
func TestShortage(t *testing.T) {
	for _, c := range []struct {
		leader           int32
		inSync, replicas int
		stalled          bool
		want             string
	}{
		{1, 3, 3, true, ""}, {1, 2, 3, true, ""}, {1, 1, 1, false, ""},
		{1, 1, 3, false, "orders/4, which has 1 of 2 required replicas in sync (NOT_ENOUGH_REPLICAS)"},
		{1, 1, 1, true, "1 of 2 required"}, {-1, 0, 3, false, "orders/4, which has no leader"},
	} {
		p := kadm.PartitionDetail{
			Partition: 4, Leader: c.leader, ISR: make([]int32, c.inSync), Replicas: make([]int32, c.replicas),
		}
		topic := kadm.TopicDetail{Topic: "orders", Partitions: kadm.PartitionDetails{4: p}}
		got := describeShortage(topic, 2, c.stalled)
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

// TestBrokerLeaves checks that a step waits for a silent broker only while the cluster lists it.
func TestBrokerLeaves(t *testing.T) {
	shown := newConsole()
	o := newOutage(site{shown.site()})
	defer o.close()
	one, two := kgo.BrokerMetadata{NodeID: 1, Host: "one", Port: 1}, kgo.BrokerMetadata{NodeID: 2, Host: "two", Port: 1}
	for _, c := range []struct {
		members []kgo.BrokerMetadata
		waits   int
	}{{[]kgo.BrokerMetadata{one, two}, 1}, {[]kgo.BrokerMetadata{two}, 0}, {nil, 1}} {
		o.setMembers(c.members)
		o.OnBrokerConnect(one, reportAfter, nil, fmt.Errorf("refused"))
		if len(shown.waits) != c.waits {
			t.Errorf("with the brokers %v the step waits for %v", c.members, shown.waits)
		}
	}
}

// serveMetadata answers the requests of one connection to a seed broker, which lists the given brokers.
func serveMetadata(conn net.Conn, brokers []kmsg.MetadataResponseBroker) {
	defer conn.Close()
	for {
		var head struct {
			Size         int32
			Key, Version int16
			ID           uint32
		}
		if binary.Read(conn, binary.BigEndian, &head) != nil {
			return
		}
		_, _ = io.CopyN(io.Discard, conn, int64(head.Size-8)) // the next read fails, too
		var answer kmsg.Response = &kmsg.MetadataResponse{Brokers: brokers}
		if kmsg.Key(head.Key) == kmsg.ApiVersions {
			versions := kmsg.NewPtrApiVersionsResponse()
			versions.ApiKeys = []kmsg.ApiVersionsResponseApiKey{{ApiKey: kmsg.Metadata.Int16(), MaxVersion: 8}}
			answer = versions
		}
		answer.SetVersion(head.Version)
		body := answer.AppendTo(binary.BigEndian.AppendUint32(nil, head.ID))
		_, _ = conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...))
	}
}

// TestFirstBrokerDown checks a sink while the metadata lists a broker that has crashed before a healthy
// one. The sink must get the limit of its timeout from the second.
func TestFirstBrokerDown(t *testing.T) {
	t.Parallel()
	healthy := netip.MustParseAddrPort(brokers(t).Brokers[0])
	// listen serves connections, and returns the port.
	listen := func(serve func(net.Conn)) int32 {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		must(t, err)
		t.Cleanup(func() { _ = l.Close() })
		go func() {
			for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
				go serve(conn)
			}
		}()
		return int32(l.Addr().(*net.TCPAddr).Port)
	}
	all := []kmsg.MetadataResponseBroker{
		{NodeID: 0, Host: "127.0.0.1", Port: listen(func(conn net.Conn) { _ = conn.Close() })},
		{NodeID: 1, Host: healthy.Addr().String(), Port: int32(healthy.Port())},
	}
	seed := fmt.Sprint("127.0.0.1:", listen(func(conn net.Conn) { serveMetadata(conn, all) }))
	s := newTrial(t, writing{cluster: Cluster{Brokers: []string{seed}}, timeout: time.Hour}).sink()
	wantPermanent(t, s.Check(t.Context(), operator.Trial{}), "allow transactions of up to 15m0s")
}
