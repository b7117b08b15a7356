package http

import (
	"bytes"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/dataflow/remote"
)

// A renewingTransport reads its certificates again after a request has failed or was denied, so that they can be
// replaced while a flow runs.
type renewingTransport struct {
	files   remote.TLS
	stall   time.Duration
	current atomic.Pointer[http.Transport]
	renewed atomic.Int64 // time in Unix seconds
}

// renew reads the files. Requests that are under way keep their connections.
func (t *renewingTransport) renew() error {
	config, err := t.files.Config()
	if err != nil {
		return err
	}
	next := remote.Transport(config, t.stall)
	next.MaxIdleConnsPerHost = maxLanes
	if old := t.current.Swap(next); old != nil {
		old.CloseIdleConnections()
	}
	return nil
}

func (t *renewingTransport) RoundTrip(q *http.Request) (*http.Response, error) {
	r, err := t.current.Load().RoundTrip(q)
	if t.files == (remote.TLS{}) || err == nil && !isDenial(r.StatusCode) && !t.mayBeCertificate(r.StatusCode) {
		return r, err
	}
	if now := time.Now().Unix(); t.renewed.Swap(now) != now { // once for all lanes
		_ = t.renew() // while a file is missing or half written, the old certificates stay
	}
	return r, err
}

// mayBeCertificate reports whether a status may mean a refused certificate; see isCertificateDenial.
func (t *renewingTransport) mayBeCertificate(status int) bool {
	return t.files.Cert != "" && status == http.StatusBadRequest
}

func (t *renewingTransport) CloseIdleConnections() { t.current.Load().CloseIdleConnections() }

// isCertificateDenial reports whether an answer is the page of nginx for a client's certificate that is not valid or
// missing. It has the status 400, which would refuse each record.
func isCertificateDenial(a Answer) bool {
	hasTitle := func(title string) bool { return bytes.Contains(a.Body, []byte("<title>400 "+title+"</title>")) }
	return a.Status == http.StatusBadRequest && bytes.HasPrefix(a.Body, []byte("<html>")) &&
		(hasTitle("The SSL certificate error") || hasTitle("No required SSL certificate was sent"))
}
