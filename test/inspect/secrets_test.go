//go:build system

package inspect

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/peek"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// canary is the value of all secrets. No text of the engine may have its beginning.
const canary = "4111222233334444"

type card struct {
	User string
	PIN  int32     `flyball:"secret"`
	Born time.Time `flyball:"secret"`
}

// A leakCase is a flow with one way for a secret into a text. The texts must have want, which shows that it was taken.
type leakCase struct {
	name, want string
	build      func(g *dataflow.Graph, dir string)
}

// inputLeaks has each kind of unreadable input with each policy.
func inputLeaks() (all []leakCase) {
	type option = dataflow.ReadOption[card]
	type reader = func(*dataflow.Graph, string, string, ...option) dataflow.Stream[card]
	byFunc := func(parse func(line []byte) error) reader {
		return func(g *dataflow.Graph, name, path string, opts ...option) dataflow.Stream[card] {
			return file.ReadFunc(g, name, path, func() func([]byte, *card) error {
				return func(line []byte, _ *card) error { return parse(line) }
			}, opts...)
		}
	}
	in := func(f format.File[card]) reader {
		return func(g *dataflow.Graph, name, path string, opts ...option) dataflow.Stream[card] {
			return file.ReadFormat(g, name, path, f, opts...)
		}
	}
	for _, c := range []struct {
		name, input, want string
		read              reader
	}{
		{"number", `{"User":"1","PIN":@}`, "line 1, byte 0: \"…\": json: cannot unmarshal", file.ReadJSON[card]},
		{"time", `{"Born":"x@"}`, "Born", file.ReadJSON[card]},
		{"escapes", `{"Born":"\u0034111222233334444"}`, "Born", file.ReadJSON[card]},
		{"cut off", `{"PIN":"@`, "cut off", file.ReadJSON[card]},
		{"cell", "User,PIN,Born\nann,@,2020-01-01", `column "PIN"`, file.ReadCSV[card]},
		{"no header", "ann,@,2020-01-01", "header", file.ReadCSV[card]},
		{"JSON lines", `{"PIN":@}`, "card.PIN", in(format.JSONLines[card]())},
		{"CSV file", "User,PIN,Born\nann,1,@x", `column "Born"`, in(format.CSVFile[card]())},
		{"own parser", "ann x@", "no good", byFunc(func(b []byte) error { return fmt.Errorf("%.16s is no good", b) })},
		{"own panic", "ann @", "panicked", byFunc(func(b []byte) error { panic(string(b)) })},
	} {
		for _, policy := range []string{"fail", "drop", "letters", "letters panic"} {
			all = append(all, leakCase{c.name + ", " + policy, c.want, func(g *dataflow.Graph, dir string) {
				path := filepath.Join(dir, "in.txt")
				if err := os.WriteFile(path, []byte(strings.ReplaceAll(c.input, "@", canary)+"\n"), 0o600); err != nil {
					panic(err)
				}
				var bad dataflow.Stream[dataflow.DeadLetter]
				switch policy {
				case "fail":
					c.read(g, "in", path)
				case "drop":
					c.read(g, "in", path, dataflow.OnError[card](dataflow.Drop))
				default:
					c.read(g, "in", path, dataflow.OnError[card](dataflow.To(&bad)))
					dataflow.Map(bad, "letters", func(l dataflow.DeadLetter) dataflow.DeadLetter {
						if !strings.Contains(string(l.Raw), canary[1:]) {
							panic("the flow does not get the input with " + canary)
						} else if policy == "letters panic" {
							panic("a letter")
						}
						return l
					})
				}
				payments(g) // the job goes on
			}})
		}
	}
	return all
}

func payments(g *dataflow.Graph) dataflow.Stream[payment] {
	return gen.Records(g, "payments", -1, func(i int64) payment { return payment{N: int(i), Card: canary} },
		gen.Rate[payment](20), dataflow.EventTime(func(p payment) time.Time { return second(p.N + 1) }, 0))
}

type failing struct{ panics bool }

func (f *failing) Process(_ *dataflow.Context[int, int], p payment) error {
	if f.panics {
		panic(p)
	}
	return fmt.Errorf("no good: %+v", p)
}

// A leaky sink quotes the secret in one way.
type leaky struct {
	way  string
	site operator.Site
}

func (s *leaky) at(way string) error {
	if s.way != way {
		return nil
	}
	return operator.Permanent(operator.Errorf("no good: %s", operator.Private("row ("+canary+")")))
}

func (s *leaky) Start(_ context.Context, site operator.Site) error { s.site = site; return nil }
func (s *leaky) Delivery() operator.Delivery                       { return operator.Transactional }
func (s *leaky) Recover(context.Context, operator.Recovery) error  { return nil }
func (s *leaky) Commit(context.Context, []byte) error              { return s.at("commit") }
func (s *leaky) Prepare(uint64) (operator.Prepared, error)         { return s, s.at("prepare") }
func (s *leaky) Persist(context.Context) ([]byte, error)           { return []byte{1}, s.at("persist") }
func (s *leaky) Close() error                                      { return nil }

func (s *leaky) Open(context.Context, operator.Place) (dataflow.Writer[payment], error) {
	return s, nil
}

func (s *leaky) Write(_ context.Context, b *operator.Records[payment]) error {
	switch s.way {
	case "log":
		s.site.Log.Warn("trouble", "err", s.at("log"))
	case "refuse", "drop":
		return s.site.Refuse(b.Values[0], errors.New("no good: "+canary))
	case "encoded":
		return s.site.Refuse(`{"Card":"`+canary+`"}`, s.at("encoded"))
	}
	return s.at("write")
}

