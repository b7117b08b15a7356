package kafka

import (
	"crypto/tls"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/kafka/internal/kafkatest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/secret"
	"github.com/flyball-stream/flyball/test/kit/port"
)

// Ports of further addresses of the broker that tests use; see test/servers/kafka.sh.
const (
	userListener = 2 // requires a user
	tlsListener  = 3 // requires a user and TLS
)

// listener returns the cluster at another address of its broker.
func listener(t *testing.T, c Cluster, n int) Cluster {
	t.Helper()
	host, port, err := net.SplitHostPort(c.Brokers[0])
	if err != nil {
		t.Fatal(err)
	}
	number, err := strconv.Atoi(port)
	if err != nil {
		t.Fatal(err)
	}
	return Cluster{Brokers: []string{net.JoinHostPort(host, strconv.Itoa(number+n))}}
}

// as returns the cluster with a user.
func (c Cluster) as(t *testing.T, mechanism, user, password string) Cluster {
	t.Helper()
	file := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(file, []byte(password), 0o600); err != nil {
		t.Fatal(err)
	}
	c.User, c.Password, c.Mechanism = user, secret.Ref("@"+file), mechanism
	return c
}

// certificate writes the certificate of a broker to a file.
func certificate(t *testing.T, address string) string {
	t.Helper()
	conn, err := tls.Dial("tcp", address, &tls.Config{InsecureSkipVerify: true})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	file := filepath.Join(t.TempDir(), "broker.pem")
	block := &pem.Block{Type: "CERTIFICATE", Bytes: conn.ConnectionState().PeerCertificates[0].Raw}
	if err := os.WriteFile(file, pem.EncodeToMemory(block), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// unsignedToken makes a token without a signature.
func unsignedToken(user string) string {
	encode := base64.RawURLEncoding.EncodeToString
	now := time.Now()
	claims := fmt.Sprintf(`{"sub":%q,"iat":%d,"exp":%d}`, user, now.Unix(), now.Add(time.Hour).Unix())
	return encode([]byte(`{"alg":"none"}`)) + "." + encode([]byte(claims)) + "."
}

// allow lets a user read a topic.
func allow(t *testing.T, c Cluster, user, topic string) {
	t.Helper()
	grantACL(t, c, kadm.NewACLs().Allow("User:"+user).AllowHosts().Topics(topic).
		ResourcePatternType(kmsg.ACLResourcePatternTypeLiteral).Operations(kadm.OpRead, kadm.OpDescribe))
}

// grantACL creates ACLs, and waits until the broker applies them.
func grantACL(t *testing.T, c Cluster, acl *kadm.ACLBuilder) {
	t.Helper()
	admin := adminOf(t, c)
	created, err := admin.CreateACLs(t.Context(), acl)
	must(t, err)
	for _, r := range created {
		must(t, r.Err)
	}
	poll(func() bool {
		found, err := admin.DescribeACLs(t.Context(), acl)
		must(t, err)
		return !slices.ContainsFunc(found, func(r kadm.DescribeACLsResult) bool { return len(r.Described) == 0 })
	})
}

// TestLogin reads a topic as a user, by each mechanism, with and without TLS.
func TestLogin(t *testing.T) {
	t.Parallel()
	c := brokers(t)
	topic := topicOf(t, c, 1)
	write(t, producer(t, c), numbers(topic, 0, 1, 10))
	allow(t, c, "alice", topic)
	plain, secure := listener(t, c, userListener), listener(t, c, tlsListener)
	secure.CA = certificate(t, secure.Brokers[0])

	for _, at := range []Cluster{plain, secure} {
		for mechanism, password := range map[string]string{
			"PLAIN": "alice", "SCRAM-SHA-256": "alice", "SCRAM-SHA-512": "alice", "OAUTHBEARER": unsignedToken("alice"),
		} {
			s := texts(at.as(t, mechanism, "alice", password), topic)
			if err := s.Start(t.Context(), operator.Site{}); err != nil {
				t.Errorf("%s, TLS %v: %v", mechanism, at.usesTLS(), err)
				continue
			}
			if got := read(t, openAll(t, s)[0], 10); got[9] != "10" {
				t.Errorf("%s: got %v", mechanism, got)
			}
		}
	}
}

// TestErrors starts sources that cannot work. Each returns an error within ten seconds that names
// the topic and the remedy.
func TestErrors(t *testing.T) {
	t.Parallel()
	c := brokers(t)
	topic := topicOf(t, c, 1)
	plain, secure := listener(t, c, userListener), listener(t, c, tlsListener)
	trusted, distrustful, encrypted := secure, secure, c
	trusted.CA, distrustful.TLS, encrypted.TLS = certificate(t, secure.Brokers[0]), true, true
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()

	gone := port.Reserve(t)
	at := func(address string) Cluster { return Cluster{Brokers: []string{address}} }
	for name, test := range map[string]struct {
		cluster   Cluster
		topic     string
		permanent bool
		want      []string
	}{
		"missing topic":      {c, "no-such-topic", true, []string{`"no-such-topic"`, "create it"}},
		"invalid topic":      {c, "a topic", true, []string{"a topic", "correct the topic's name"}},
		"wrong password":     {plain.as(t, "", "alice", "x"), topic, true, []string{topic, "check user"}},
		"wrong plain":        {plain.as(t, "PLAIN", "alice", "x"), topic, true, []string{topic, "check user"}},
		"wrong token":        {plain.as(t, "OAUTHBEARER", "", "x"), topic, true, []string{topic, "check user"}},
		"no permission":      {plain.as(t, "", "bob", "bob"), topic, true, []string{topic, "(ACL)"}},
		"no user":            {plain, topic, false, []string{topic, "or a user"}},
		"needless user":      {c.as(t, "", "bob", "bob"), topic, true, []string{topic, "want no user"}},
		"unknown authority":  {distrustful, topic, true, []string{topic, "authority"}},
		"no TLS":             {secure, topic, true, []string{topic, "connect by TLS"}},
		"needless TLS":       {encrypted, topic, false, []string{topic, "may want no TLS"}},
		"TLS without user":   {trusted, topic, false, []string{topic, "user"}},
		"nobody listens":     {at(gone), topic, false, []string{topic, "addresses"}},
		"nobody answers":     {at(silent.Addr().String()), topic, false, []string{topic, "addresses"}},
		"unresolved address": {Cluster{Brokers: []string{"not a name:9092"}}, topic, false, []string{topic, "address"}},
	} {
		t.Run(name, func(t *testing.T) {
			began := time.Now()
			err := texts(test.cluster, test.topic).Start(t.Context(), operator.Site{})
			t.Logf("%.1f s: %v", time.Since(began).Seconds(), err)
			if operator.IsPermanent(err) != test.permanent || operator.IsUnavailable(err) == test.permanent {
				t.Errorf("got %v, want an error that is permanent: %v", err, test.permanent)
			}
			for _, text := range append(test.want, test.cluster.addresses()) {
				if !strings.Contains(fmt.Sprint(err), text) {
					t.Errorf("the error does not contain %q", text)
				}
			}
		})
	}
}

// TestExpired reads records that have been deleted, and a topic that was created again.
func TestExpired(t *testing.T) {
	t.Parallel()
	c := brokers(t)
	topic := topicOf(t, c, 1)
	write(t, producer(t, c), numbers(topic, 0, 0, 99))
	admin, err := newAdmin(c)
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	s := texts(c, topic)
	if err := s.Start(t.Context(), operator.Site{}); err != nil {
		t.Fatal(err)
	}
	splits, err := s.Splits(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var until kadm.Offsets
	until.AddOffset(topic, 0, 50, -1)
	if _, err := admin.DeleteRecords(t.Context(), until); err != nil {
		t.Fatal(err)
	}

	r, err := s.Open(t.Context(), splits[0], position{20, -1}.encode())
	if err != nil {
		t.Fatal(err)
	}
	_, err = dataflowtest.Fetch(t.Context(), r, operator.NewPool[string]().Get())
	for _, text := range []string{topic + "/0", "offset 20", "starts at 50", "kafka.SkipExpired"} {
		if !operator.IsPermanent(err) || !strings.Contains(fmt.Sprint(err), text) {
			t.Errorf("Read: got %v, want a permanent error with %q", err, text)
		}
	}
	if err := r.Close(); err != nil {
		t.Error(err)
	}

	trial := operator.Trial{Positions: []operator.Committed{{Split: splits[0], Offset: position{20, -1}.encode()}}}
	trial.Restored = 7
	wantPermanent(t, s.Check(t.Context(), trial), "starts at 50", "start with -from 7 -allow-gaps")

	for _, hasOption := range []bool{false, true} {
		s.skipExpired, trial.Consent.Gaps = hasOption, !hasOption
		must(t, s.Check(t.Context(), trial))
		must(t, s.Start(t.Context(), trial.Site()))
		if r, err = s.Open(t.Context(), splits[0], position{20, -1}.encode()); err != nil {
			t.Fatal(err)
		}
		if got := read(t, r.(*reader[string]), 50); got[0] != "50" || got[49] != "99" {
			t.Errorf("with SkipExpired %t: read %v, want 50 to 99", hasOption, got)
		}
		if err := r.Close(); err != nil {
			t.Error(err)
		}
	}

	if _, err := admin.DeleteTopic(t.Context(), topic); err != nil {
		t.Fatal(err)
	}
	kafkatest.Create(t, c.Brokers, topic, 1)
	for err = nil; err == nil; { // the client remembers the topic for a moment
		_, err = s.Splits(t.Context())
	}
	if !operator.IsPermanent(err) || !strings.Contains(fmt.Sprint(err), "deleted and created again") {
		t.Errorf("Splits: got %v, want an error that the topic is another one", err)
	}
}

// TestDeletedTopic deletes a topic while a reader waits for its records.
func TestDeletedTopic(t *testing.T) {
	t.Parallel()
	c := brokers(t)
	topic := topicOf(t, c, 1)
	s := texts(c, topic)
	if err := s.Start(t.Context(), operator.Site{}); err != nil {
		t.Fatal(err)
	}
	r := openAll(t, s)[0]
	if _, err := s.consumer.admin.DeleteTopic(t.Context(), topic); err != nil {
		t.Fatal(err)
	}
	_, err := dataflowtest.Fetch(t.Context(), r, operator.NewPool[string]().Get())
	if !operator.IsPermanent(err) || !strings.Contains(fmt.Sprint(err), "does not exist any more") {
		t.Errorf("Read: got %v, want an error that the topic is gone", err)
	}
}

// TestFirstStart runs a flow for the first time while no broker can be reached. The flow ends
// instead of waiting, and the error names the step.
func TestFirstStart(t *testing.T) {
	t.Parallel()
	c := Cluster{Brokers: []string{port.Reserve(t)}}
	began := time.Now()
	err := run(t, dataflow.Define("test", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		dataflowtest.Collect(ReadFunc(g, "orders-in", c.Topic("orders"), valueOf), "out")
	}))
	t.Logf("%.1f s: %v", time.Since(began).Seconds(), err)
	for _, text := range []string{"orders-in", "topic orders", c.addresses(), "check the addresses"} {
		if !strings.Contains(fmt.Sprint(err), text) {
			t.Errorf("the error does not contain %q", text)
		}
	}
}
