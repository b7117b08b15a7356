package draw

import (
	"bytes"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	post "github.com/flyball-stream/flyball/dataflow/http"
)

// A Sink is a connector to which runs write.
type Sink struct {
	Name string
	// Options has the choices of the sink. One alternative of each is drawn. It may be empty or have several words.
	Options [][]string
	// Open returns the destination of one run. A server must go through the gate.
	Open func(t *testing.T, w Words, gate *Gate) *Destination
}

// A Destination is the place to which a sink writes. It outlives the processes of a run.
type Destination struct {
	// Write adds the sink to a flow.
	Write func(s dataflow.Stream[Event], name string)
	// Read returns all records that have become visible.
	Read func() ([]Event, error)
	// Remedy, if not nil, does what the error of a start says, and reports whether it has understood the error.
	Remedy func(err error) bool
	// Take, if not nil, removes the visible output as a loader would. Read goes on returning it.
	Take func() error
	// Delay is the time by which the manual lets records become visible later than their checkpoint.
	Delay time.Duration
	// NeedsTimes says that the sink refuses records without an event time.
	NeedsTimes bool
	// AtLeastOnce says that the sink repeats records after any failure.
	AtLeastOnce bool

	// Each of these is nil for other sinks.
	mirror    *mirror
	memory    dataflow.Sink[Event]
	directory *Directory
	clone     func() *Destination // makes the stand-in of a sink whose committed output may be unsent
}

// A Gate is the way to the servers of sinks. It is closed during an outage, and for a process that has been killed.
type Gate struct {
	closed       atomic.Int32
	refused      atomic.Int64
	firstRefused atomic.Int64 // since the start of the run, in the present outage and process; 0 for never
}

// admits reports whether the gate is open, and otherwise counts a refused request.
func (g *Gate) admits() bool {
	if g.closed.Load() == 0 {
		return true
	}
	g.refused.Add(1)
	g.firstRefused.CompareAndSwap(0, int64(sinceStart()))
	return false
}

// Serve serves HTTP in memory while the gate is open, and returns the URL.
func (g *Gate) Serve(t *testing.T, h http.Handler) (url string) {
	return dataflowtest.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil || !g.admits() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		h.ServeHTTP(w, r)
	}))
}

// Sinks are the sinks of the root module.
var Sinks = []Sink{Memory, files, files, requests}

// Memory is a transactional sink in memory.
var Memory = Sink{Name: "memory", Open: func(*testing.T, Words, *Gate) *Destination {
	c := dataflowtest.NewCollected[Event]()
	return &Destination{
		Write: func(s events, name string) { dataflow.Write(s, name, cheapSink{c.Sink()}) },
		Read:  func() ([]Event, error) { return c.Values(), nil },

		memory: c.Sink(),
	}
}}

var requests = Sink{
	Name: "post",
	Options: [][]string{
		{"PostJSON"}, {"", "", "AtOnce"}, {"", "Batch=5"}, {"", "Concurrency=1"},
		{"", "Header AcceptOn", "RefuseOn OnRefused"},
	},
	Open: func(t *testing.T, w Words, gate *Gate) *Destination {
		r := &receiver{words: w, seen: map[string]bool{}}
		return r.destination(t, gate)
	},
}

// destination serves the receiver.
func (r *receiver) destination(t *testing.T, gate *Gate, opts ...post.PostOption) *Destination {
	w := r.words
	to := post.Endpoint{URL: gate.Serve(t, r)}
	for word, option := range map[string]post.PostOption{
		"AtOnce": post.AtOnce(), "Batch": post.Batch(w.Int("Batch")), "Concurrency": post.Concurrency(1),
		"Header": post.Header("X-Run", "drawn"), "RefuseOn": post.RefuseOn(http.StatusConflict),
		"OnRefused": dataflow.OnRefused(dataflow.Drop), "AcceptOn": post.AcceptOn(http.StatusConflict),
	} {
		if w.Has(word) {
			opts = append(opts, option)
		}
	}
	return &Destination{
		Write: func(s events, name string) {
			post.PostJSON(s, name, to, func(e Event) string { return string(rune('a' + e.Key)) }, opts...)
		},
		Read: r.read, AtLeastOnce: w.Has("AtOnce"),
		clone: func() *Destination {
			r.mu.Lock()
			defer r.mu.Unlock()
			other := &receiver{words: w, seen: maps.Clone(r.seen), events: slices.Clone(r.events)}
			return other.destination(t, new(Gate), post.AllowRepeats())
		},
		Remedy: func(err error) bool {
			opts = append(opts, post.AllowRepeats())
			return bytes.Contains([]byte(err.Error()), []byte("AllowRepeats"))
		},
	}
}

// A receiver takes requests, and knows repeated ones by their idempotency keys.
type receiver struct {
	words  Words
	mu     sync.Mutex
	seen   map[string]bool
	events []Event
	err    error
}

func (r *receiver) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	key, batch := req.Header.Get("Idempotency-Key"), make([]Event, 1)
	var to any = &batch[0]
	if r.words.Has("Batch") {
		to = &batch
	}
	switch err := json.NewDecoder(req.Body).Decode(to); {
	case err != nil:
		r.err = err
	case r.words.Has("Header") && req.Header.Get("X-Run") != "drawn":
		w.WriteHeader(http.StatusBadRequest)
	case !r.seen[key]:
		r.seen[key], r.events = true, append(r.events, batch...)
	case r.words.Has("AcceptOn"), r.words.Has("RefuseOn") && !r.words.Has("Batch"):
		w.WriteHeader(http.StatusConflict)
	}
}

func (r *receiver) read() ([]Event, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.events[:len(r.events):len(r.events)], r.err
}
