//go:build system

package stack

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/test/draw"
	"github.com/flyball-stream/flyball/test/kit/threshold"
)

// A story is all that happens in one run. The package comment shows its script.
type story struct {
	cluster    words
	thresholds words // those that differ from their defaults
	jobs       []jobLines
	faults     []fault
	end        words
}

// jobLines describe a job.
type jobLines struct {
	name string
	words
	flow *draw.Script
}

// A fault begins some time after the one before has begun. Most last for longer, so faults overlap.
type fault struct {
	after time.Duration
	name  string
	words
}

// words are the options of a line, such as "udp" and "who=lead". Durations are in milliseconds.
type words []string

func (w words) has(name string) bool { return draw.Words(w).Has(name) }

// text returns the value behind a name, or "".
func (w words) text(name string) string {
	for _, word := range w {
		if value, ok := strings.CutPrefix(word, name+"="); ok {
			return value
		}
	}
	return ""
}

func (w words) number(name string) int { return draw.Words(w).Int(name) }

func (w words) duration(name string) time.Duration {
	return time.Duration(w.number(name)) * time.Millisecond
}

// line returns the words behind some others.
func (w words) line(head ...string) string { return strings.Join(append(head, w...), " ") }

func (f fault) String() string { return f.line(f.name) }

// String returns the script that parseStory reads.
func (s story) String() string {
	lines := []string{s.cluster.line("cluster")}
	for some := range slices.Chunk(s.thresholds, 4) {
		lines = append(lines, some.line("thresholds"))
	}
	for _, j := range s.jobs {
		lines = append(lines, j.line("job", j.name))
		for _, l := range strings.Split(j.flow.String(), "\n") {
			if strings.Contains(l, " ") { // the end is empty, and the settings may be
				lines = append(lines, "\t"+l)
			}
		}
	}
	for _, f := range s.faults {
		lines = append(lines, fmt.Sprint("after ", f.after.Milliseconds(), " ", f))
	}
	return strings.Join(append(lines, s.end.line("end")), "\n") + "\n"
}

// parseStory reads a script. It ignores empty lines, and those that begin with #.
func parseStory(text string) (s story, err error) {
	flow := ""
	for line := range strings.Lines(text) {
		switch f := strings.Fields(line); {
		case len(f) == 0 || f[0][0] == '#':
		case strings.ContainsAny(line[:1], " \t") && len(s.jobs) > 0:
			flow += line
			s.jobs[len(s.jobs)-1].flow, err = draw.Parse(flow)
		case f[0] == "cluster":
			s.cluster = f[1:]
		case f[0] == "thresholds":
			s.thresholds = append(s.thresholds, f[1:]...)
		case f[0] == "job" && len(f) > 1:
			s.jobs, flow = append(s.jobs, jobLines{f[1], f[2:], plainFlow()}), ""
		case f[0] == "after" && len(f) > 2 && kindNamed(f[2]) != nil:
			var ms int
			ms, err = strconv.Atoi(f[1])
			s.faults = append(s.faults, fault{time.Duration(ms) * time.Millisecond, f[2], f[3:]})
		case f[0] == "end":
			s.end = f[1:]
		default:
			err = fmt.Errorf("bad line %q; see test/system/stack/doc_test.go", strings.TrimSpace(line))
		}
		if err != nil {
			return s, err
		}
	}
	if servers := s.cluster.number("servers"); len(s.jobs) == 0 || servers < 3 || s.cluster.number("nodes") < servers {
		err = fmt.Errorf("a story needs a job, and a cluster with three servers or more among its nodes")
	}
	return s, err
}

// plainFlow returns the flow of a job without lines of its own.
func plainFlow() *draw.Script {
	s, _ := draw.Parse("read a seed=1 splits=2 keys=8 records=50 active=4095 sticky\n" + // TestStoriesComeBack reads it
		"s1 = Upsert a\nwrite s1 memory\n")
	return s
}

