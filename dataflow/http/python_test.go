//go:build servers

package http_test

import (
	"bytes"
	"encoding/json"
	"io"
	nethttp "net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/http"
	"github.com/flyball-stream/flyball/test/kit/port"
)

// TestPython sends an event through the Python package of Standard Webhooks, and back into a flow.
func TestPython(t *testing.T) {
	const key = "whsec_c2lnbmluZyBrZXkgb2YgdGhlIHRlc3QgMDEyMzQ="
	requests := make(chan []byte, 100)
	server := httptest.NewServer(nethttp.HandlerFunc(func(_ nethttp.ResponseWriter, q *nethttp.Request) {
		body, _ := io.ReadAll(q.Body)
		text, _ := json.Marshal(map[string]any{"Header": q.Header, "Body": string(body)})
		requests <- text
	}))
	defer server.Close()
	want := event{N: 7, Text: "Grüße <&>"}
	dataflowtest.Run(t, func(g *dataflow.Graph) {
		to := http.Endpoint{URL: server.URL, Secret: secretFile(t, "whsec_b2xk\n"+key)}
		http.PostJSON(dataflowtest.FromSlice(g, "in", []event{want}), "out", to, keyOf)
	})

	address := port.Reserve(t)
	stop := listen(t, "", http.Listener{Address: address, Secret: secretFile(t, key)})
	runPython(t, <-requests, "testdata/peer.py", key, "http://"+address)
	if got := stop(); len(got) != 1 || got[0].Body != want || got[0].ID != "msg_1" {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// TestVendors sends requests with right and wrong signatures, each of which the vendor's library judges, too.
func TestVendors(t *testing.T) {
	keys := secretFile(t, "whsec_old\nwhsec_new\n")
	for name, sender := range map[string]http.Sender{"stripe": http.Stripe(), "slack": http.Slack()} {
		a, taken := listenTo(t, http.Listener{Secret: keys}, http.ReadJSON[event], http.From[event](sender))
		runPython(t, nil, "testdata/vendors.py", name, "http://"+a)
		if got := taken(); len(got) != 3 || got[0].Body.Text != "Grüße <&>" {
			t.Errorf("%s: got %+v, want three events", name, got)
		}
	}
}

func runPython(t *testing.T, input []byte, args ...string) {
	t.Helper()
	dir := os.Getenv("WEBHOOKS_PYTHON")
	if dir == "" {
		t.Fatal("set $WEBHOOKS_PYTHON to the output of test/servers/webhooks.sh")
	}
	python := exec.Command(filepath.Join(dir, "bin", "python"), args...)
	python.Stdin, python.Env = bytes.NewReader(input), append(os.Environ(), "no_proxy=*")
	if said, err := python.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, said)
	}
}
