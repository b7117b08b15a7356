package node

import (
	"bytes"
	"compress/gzip"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/flyball-stream/flyball/cluster/internal/api"
	"github.com/flyball-stream/flyball/cluster/link"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/proto/node/v1/nodev1connect"
	"github.com/flyball-stream/flyball/test/kit/authority"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// call sends a request as curl would, and returns the status and the text of the answer.
func call(t *testing.T, c *http.Client, what, body string, header ...string) (int, string) {
	t.Helper()
	method, url, _ := strings.Cut(what, " ")
	req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	r, err := c.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	return r.StatusCode, string(text)
}

const service = "/node.v1.NodeService/"

// TestJSON uses the API as curl does, through the node that does not lead.
func TestJSON(t *testing.T) { simulate(t, testJSON) }

func testJSON(t *testing.T) {
	tc := startCluster(t, "a", "b")
	for _, c := range []struct{ node, method, body, want string }{
		{"a", "SubmitJob", `{"job": {"flow": "count", "arguments": ["-1"], "directory": "` + tc.output("count") + `"}}`,
			`"lead":"a"`},
		{"b", "GetJob", `{"name": "count"}`, `"state":"STATE_RUNNING"`},
		{"b", "GetJob", `{"name": "other"}`, `{"code":"not_found","message":"no job \"other\"; there are count"}`},
		{"b", "OpenJob", `{"job": {"name": "count", "lead": "a"}}`, `"permission_denied"`},
		{"b", "CloseJob", `{"name": "count"}`, `"permission_denied"`},
		{"b", "ListNodes", `{}`, `"connected":true`},
		{"b", "SubmitJob", `{"job": {"name": "` + strings.Repeat("n", api.MaxRequest) + `"}}`,
			`"resource_exhausted"`},
		{"b", "StopJob", `{"name": "count", "how": "HOW_FORGET"}`, `"state":"STATE_CANCELED"`},
		{"a", "ListJobs", `{}`, `{}`},
	} {
		_, text := call(t, tc.http, "POST http://"+tc.address(c.node)+service+c.method, c.body,
			"Content-Type", "application/json")
		if !strings.Contains(text, c.want) {
			t.Errorf("%s %.100s: got %.300s, want %s", c.method, c.body, text, c.want)
		}
	}
}

// TestSmallRequestThatGrows sends a request that is a thousand times as long when it is decompressed.
func TestSmallRequestThatGrows(t *testing.T) { virtual.TestOrLive(t, testSmallRequestThatGrows) }

func testSmallRequestThatGrows(t *testing.T) {
	tc := startCluster(t, "a")
	var b bytes.Buffer
	compressor := gzip.NewWriter(&b)
	if _, err := compressor.Write(make([]byte, 64<<20)); err != nil {
		t.Fatal(err)
	}
	if err := compressor.Close(); err != nil {
		t.Fatal(err)
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, text := call(t, tc.http, "POST http://"+tc.address("a")+service+"ListJobs", b.String(),
		"Content-Type", "application/json", "Content-Encoding", "gzip")
	runtime.ReadMemStats(&after)
	if used := after.TotalAlloc - before.TotalAlloc; !strings.Contains(text, "resource_exhausted") || used > 32<<20 {
		t.Errorf("got %s, with %d MiB", text, used>>20)
	}
}

// TestGRPC asks a node over HTTP/2 in plain text.
func TestGRPC(t *testing.T) { simulate(t, testGRPC) }

func testGRPC(t *testing.T) {
	tc := startCluster(t, "a")
	p := new(http.Protocols)
	p.SetUnencryptedHTTP2(true)
	h2 := &http.Client{Transport: &http.Transport{Protocols: p, DialContext: tc.network.Dial}}
	client := nodev1connect.NewNodeServiceClient(h2, "http://"+tc.address("a"), connect.WithGRPC())
	if r, err := client.ListNodes(t.Context(), &nodev1.ListNodesRequest{}); err != nil || len(r.Nodes) != 1 {
		t.Errorf("got %v, %v", r, err)
	}
}

// writeOlderRecord writes the record of a stopped job to a node's directory, as an earlier release did. It may have a
// name that is refused for new jobs.
func (tc *testCluster) writeOlderRecord(node, name string) {
	tc.t.Helper()
	dir := filepath.Join(tc.dir, node, "jobs", url.PathEscape(name))
	if err := os.MkdirAll(dir, 0o777); err != nil {
		tc.t.Fatal(err)
	}
	b, err := protojson.Marshal(&nodev1.Job{
		Name: name, Flow: "count", Lead: "a", Nodes: []string{"a", "b"}, Run: 1, State: nodev1.Job_STATE_STOPPED,
	})
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, olderRecordFile), b, 0o666)
	}
	if err != nil {
		tc.t.Fatal(err)
	}
}

