//go:build servers

package released

import (
	"encoding/binary"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/proxy"
)

// A gate holds back some requests of a proxy, so that a program stays in the state in which it sends them.
type gate[R any] struct {
	mu      sync.Mutex
	holds   func(R) bool // nil while the gate is open
	waiting []chan bool  // one for each request that is held
	last    R            // of these
}

// hold holds back all later requests that match.
func (g *gate[R]) hold(matches func(R) bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.holds = matches
}

func (g *gate[R]) isHolding() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.waiting) > 0
}

// held returns the latest request that was held back.
func (g *gate[R]) held() R {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.last
}

// release opens the gate, and delivers the requests that it holds.
func (g *gate[R]) release() { g.open(true) }

// drop opens the gate, and drops the requests that it holds.
func (g *gate[R]) drop() { g.open(false) }

func (g *gate[R]) open(deliver bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, w := range g.waiting {
		w <- deliver
	}
	g.holds, g.waiting = nil, nil
}

// passes waits while a request is held, and reports whether to deliver it.
func (g *gate[R]) passes(request R) bool {
	verdict := make(chan bool, 1)
	g.mu.Lock()
	if g.holds != nil && g.holds(request) {
		g.waiting, g.last = append(g.waiting, verdict), request
	} else {
		verdict <- true
	}
	g.mu.Unlock()
	return <-verdict
}

// A brokerRequest is a request of Kafka's protocol, with its length in the first four bytes.
type brokerRequest []byte

// Keys of Kafka's APIs.
const (
	produceKey = 0
	endTxnKey  = 26
)

func (r brokerRequest) key() uint16 { return binary.BigEndian.Uint16(r[4:]) }

// A brokerProxy stands in front of the broker.
type brokerProxy struct {
	gate[brokerRequest]
	*proxy.Proxy
}

func newBrokerProxy(t *testing.T) *brokerProxy {
	t.Helper()
	p := &brokerProxy{}
	p.Proxy = proxy.GatedKafka(t, broker(t), func(request []byte) bool { return p.passes(request) })
	t.Cleanup(p.disconnect)
	return p
}

// disconnect closes all connections and then drops the held requests, so that no request of a killed program passes.
func (p *brokerProxy) disconnect() {
	p.Block(false)
	p.drop()
}

// A storeRequest describes a request of S3's protocol.
type storeRequest struct{ action, upload, part string }

// Actions on multipart uploads.
const (
	createUpload   = "create"
	uploadPart     = "part"
	completeUpload = "complete"
	abortUpload    = "abort"
)

func describe(q *http.Request) storeRequest {
	query := q.URL.Query()
	r := storeRequest{action: q.Method, upload: query.Get("uploadId"), part: query.Get("partNumber")}
	switch {
	case q.Method == "POST" && query.Has("uploads"):
		r.action = createUpload
	case q.Method == "PUT" && r.upload != "":
		r.action = uploadPart
	case q.Method == "POST" && r.upload != "":
		r.action = completeUpload
	case q.Method == "DELETE" && r.upload != "":
		r.action = abortUpload
	}
	return r
}

// A storeProxy stands in front of the object store, and lists the requests that it has delivered.
type storeProxy struct {
	gate[storeRequest]
	url string

	mu        sync.Mutex
	delivered []storeRequest
}

func newStoreProxy(t *testing.T) *storeProxy {
	t.Helper()
	target, err := url.Parse(objectStore(t))
	if err != nil {
		t.Fatal(err)
	}
	p := &storeProxy{}
	p.url = proxy.HTTP(t, target, func(w http.ResponseWriter, q *http.Request, pass http.Handler) {
		r := describe(q)
		if !p.passes(r) {
			panic(http.ErrAbortHandler)
		}
		p.mu.Lock()
		p.delivered = append(p.delivered, r)
		p.mu.Unlock()
		pass.ServeHTTP(w, q)
	}).URL
	t.Cleanup(p.drop)
	return p
}

// count returns the number of delivered requests with an action. An upload that is not "" chooses among them.
func (p *storeProxy) count(action, upload string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(slices.DeleteFunc(slices.Clone(p.delivered), func(r storeRequest) bool {
		return r.action != action || upload != "" && r.upload != upload
	}))
}
