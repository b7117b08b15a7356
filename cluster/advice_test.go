package cluster_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

func TestCustomCommandPrintsRemedyOnce(t *testing.T) {
	virtual.TestOrLive(t, func(t *testing.T) {
		serve := func(ctx context.Context, _ io.Writer, _ []string) error {
			fail := func(*dataflow.Context[int64, int64], int64) error { return operator.Permanent(errors.New("no")) }
			job, err := cluster.Start(ctx, sums, sumParams{Count: -1, Keys: 3, See: fail}, cluster.Config{})
			if err != nil {
				return err
			}
			return job.Wait()
		}
		var stderr strings.Builder
		code := cluster.Run(t.Context(), cluster.Options{
			Args: []string{"prog", "serve"}, Stderr: &stderr, Env: func(string) string { return "" },
			Commands: []cluster.Command{{Name: "serve", Run: serve}},
		})
		if code != 1 || strings.Count(stderr.String(), "The step failed.") != 1 {
			t.Errorf("exit code %d, want 1 and one remedy in:\n%s", code, &stderr)
		}
	})
}

// TestRefusalNamesReadToken follows the remedy.
func TestRefusalNamesReadToken(t *testing.T) {
	virtual.TestOrLive(t, func(t *testing.T) {
		job, _ := start(t, nil, cluster.Config{Token: "all", ViewToken: "view", ReadToken: "read"})
		awaitCount(t, job, 3, 0)
		for route, c := range map[string]struct{ token, other string }{
			"GET /tables/totals/0": {"read", "view"}, "GET /metrics": {"view", "read"},
		} {
			for _, token := range []string{"", "wrong", c.other} {
				w := ask(job.Handler(), route, "Authorization", "Bearer "+token)
				_, remedy, _ := strings.Cut(w.Body.String(), "token")
				if w.Code == http.StatusOK || !strings.Contains(remedy, "-"+c.token+"-token") {
					t.Errorf("%s with %q: got %d %s", route, token, w.Code, w.Body)
				}
			}
			if w := ask(job.Handler(), route, "Authorization", "Bearer "+c.token); w.Code != http.StatusOK {
				t.Errorf("%s: got %d %s", route, w.Code, w.Body)
			}
		}
	})
}

// loaded is a source whose initial load is over at once.
type loaded struct{ operator.Source }

func (loaded) TablesAt([]byte) operator.TableStatus { return operator.TableStatus{} }

// TestTableWithoutCheckpoints follows the remedy.
func TestTableWithoutCheckpoints(t *testing.T) {
	flow := dataflow.Define("latest", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		numbers := gen.Sequence(g, "numbers", -1, gen.Rate[int64](50), gen.Splits[int64](1),
			func(in *dataflow.Reading[int64]) error {
				in.Step.Source.Source = loaded{in.Step.Source.Source}
				return nil
			})
		all := dataflow.KeyBy(numbers, "all", func(int64) int64 { return 0 })
		dataflow.Serve(dataflow.Upsert(all, "rows", func(n int64) (int64, bool) { return n, true }), "latest")
	})
	virtual.Test(t, func(t *testing.T) {
		for _, interval := range []time.Duration{-time.Second, 0} {
			job, err := cluster.Start(t.Context(), flow, nil, cluster.Config{Interval: interval})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = job.Wait() })
			time.Sleep(time.Second)
			for _, route := range []string{"GET /tables/latest/0", "GET /watch/latest/0?once"} {
				switch w := ask(job.Handler(), route); {
				case interval == 0 && w.Code == http.StatusOK:
				case interval < 0 && w.Code == http.StatusServiceUnavailable &&
					strings.Contains(w.Body.String(), "remove -interval"):
				default:
					t.Errorf("interval %v, %s: got %d %s", interval, route, w.Code, w.Body)
				}
			}
		}
	})
}