// TestPages looks at the pages of a job through the node that leads it, and the one that does not.
func TestPages(t *testing.T) {
	long.Gate(t)
	simulate(t, testPages)
}

func testPages(t *testing.T) {
	tc := newCluster(t, "a", "b")
	for _, name := range tc.names {
		tc.writeOlderRecord(name, "x/y %2F")
		tc.start(name, nil)
	}
	tc.awaitReady()
	tc.run("a", "x/y %2F")
	const job = "/jobs/x%2Fy%20%252F"
	for _, name := range tc.names {
		for _, c := range []struct {
			method, path, want string
			status             int
		}{
			{"GET", "/", `href="jobs/x%2Fy%20%252F/"`, 200},
			{"GET", "/healthz", "ok", 200},
			{"GET", "/readyz", "ok", 200},
			{"GET", "/metrics", "go_goroutines", 200},
			{"GET", job + "/", "by-digit", 200},
			{"GET", job + "/why?format=json", `"flow":"count"`, 200},
			{"GET", job + "/metrics", "flyball_", 200},
			{"GET", job + "/nothing", "not found", 404},
			{"POST", job + "/savepoint?label=here", `"label":"here"`, 200},
			{"GET", "/jobs/z/", `no job "z"`, 404},
		} {
			status, text := call(t, tc.http, c.method+" http://"+tc.address(name)+c.path, "")
			if status != c.status || !strings.Contains(text, c.want) {
				t.Errorf("node %s: %s %s: got %d, %.300s", name, c.method, c.path, status, text)
			}
		}
	}
	b := " http://" + tc.address("b") + job
	status, text := call(t, tc.http, "POST"+b+"/stop?drain=true", "", "Origin", "http://elsewhere.example")
	if status != http.StatusForbidden {
		t.Errorf("a page of another site stops the job: %d, %s", status, text)
	}
	if status, text = call(t, tc.http, "POST"+b+"/stop?drain=true", ""); status != 200 {
		t.Errorf("stop: got %d, %s", status, text)
	}
	tc.awaitState("b", "x/y %2F", nodev1.Job_STATE_ENDED)
	status, text = call(t, tc.http, "GET"+b+"/", "")
	if status != 200 || !strings.Contains(text, "left input unread") || !strings.Contains(text, "flow count ended") {
		t.Errorf("when it has ended: got %d, %s", status, text)
	}

	voter := tc.leader("") // either node may have got the only vote
	other := map[string]string{"a": "b", "b": "a"}[voter]
	tc.submit(voter, "z", -1)
	tc.savepoint(other, "z")
	tc.stop(voter) // so no other node leads the job
	tc.await(other+" shows the job without its leader", func() (bool, any) {
		status, text := call(t, tc.http, "GET http://"+tc.address(other)+"/jobs/z/", "")
		return status == 502 && strings.Contains(text, "waiting for "), text
	})
}

// basic returns the header that a browser sends for a user's name and password.
func basic(user, password string) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+password))
}

