package kafka

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// member returns the cluster for a new user with only the ACLs that the manual lists for an input and an output topic.
// Either may be empty. The user's consumer group has the name of the input.
func member(t *testing.T, c Cluster, in, out string) Cluster {
	t.Helper()
	user := rand.Text()
	grant := func(acl *kadm.ACLBuilder, pattern kadm.ACLPattern, operations ...kadm.ACLOperation) {
		grantACL(t, c, acl.Allow("User:"+user).AllowHosts().ResourcePatternType(pattern).Operations(operations...))
		admin := adminOf(t, c)
		t.Cleanup(func() { _, _ = admin.DeleteACLs(context.Background(), acl) })
	}
	if in != "" {
		grant(kadm.NewACLs().Topics(in), kadm.ACLPatternLiteral, kadm.OpRead, kadm.OpDescribe)
		grant(kadm.NewACLs().Groups(in), kadm.ACLPatternLiteral, kadm.OpRead)
	}
	if out != "" {
		grant(kadm.NewACLs().Topics(out), kadm.ACLPatternLiteral,
			kadm.OpWrite, kadm.OpRead, kadm.OpDescribe, kadm.OpDescribeConfigs)
		grant(kadm.NewACLs().TransactionalIDs(idPrefix), kadm.ACLPatternPrefixed, kadm.OpWrite, kadm.OpDescribe)
	}
	return listener(t, c, userListener).as(t, "OAUTHBEARER", user, unsignedToken(user))
}

// TestPermissions writes as a user who may not read configurations. Everything but the checks of timeouts and records
// works. The error for a record that the broker refuses names the missing permission.
func TestPermissions(t *testing.T) {
	c := brokers(t)
	topic := topicOf(t, c, 1)
	configure(t, c, topic, "max.message.bytes", "2000")
	admin, err := newAdmin(c)
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	for _, acl := range []*kadm.ACLBuilder{
		kadm.NewACLs().Topics(topic).ResourcePatternType(kmsg.ACLResourcePatternTypeLiteral).
			Operations(kadm.OpWrite, kadm.OpRead, kadm.OpDescribe),
		kadm.NewACLs().TransactionalIDs(idPrefix).ResourcePatternType(kmsg.ACLResourcePatternTypePrefixed).
			Operations(kadm.OpWrite, kadm.OpDescribe),
	} {
		results, err := admin.CreateACLs(t.Context(), acl.Allow("User:bob").AllowHosts())
		if err != nil || results[0].Err != nil {
			t.Fatal(err, results)
		}
	}

	user := listener(t, c, userListener).as(t, "PLAIN", "bob", "bob")
	x := newTrial(t, writing{cluster: user, topic: topic, timeout: time.Minute, heal: 1 << 20})
	s := x.sink()
	if err := s.Start(t.Context(), operator.Site{Interval: time.Second}); err != nil {
		t.Fatal(err)
	}
	if err := s.Recover(t.Context(), operator.Recovery{State: x.place.State, Step: x.place.Step}); err != nil {
		t.Fatal(err)
	}
	w := x.open(s)
	first := x.persist(w, 1, "a")
	x.commit(x.sink(), first) // as the next run does
	x.w.cluster = c
	x.sees("a")

	x.write(w, strings.Repeat("x", 5000))
	p, err := w.Prepare(2)
	if err != nil {
		t.Fatal(err)
	}
	_, err = p.Persist(t.Context())
	want := "allow the user to describe the topic's configuration (ACL)"
	if !operator.IsPermanent(err) || !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("Persist: got %v, want an error with %q", err, want)
	}
}
