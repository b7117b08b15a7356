//go:build linux

package nats

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/nats-io/nkeys"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/secret"
	"github.com/flyball-stream/flyball/test/kit/authority"
	"github.com/flyball-stream/flyball/test/kit/broker"
)

func fileWith(t *testing.T, text string) (path string) {
	path = filepath.Join(t.TempDir(), "secret")
	must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func secretWith(t *testing.T, text string) secret.Ref { return secret.Ref("@" + fileWith(t, text)) }

// wantLogin checks that a flow reads with one server's settings, and that the others are denied with a text.
func wantLogin(f *fixture, good Server, bad map[string]Server) {
	t := f.t
	t.Helper()
	f.plain().publish("a", 1, 3)
	good.URL = f.server.URL
	b := newBench(t).read(good.Stream(f.name), UntilEnd[number]())
	must(t, b.end())
	b.wantOutput(span(1, 3))
	for text, server := range bad {
		server.URL = f.server.URL
		err := newBench(t).read(server.Stream(f.name)).end()
		wantText(t, err, text)
		if strings.Contains(err.Error(), "sesame") {
			t.Errorf("the error has the secret: %v", err)
		}
	}
}

func TestURLAsSecret(t *testing.T) {
	t.Parallel()
	server := broker.Start(t, broker.NATS, `authorization { user: ann, password: sesame }`)
	f := fixtureAt(t, server.Address, nats.UserInfo("ann", "sesame"))
	f.plain().publish("a", 1, 3)
	read := func(url string) *bench {
		return newBench(t).read(Server{URL: []string{string(secretWith(t, url))}}.Stream(f.name), UntilEnd[number]())
	}
	b := read("nats://ann:sesame@" + server.Address)
	must(t, b.end())
	b.wantOutput(span(1, 3))
	for _, password := range []string{"sesame2", "sesame%"} {
		err := read("nats://ann:" + password + "@" + server.Address).end()
		if err == nil || strings.Contains(err.Error(), "sesame") {
			t.Errorf("got the error %v, want one without the password", err)
		}
	}
}

func TestToken(t *testing.T) {
	t.Parallel()
	server := broker.Start(t, broker.NATS, `authorization { token: sesame }`)
	wantLogin(fixtureAt(t, server.Address, nats.Token("sesame")), Server{Token: secretWith(t, "sesame")},
		map[string]Server{
			"Authorization Violation": {Token: secretWith(t, "sesame2")}, "missing": {Token: "@/missing"},
		})
}

type keyPair struct {
	nkeys.KeyPair
	public, seed string
}

func newKeyPair(t *testing.T, kind nkeys.PrefixByte) keyPair {
	pair, err := nkeys.CreatePair(kind)
	must(t, err)
	public, err := pair.PublicKey()
	must(t, err)
	seed, err := pair.Seed()
	must(t, err)
	return keyPair{pair, public, string(seed)}
}

func TestNKey(t *testing.T) {
	t.Parallel()
	user, stranger := newKeyPair(t, nkeys.PrefixByteUser), newKeyPair(t, nkeys.PrefixByteUser)
	server := broker.Start(t, broker.NATS, fmt.Sprintf(`authorization { users: [{nkey: %s}] }`, user.public))
	wantLogin(fixtureAt(t, server.Address, nats.Nkey(user.public, user.Sign)), Server{NKey: fileWith(t, user.seed)},
		map[string]Server{
			"Authorization Violation": {NKey: fileWith(t, stranger.seed)},
			"read the NKey":           {NKey: fileWith(t, "sesame")},
		})
}

// issue returns a JWT of NATS about a key.
func (k keyPair) issue(t *testing.T, about keyPair, kind, limits string) string {
	encode := base64.RawURLEncoding.EncodeToString
	claims, err := json.Marshal(map[string]any{
		"iss": k.public, "sub": about.public, "iat": 1,
		"nats": json.RawMessage(fmt.Sprintf(`{"type": %q, "version": 2 %s}`, kind, limits)),
	})
	must(t, err)
	text := encode([]byte(`{"typ":"JWT","alg":"ed25519-nkey"}`)) + "." + encode(claims)
	signature, err := k.Sign([]byte(text))
	must(t, err)
	return text + "." + encode(signature)
}

func TestCredentials(t *testing.T) {
	t.Parallel()
	const unlimited = `"subs": -1, "data": -1, "payload": -1`
	root, user := newKeyPair(t, nkeys.PrefixByteOperator), newKeyPair(t, nkeys.PrefixByteUser)
	system, account := newKeyPair(t, nkeys.PrefixByteAccount), newKeyPair(t, nkeys.PrefixByteAccount)
	server := broker.Start(t, broker.NATS,
		"operator: "+fileWith(t, root.issue(t, root, "operator", "")), "resolver: MEMORY",
		"system_account: "+system.public,
		fmt.Sprintf("resolver_preload: {%s: %q, %s: %q}", system.public, root.issue(t, system, "account", ""),
			account.public, root.issue(t, account, "account", `, "limits": {`+unlimited+
				`, "conn": -1, "imports": -1, "mem_storage": -1, "disk_storage": -1, "streams": -1, "consumer": -1}`)))
	credentials := func(issuer keyPair) string {
		const block = "-----BEGIN %[1]s-----\n%[2]s\n------END %[1]s------\n"
		return fileWith(t, fmt.Sprintf(block, "NATS USER JWT", issuer.issue(t, user, "user", ", "+unlimited))+
			fmt.Sprintf(block, "USER NKEY SEED", user.seed))
	}
	good := credentials(account)
	wantLogin(fixtureAt(t, server.Address, nats.UserCredentials(good)), Server{Credentials: good}, map[string]Server{
		"Authorization Violation": {Credentials: credentials(newKeyPair(t, nkeys.PrefixByteAccount))},
		"/missing":                {Credentials: "/missing"},
	})
}

func TestTLS(t *testing.T) {
	for _, isMutual := range []bool{false, true} {
		t.Run(fmt.Sprint("mutual=", isMutual), func(t *testing.T) {
			t.Parallel()
			ca := authority.New(t)
			cert, key := ca.Issue(t, "localhost")
			server := broker.Start(t, broker.NATS,
				fmt.Sprintf(`tls { cert_file: %q, key_file: %q, ca_file: %q, verify: %v, timeout: 60 }`,
					cert, key, ca.Path, isMutual))
			_, port, _ := net.SplitHostPort(server.Address)
			good, bad := Server{CA: ca.Path}, map[string]Server{"authority as CA": {}}
			if isMutual {
				bad["a certificate and key"] = good
				good.Cert, good.Key = ca.Issue(t, "flow")
			}
			wantLogin(fixtureAt(t, "localhost:"+port, nats.RootCAs(ca.Path), nats.ClientCert(cert, key)), good, bad)
		})
	}
}

func TestRotatedPassword(t *testing.T) {
	t.Parallel()
	const settings = `authorization { user: flow, password: %s }`
	server := broker.Start(t, broker.NATS, fmt.Sprintf(settings, "sesame"))
	f := fixtureAt(t, server.Address, nats.UserInfo("flow", "sesame"))
	path := fileWith(t, "sesame\n")
	f.server.User, f.server.Password = "flow", secret.Ref("@"+path)
	wantLogin(f, f.server, map[string]Server{"check the user": {User: "flow", Password: secretWith(t, "sesame2")}})
	b := newBench(t).read(f.in())
	b.wantOutput(span(1, 3))

	server.Stop()
	server.Configure(fmt.Sprintf(settings, "changed"))
	server.Start()
	b.wantWait("refuses the user")
	must(t, os.WriteFile(path, []byte("changed"), 0o600))
	f.connect(nats.UserInfo("flow", "changed"))
	f.publish("a", 4, 6)
	b.wantOutput(span(1, 6))
}

// The user "least" has the permissions that the manual lists.
func TestPermissions(t *testing.T) {
	t.Parallel()
	server := broker.Start(t, broker.NATS, `authorization { users: [
		{user: admin, password: sesame}
		{user: nopull, password: sesame, permissions: {publish: {deny: ["$JS.API.CONSUMER.MSG.NEXT.>", "S.out"]}}}
		{user: least, password: sesame, permissions: {subscribe: "mine.>", publish: [
			"$JS.API.STREAM.INFO.S", "$JS.API.CONSUMER.CREATE.S.>", "$JS.API.CONSUMER.MSG.NEXT.S.*",
			"$JS.API.CONSUMER.DELETE.S.*", "$JS.API.STREAM.NAMES", "S.out"
		]}}
	]}`)
	f := fixtureAt(t, server.Address, nats.UserInfo("admin", "sesame"))
	f.name = "S"
	password := secretWith(t, "sesame")
	least := Server{URL: f.server.URL, User: "least", Password: password, InboxPrefix: "mine"}
	noPull := Server{URL: f.server.URL, User: "nopull", Password: password}
	wantLogin(f, least, map[string]Server{
		`Subscription to "_INBOX.`:                 {User: "least", Password: password},
		`Publish to "$JS.API.CONSUMER.MSG.NEXT.S.`: noPull,
	})
	must(t, newBench(t).write(span(4, 5), least.Subject("S.out")).end())
	wantText(t, newBench(t).read(least.Stream("other")).end(), `Publish to "$JS.API.STREAM.INFO.other"`)
	newBench(t).write(span(6, 7), noPull.Subject("S.out")).wantWait(`Publish to "S.out"`)
}

func TestDomain(t *testing.T) {
	f, _ := own(t, `jetstream { domain: hub }`)
	wantLogin(f, Server{Domain: "hub"}, map[string]Server{
		"check the domain": {Domain: "other"}, "enable TLS in the server": {TLS: true},
	})
	f.server.Domain = "hub"
	f.name += "W"
	from := f.workQueue(jetstream.ConsumerConfig{})
	must(t, newBench(t).write(span(1, 1), f.out()).end())
	newBench(t).consume(from).wantOutput(span(1, 1))
}

func TestPasswordInURL(t *testing.T) {
	for _, url := range []string{"nats://a:sesame@127.0.0.1:1", "sesame@127.0.0.1:1", "a:sesame/%@127.0.0.1:1"} {
		target := Server{URL: []string{url}}.Subject("a")
		err := target.Probe(t.Context(), operator.Site{})
		wantText(t, err, "the URL has credentials")
		if text := fmt.Sprint(err, target); !operator.IsPermanent(err) || strings.Contains(text, "sesame") {
			t.Errorf("got %s", text)
		}
	}
}
