//go:build servers

package http_test

import (
	"fmt"
	"io"
	nethttp "net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/flyball-stream/flyball/dataflow/http"
)

func shipper(t *testing.T, path string, args ...string) *exec.Cmd {
	dir := os.Getenv("SHIPPERS")
	if dir == "" {
		t.Skip("needs $SHIPPERS; see make stress NAME=shippers")
	}
	c := exec.CommandContext(t.Context(), filepath.Join(dir, path), args...)
	c.Env, c.Stdout, c.Stderr = []string{"NO_PROXY=*"}, t.Output(), t.Output()
	return c
}

// stringsAt returns the strings of a message of protobuf that a path of field numbers leads to.
func stringsAt(message []byte, path ...protowire.Number) (all []string, err error) {
	if len(path) == 0 {
		return []string{string(message)}, nil
	}
	for len(message) > 0 {
		number, _, size := protowire.ConsumeField(message)
		if size < 0 {
			return nil, protowire.ParseError(size)
		}
		if number == path[0] {
			_, _, tag := protowire.ConsumeTag(message)
			inner, _ := protowire.ConsumeBytes(message[tag:])
			found, err := stringsAt(inner, path[1:]...)
			all = append(all, found...)
			if err != nil {
				return nil, err
			}
		}
		message = message[size:]
	}
	return all, nil
}

func TestShipperOpenTelemetry(t *testing.T) {
	l := http.Listener{Path: "/v1/logs", Status: 200, Headers: "Content-Encoding"}
	a, stop := listenTo(t, l, ofFunc(func(q *http.Request) ([]string, error) {
		return stringsAt(q.Body, 1, 2, 2, 5, 1) // resource_logs.scope_logs.log_records.body.string_value
	}))
	lines := numbers(1, 8192)
	exporter := shipper(t, "exporter", "http://"+strings.TrimSuffix(a, l.Path))
	exporter.Stdin = strings.NewReader(lines)
	must(t, exporter.Run())
	var got strings.Builder
	for _, w := range stop() {
		fmt.Fprintln(&got, w.Body)
		if w.Header["Content-Encoding"] != "gzip" {
			t.Fatalf("got %+v", w)
		}
	}
	if got.String() != lines {
		t.Errorf("got %d bytes of logs, want %d", got.Len(), len(lines))
	}
}

func TestShipperPrometheus(t *testing.T) {
	const label = "a label of the test"
	target := httptest.NewServer(nethttp.HandlerFunc(func(w nethttp.ResponseWriter, _ *nethttp.Request) {
		w.Header().Set("Content-Type", "text/plain; version=0.0.4")
		io.WriteString(w, `orders{shop="`+label+"\"} 1\n")
	}))
	defer target.Close()
	var requests atomic.Int64
	l := http.Listener{User: "prometheus", Token: secretFile(t, "t"), Status: 204}
	a, stop := listenTo(t, l, ofFunc(func(q *http.Request) ([]string, error) {
		values, err := stringsAt(q.Body, 1, 1, 2) // timeseries.labels.value
		if slices.Contains(values, label) {
			requests.Add(1)
		}
		return values, err
	}))
	config := secretFile(t, fmt.Sprintf(`{
		"scrape_configs": [{"job_name": "test", "scrape_interval": "1s", "static_configs": [{"targets": [%q]}]}],
		"remote_write": [{"url": "http://%s/", "basic_auth": {"username": "prometheus", "password": "t"}}]}`,
		target.Listener.Addr(), a))
	prometheus := shipper(t, "programs/bin/prometheus", "--config.file="+string(config[1:]), "--log.level=warn",
		"--storage.tsdb.path="+t.TempDir(), "--web.listen-address=127.0.0.1:0")
	must(t, prometheus.Start())
	t.Cleanup(func() { _ = prometheus.Wait() })                           // the context kills it
	await(t, "two requests", func() bool { return requests.Load() >= 2 }) // the second follows the answer to the first
	if !slices.ContainsFunc(stop(), func(w http.Webhook[string]) bool { return w.Body == label }) {
		t.Error("the flow has not got the sample")
	}
}