// choices are lists of alternatives, of which one each is drawn. An alternative may be empty or have several words. The
// value <N is a number below N, and a value from the sets in [alternativeSets] is one of that set.
type choices [][]string

var (
	clusterChoices = choices{
		{
			"nodes=3 servers=3", "nodes=3 servers=3", "nodes=3 servers=3", "nodes=4 servers=3", "nodes=4 servers=3",
			"nodes=4 servers=4", "nodes=5 servers=3", "nodes=5 servers=5",
		},
		{"", "zones=2", "zones=3"}, {"copies=1", "copies=1", "copies=2"},
		{"", "", "", "", "", "", "", "network=lan", "network=lan", "network=wan"}, {"", "udp"}, {"noise=<10000"},
		{"", "encode=<2000", "encode=<10000"}, {"fill=20", "fill=150", "fill=300"},
	}
	jobChoices = choices{
		{"parallelism=1", "parallelism=2", "parallelism=3", "parallelism=4"}, {"interval=500", "interval=1000"},
		{"", "", "", "bucket", "bucket latency=<40"}, {"", "", "", "spill"}, {"via=@node"}, {"", "acks", "acks"},
		{"", "saved"},
	}
	endChoices = choices{
		{"who=lead", "who=raft", "who=member", "who=@node"}, {"", "also=raft", "also=@node"},
		{"how=dead", "how=dark", "how=cut", "how=mute", "how=deaf", "how=pause", "how=hang"},
		{"", "", "", "away", "linger"}, {"", "saved"},
	}
)

// A stream is one of the independent sources of random numbers of a seed, so that a new choice of one part of a story
// leaves the others as they were.
type stream struct{ *rand.Rand }

// The streams. Each job and each fault has its own, from the given one on.
const (
	clusterStream = iota
	endStream
	networkStream
	diskStream
	thresholdStream
	watchStream
	jobStream   = 100
	faultStream = 200
)

func newStream(seed uint64, number int) stream {
	return stream{rand.New(rand.NewPCG(seed*0x9e3779b97f4a7c15, uint64(number)))}
}

func pick[T any](r stream, from []T) T { return from[r.IntN(len(from))] }

func (r stream) choose(all choices) (w words) {
	for _, alternatives := range all {
		for _, word := range strings.Fields(pick(r, alternatives)) {
			name, value, _ := strings.Cut(word, "=")
			if limit, err := strconv.Atoi(strings.TrimPrefix(value, "<")); err == nil && value[0] == '<' {
				word = fmt.Sprint(name, "=", r.IntN(limit))
			} else if set := alternativeSets[value]; set != nil {
				word = name + "=" + pick(r, set)
			}
			w = append(w, word)
		}
	}
	return w
}

// drawStory returns the story of a seed.
func drawStory(seed uint64) story {
	r := newStream(seed, clusterStream)
	s := story{cluster: r.choose(clusterChoices)}
	values := threshold.Draw(newStream(seed, thresholdStream).Rand)
	for _, name := range slices.Sorted(maps.Keys(values)) {
		s.thresholds = append(s.thresholds, fmt.Sprint(name, "=", values[name]))
	}
	for i := range pick(r, []int{1, 1, 1, 1, 1, 1, 1, 2, 2, 3}) {
		r := newStream(seed, jobStream+i)
		flow := pick(r, []func(uint64) *draw.Script{draw.DrawFlow, draw.DrawFlow, draw.DrawReleases})(r.Uint64())
		s.jobs = append(s.jobs, jobLines{string(rune('x' + i)), drawCommits(r, r.choose(jobChoices)), flow})
	}
	for i := range 3 + r.IntN(4) {
		f := s.drawFault(newStream(seed, faultStream+i))
		s.faults = append(s.faults, f)
		if kindNamed(f.name).isLast {
			break
		}
	}
	s.end = newStream(seed, endStream).choose(endChoices)
	return s
}