// TestToken has nodes that want to see a token.
func TestToken(t *testing.T) { simulate(t, testToken) }

func testToken(t *testing.T) {
	tc := startClusterWith(t, func(c *Config) { c.Token = "secret" }, "a", "b")
	for token, want := range map[string]int{
		"": 401, "Bearer wrong": 401, "secret": 401, "Bearer secret": 200,
		basic("anyone", "secret"): 200, basic("secret", "wrong"): 401, basic("anyone", ""): 401,
	} {
		for _, path := range []string{"/", "/metrics", "/debug/pprof/cmdline", "/jobs/x/"} {
			got, _ := call(t, tc.http, "GET http://"+tc.address("a")+path, "", "Authorization", token)
			if got != want && (got != 404 || want != 200) {
				t.Errorf("GET %s with %q: got %d, want %d", path, token, got, want)
			}
		}
		_, why := call(t, tc.http, "GET http://"+tc.address("a")+"/", "", "Authorization", token)
		given := token == "Bearer wrong" || token == basic("secret", "wrong")
		if strings.Contains(why, "the token is wrong") != given {
			t.Errorf("%q is refused because of: %s", token, why)
		}
		got, _ := call(t, tc.http, "GET http://"+tc.address("a")+"/healthz", "", "Authorization", token)
		if got != 200 {
			t.Errorf("healthz with %q: got %d", token, got)
		}
	}
}

// TestCertificates has nodes and clients with certificates.
func TestCertificates(t *testing.T) { simulate(t, testCertificates) }

func testCertificates(t *testing.T) {
	ca, other := authority.New(t), authority.New(t)
	tc := startClusterWith(t, func(c *Config) {
		cert, key := ca.Issue(t, c.Link.Name)
		c.Link.TLS = &link.Files{Certificate: cert, Key: key, Authorities: ca.Path}
		c.Token = "secret"
	}, "a", "b")
	pem, err := os.ReadFile(ca.Path)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	for _, c := range []struct {
		name, scheme, token string
		of                  *authority.Authority // authority of the client's certificate
		roots               *x509.CertPool
		status              int
		want                string
	}{
		{"a certificate", "https", "", ca, roots, 200, `"connected":true`},
		{"a certificate of another authority", "https", "", other, roots, 0, ""}, // HTTP/2 may not say why
		{"no certificate", "https", "", nil, roots, 401, "client certificate"},
		{"the token", "https", "secret", nil, roots, 200, `"connected":true`},
		{"no trust in the node", "https", "secret", nil, x509.NewCertPool(), 0, "unknown authority"},
		{"plain text", "http", "", nil, nil, 401, "client certificate"},
		{"plain text on the same machine", "http", "secret", nil, nil, 200, `"connected":true`},
	} {
		secure := &tls.Config{RootCAs: c.roots, ServerName: "a"}
		transport := &http.Transport{TLSClientConfig: secure, ForceAttemptHTTP2: true, DialContext: tc.network.Dial}
		if c.of != nil {
			pair, err := tls.LoadX509KeyPair(c.of.Issue(t, "somebody"))
			if err != nil {
				t.Fatal(err)
			}
			transport.TLSClientConfig.Certificates = []tls.Certificate{pair}
		}
		url := c.scheme + "://" + tc.address("a") + service + "ListNodes"
		status, text := call(t, &http.Client{Transport: transport}, "POST "+url, "{}",
			"Content-Type", "application/json", "Authorization", "Bearer "+c.token)
		if status != c.status || !strings.Contains(text, c.want) {
			t.Errorf("%s: got %d, %s; want %d, %s", c.name, status, text, c.status, c.want)
		}
		transport.CloseIdleConnections()
	}
	// A job runs over TLS as it does without.
	if _, err := tc.nodes["a"].SubmitJob(t.Context(), tc.request("x", "count", 100)); err != nil {
		t.Fatal(err)
	}
	tc.await("the job has ended", func() (bool, any) {
		r, err := tc.nodes["b"].GetJob(t.Context(), &nodev1.GetJobRequest{Name: "x"})
		return r.GetJob().GetState() == nodev1.Job_STATE_ENDED, fmt.Errorf("%v %w", r, err)
	})
	if n := tc.countOutput("x"); n != 100 {
		t.Errorf("%d counts, want 100", n)
	}
}