// recordLeaks has the ways in which the secret of a record may get into a text.
func recordLeaks() (all []leakCase) {
	add := func(name, want string, build func(dataflow.Stream[payment])) {
		all = append(all, leakCase{name, want, func(g *dataflow.Graph, _ string) { build(payments(g)) }})
	}
	parse := func(p payment) (int64, error) { return strconv.ParseInt(p.Card, 10, 8) }
	byNumber := func(s dataflow.Stream[payment]) dataflow.Keyed[int, payment] {
		return dataflow.KeyBy(s, "key", func(p payment) int { return p.N })
	}
	add("TryMap", "out of range", func(s dataflow.Stream[payment]) { dataflow.TryMap(s, "try", parse) })
	add("failures", "out of range", func(s dataflow.Stream[payment]) {
		_, failures := dataflow.TryMap(s, "try", parse)
		dataflowtest.Collect(failures, "failures")
	})
	add("Call", "out of range", func(s dataflow.Stream[payment]) {
		dataflow.Call(s, "call", func(_ context.Context, p payment) (int64, error) { return parse(p) })
	})
	add("panic", "no good", func(s dataflow.Stream[payment]) {
		dataflow.Map(s, "map", func(p payment) int { panic("no good: " + p.Card) })
	})
	add("key", "Key:***", func(s dataflow.Stream[payment]) {
		k := dataflow.KeyBy(s, "key", func(p payment) string { return p.Card })
		dataflow.Process(k, "ignore", func() *ignoring { return &ignoring{} })
	})
	for _, panics := range []bool{false, true} {
		add(fmt.Sprint("timer, panic ", panics), `"Key":"***"`, func(s dataflow.Stream[payment]) {
			k := dataflow.KeyBy(s, "key", func(p payment) string { return p.Card })
			dataflow.Process(k, "ring", func() *ringing { return &ringing{panics} })
		})
	}
	for i, opts := range [][]dataflow.Option{nil, nil, {dataflow.InOrder()}, {dataflow.InOrder()}} {
		add(fmt.Sprint("processor ", i), `"Card":"***"`, func(s dataflow.Stream[payment]) {
			dataflow.Process(byNumber(s), "process", func() *failing { return &failing{i%2 == 0} }, opts...)
		})
	}
	for _, way := range []string{"write", "prepare", "persist", "commit", "log", "refuse", "drop", "encoded"} {
		policy := map[string]dataflow.Policy{"drop": dataflow.Drop}[way]
		add("sink, "+way, "no good", func(s dataflow.Stream[payment]) {
			dataflow.Write(s, "sink", &leaky{way: way}, dataflow.OnRefused(policy))
		})
	}
	return all
}

// A ringing has a timer that fails with its key.
type ringing struct{ panics bool }

func (*ringing) Process(c *dataflow.Context[string, int], _ payment) error {
	c.SetTimer(c.Time())
	return nil
}

func (r *ringing) OnTimer(c *dataflow.Context[string, int], _ time.Time) error {
	if r.panics {
		panic("no good: " + c.Key())
	}
	return errors.New("no good: " + c.Key())
}

type ignoring struct{ _ int }

func (*ignoring) Process(*dataflow.Context[string, int], payment) error { return nil }

// A transcript collects texts.
type transcript struct {
	mu   sync.Mutex
	text []byte
}

func (w *transcript) Write(b []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.text = append(w.text, b...)
	return len(b), nil
}

// TestSecretsStayOutOfTexts looks for a canary in all that commands, the console, findings and the history are made
// of: the log, taps, dropped records, stats, and the job's error with its fields and its stack.
func TestSecretsStayOutOfTexts(t *testing.T) {
	for _, c := range append(inputLeaks(), recordLeaks()...) {
		t.Run(c.name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				var all transcript
				dir := t.TempDir()
				log := slog.New(slog.NewTextHandler(&all, &slog.HandlerOptions{Level: slog.LevelDebug}))
				cfg := actors.Config{Logger: log, CheckpointInterval: time.Second}
				cfg.Restart.Attempts, cfg.Restart.UserAttempts = 1, 1
				r := start(t, cfg, func(g *dataflow.Graph) { c.build(g, dir) })
				cursors := map[string]string{}
				for range 3 {
					pass(time.Second)
					for _, s := range peek.Steps(r.graph) {
						sample, err := r.Tap(t.Context(), message.Tap{Step: s.Name}, cursors[s.Name])
						cursors[s.Name] = sample.Cursor
						fmt.Fprintf(&all, "%+v %v\n", sample, err)
					}
					dropped, _, _ := r.Dropped(t.Context(), "") // the job may have failed
					fmt.Fprintf(&all, "%+v\n%+v\n", dropped, r.Stats())
				}
				r.stop()
				if err := r.wait(); err != nil {
					fmt.Fprintf(&all, "%v\n%+v\n", err, message.FailureOf(err))
					if task, ok := errors.AsType[*message.TaskError](err); ok {
						fmt.Fprintf(&all, "%s\n", task.Stack())
					}
				}

				all.mu.Lock()
				defer all.mu.Unlock()
				for line := range strings.Lines(string(all.text)) {
					if at := strings.Index(line, canary[:10]); at >= 0 {
						t.Fatalf("the secret is in %s", line[max(0, at-300):min(len(line), at+100)])
					}
				}
				if !strings.Contains(string(all.text), c.want) {
					t.Errorf("no text has %q:\n%.3000s", c.want, all.text[max(0, len(all.text)-3000):])
				}
			})
		})
	}
}