// drawFault draws the next fault of a story.
func (s story) drawFault(r stream) fault {
	target := r.IntN(len(s.jobs))
	j, isRotten := s.jobs[target], slices.ContainsFunc(s.faults, func(f fault) bool { return f.name == "rot" })
	var weighted []*kind
	for i, k := range kinds {
		if isRotten {
			k.weight = afterRot[k.name]
		}
		if k.needs == nil || k.needs(j) {
			weighted = append(weighted, slices.Repeat([]*kind{&kinds[i]}, k.weight)...)
		}
	}
	k := pick(r, weighted)
	after := time.Duration(r.IntN(pick(r, []int{100, 1500, 3000}))) * time.Millisecond
	f := fault{after, k.name, r.choose(k.choices)}

	at := slices.IndexFunc(f.words, func(word string) bool { return strings.HasPrefix(word, "at=") })
	if own := j.ownPoints(); at >= 0 && len(own) > 0 && !k.isExact && r.IntN(3) == 0 {
		f.words = append(slices.DeleteFunc(f.words, func(word string) bool {
			return strings.HasPrefix(word, "at=") || strings.HasPrefix(word, "then=")
		}), r.choose(choices{own})...)
	}
	if isRotten && strings.HasPrefix(f.line(), "who=") && r.IntN(3) > 0 {
		f.words[0] = pick(r, []string{"who=intact", "who=intact", "who=rotten"})
	}
	// New input would soon replace damaged state, so an idle job stays idle after its damage.
	staysIdle := isRotten && s.faults[len(s.faults)-1].has("idle")
	if !needsInput(f.text("at")) && (staysIdle || r.IntN(100) < idlePercent[k.name]) {
		f.words = append(f.words, "idle")
	}
	if k.name == "rot" && f.has("saved") && f.has("idle") && !f.has("waits") { // only a scrub finds such damage soon
		f.words = append(f.words, "waits")
	}
	if len(s.jobs) > 1 {
		f.words = append(f.words, fmt.Sprint("job=", target))
	}
	return f
}

func (j jobLines) hasBucket() bool   { return j.has("bucket") }
func (j jobLines) hasReleases() bool { return j.flow.LastRelease() > 0 }

// ownPoints returns the traps that only some jobs come to.
func (j jobLines) ownPoints() (traps []string) {
	if j.hasBucket() {
		traps = append(traps, "at="+bucketRead, "at="+bucketRead+" then=<100000", "at="+bucketWrite)
	}
	if j.hasReleases() {
		traps = append(traps, "at="+taskFill, "at="+midFill, "at="+taskFill+" then=<3000000")
	}
	return traps
}

// needsInput reports whether an idle job may never come to a point.
func needsInput(point string) bool {
	return point == bucketWrite || slices.Contains(slices.Concat(checkpointPoints, confirmPoints, diskPoints), point)
}

func TestStoriesComeBack(t *testing.T) {
	t.Parallel()
	seen := map[string]bool{}
	for seed := range uint64(40) {
		text := drawStory(seed).String()
		if again := drawStory(seed).String(); again != text || seen[text] {
			t.Fatalf("seed %d draws the story of another seed, or different ones:\n%s\n%s", seed, text, again)
		}
		seen[text] = true
		if parsed, err := parseStory(text); err != nil || parsed.String() != text {
			t.Fatalf("seed %d: got %v\n%v\nwant\n%s", seed, err, parsed, text)
		}
	}
	for _, bad := range []string{"after 1 melt", "after x kill", "\ts1 = Melt a", "cluster nodes=2 servers=3"} {
		if _, err := parseStory("cluster nodes=3 servers=3\njob x\n" + bad); err == nil {
			t.Errorf("a story with %q is accepted", bad)
		}
	}
	if _, err := draw.NewFlow(t, plainFlow()); err != nil {
		t.Error(err)
	}
}