// TestPlainTextOnNetwork does not start a node that others could read along with.
func TestPlainTextOnNetwork(t *testing.T) {
	tc := newCluster(t, "a")
	c := tc.config("a")
	c.Link.Address, c.Link.Listen = ":0", net.Listen
	if n, err := New(c); err == nil {
		t.Errorf("a node listens at %v without certificates", n.Addr())
		n.Close()
	} else if !strings.Contains(err.Error(), "certificates") {
		t.Errorf("got %v", err)
	}
	tc.start("a", nil) // its directory is free
}

// TestStrangers has a thousand connections send garbage, half a request, or nothing. They are closed, and a job
// goes on.
func TestStrangers(t *testing.T) { virtual.TestOrLive(t, testStrangers) }

func testStrangers(t *testing.T) {
	tc := startCluster(t, "a", "b")
	tc.run("a", "x")
	runtime.GC()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	var conns []net.Conn
	for i := range 1000 {
		c, err := tc.network.Dial(t.Context(), "tcp", tc.address("a"))
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		_, _ = io.WriteString(c, []string{ // it may be closed already
			"", "\x00\x01\x02", "\xf1\xff\xff", "\x16\x03\x01\x00", "GET / HTTP/1.1\r\nHost: a\r\nX-Slow: ",
			"PRI * HTTP/2.0\r\n", "POST " + service + "ListJobs HTTP/1.1\r\n",
			"POST " + service + "ListJobs HTTP/1.1\r\nHost: a\r\nContent-Type: application/json\r\n" +
				"Content-Length: 9\r\n\r\n{",
		}[i%8])
		conns = append(conns, c)
	}
	runtime.GC()
	runtime.ReadMemStats(&after)
	if more := int64(after.HeapAlloc) - int64(before.HeapAlloc); more > 32<<20 {
		t.Errorf("they have taken %d MiB", more>>20)
	}
	tc.savepoint("b", "x")
	for _, c := range conns {
		_, _ = io.Copy(io.Discard, c) // until it is closed
	}
	if err := tc.nodes["b"].Ready(); err != nil {
		t.Error(err)
	}
	if _, err := tc.end("b", "x", drain); err != nil {
		t.Error(err)
	}
	if said := tc.logOf("a"); strings.Contains(said, "restarting") {
		t.Error("the job was disturbed")
	}
	tc.countOutput("x")
}

// TestStoppingNode stops a node while it waits for the answer to a request. The error sends the caller to another node.
func TestStoppingNode(t *testing.T) { simulate(t, testStoppingNode) }

func testStoppingNode(t *testing.T) {
	tc := newCluster(t, "a", "b")
	asked, release := make(chan bool), make(chan bool)
	tc.start("a", func(c *Config) {
		oneServer(c)
		c.BuildFlow = slowly(c.BuildFlow, asked, release)
	})
	b := tc.start("b", oneServer)
	tc.awaitReady()
	b.job("x").setRecord(&nodev1.Job{Name: "x", Lead: "a"}) // so that b passes the request on

	result := make(chan error)
	go func() { result <- errOf(tc.trySubmit("b", "x", "count", -1)) }()
	<-asked
	b.cancel() // the first step of Close, before connections end
	err := <-result
	checkRefused(t, err, connect.CodeUnavailable, "node b is stopping")
	if e, ok := errors.AsType[*connect.Error](err); !ok || e.Meta().Get(api.InterruptedHeader) == "" {
		t.Errorf("%v is not marked as interrupted", err)
	}
	close(release)
}
