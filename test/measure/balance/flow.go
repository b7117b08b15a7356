package main

import (
	"math/rand/v2"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/spatial"
	"github.com/flyball-stream/flyball/test/measure"
)

// A post is a string with a place.
type post struct {
	Number int64
	Due    int64 // nanoseconds since 1970
	Point  spatial.Point
	Text   string
}

// A fence is a standing query.
type fence struct {
	Due    int64
	ID     int64
	Center spatial.Point
}

const (
	textBytes = 280
	fenceRate = 100 // a second
	fenceLife = 10 * time.Second
)

func (f fence) area() spatial.Area[int64] {
	until := time.Unix(0, f.Due).Add(fenceLife)
	return spatial.Area[int64]{ID: f.ID, Shape: spatial.Circle(f.Center, 0.5), Until: until}
}

// A workshop has the state of a trial that all nodes share: the source of posts, and a server for each node.
type workshop struct {
	trial
	hotspot hotspot
	servers map[string]*server // by node
	roll    *roll              // is filled only in a checked trial

	mu    sync.Mutex
	began time.Time // of the first post
}

// newPost returns post i. With a rate it was due at a fixed time, however late the source asks for it.
func (w *workshop) newPost(i int64, text string) post {
	w.mu.Lock()
	defer w.mu.Unlock()
	due := time.Now()
	if w.began.IsZero() {
		w.began = due
	}
	if w.Rate > 0 {
		due = w.began.Add(time.Duration(float64(i) / w.Rate * float64(time.Second)))
	}
	return post{Number: i, Due: due.UnixNano(), Point: w.hotspot(due.Sub(w.began)), Text: text}
}

// flow returns the flow as one node builds it.
func (w *workshop) flow(node string) *dataflow.Flow {
	random, text := rand.New(rand.NewPCG(w.Seed, 3)), make([]byte, textBytes+256)
	for i := range text {
		text[i] = byte('a' + random.IntN(26))
	}
	texts, space := string(text), spatial.Plane(0, 0, side, side)

	return dataflow.Define("posts", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		options := []dataflow.ReadOption[post]{
			dataflow.EventTime(func(p post) time.Time { return time.Unix(0, p.Due) }, 0),
			dataflow.ReadParallelism[post](1), gen.Splits[post](1),
		}
		if w.Rate > 0 {
			options = append(options, gen.Rate[post](w.Rate))
		}
		posts := gen.Records(g, "posts", -1, func(i int64) post { return w.newPost(i, texts[i%256:][:textBytes]) },
			options...)
		fences := gen.Records(g, "fences", -1,
			func(i int64) fence { return fence{time.Now().UnixNano(), i, anywhere(random)} },
			dataflow.EventTime(func(f fence) time.Time { return time.Unix(0, f.Due) }, 0),
			dataflow.ReadParallelism[fence](1), gen.Splits[fence](1), gen.Rate[fence](fenceRate))

		points := spatial.Locate(posts, "points", space, func(p post) spatial.Point { return p.Point })
		areas := spatial.Cover(fences, "areas", space, fence.area, dataflow.Parallelism(1))
		hits := spatial.Classify(points, "match", areas, func(p post, in []fence) int {
			w.servers[node].serve(p)
			if w.IsChecked {
				w.roll.add(node, p.Number)
			}
			return len(in)
		})
		dataflow.Filter(hits, "none", func(int) bool { return false })
	}).WithKeyGroups(side * side)
}

// A server takes the service time of the posts of one node, and logs them.
type server struct {
	service  time.Duration
	computes bool
	result   uint64        // keeps the compiler from removing the computation
	debt     time.Duration // service time that has not been waited for; negative after a wait that was too long

	latency *latency // of all servers

	mu  sync.Mutex
	log []service // of the last seconds
}

// latency has the latencies of all posts that have been served.
type latency struct {
	mu  sync.Mutex
	all measure.Latency
}

func (l *latency) with(f func(measure.Latency)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f(l.all)
}

// A service is the end of the service of one post.
type service struct {
	at          time.Time
	column, row int
}

const (
	// minWait is the shortest wait. Timers are too coarse for a wait with each post.
	minWait = 2 * time.Millisecond
	// logTime is how long a server remembers a post at least.
	logTime = 3 * time.Second
)

func (s *server) serve(p post) {
	if s.computes {
		s.result = compute(s.service)
	} else if s.debt += s.service; s.debt >= minWait {
		began := time.Now()
		time.Sleep(s.debt)
		s.debt -= time.Since(began)
	}

	now := time.Now()
	s.latency.with(func(l measure.Latency) { l.Record(now.Sub(time.Unix(0, p.Due))) })
	if s.computes {
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.log = append(s.log, service{now, min(max(int(p.Point.X), 0), side-1), min(max(int(p.Point.Y), 0), side-1)})
	for now.Sub(s.log[0].at) > logTime {
		s.log = s.log[1:]
	}
}

// compute takes about a nanosecond of a CPU for each nanosecond of d. It does not look at the clock, which would
// count the time of other threads.
func compute(d time.Duration) (x uint64) {
	for i := range uint64(d) {
		x = (x ^ i) * 0x9e3779b97f4a7c15
	}
	return x
}

// load returns the share of the time from one moment to another that the server has spent on the posts of a partition.
func (s *server) load(p partition, from, to time.Time) float64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := 0
	for _, e := range s.log {
		isIn := e.column >= p.Column && e.column < p.Column+p.Columns && e.row >= p.Row && e.row < p.Row+p.Rows
		if isIn && e.at.After(from) && !e.at.After(to) {
			n++
		}
	}
	return float64(n) * float64(s.service) / float64(to.Sub(from))
}
