package command

import (
	"io"
	"log"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/trace/noop"

	"github.com/flyball-stream/flyball/dataflow"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// TestOwnLogIsJSON logs with packages slog and log under Main.
func TestOwnLogIsJSON(t *testing.T) {
	out, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	defer func(stderr *os.File, l *slog.Logger, flags int) {
		os.Stderr = stderr
		slog.SetDefault(l)
		log.SetOutput(stderr)
		log.SetFlags(flags)
	}(os.Stderr, slog.Default(), log.Flags())
	os.Stderr = out
	log.SetOutput(out)

	o := Options{
		Flows: []*dataflow.Flow{copyFlow("copy")}, Args: []string{"prog", "-log-format", "json"},
		engine: engineOf(&fakeJob{stats: sampleStats()}), After: func(any, io.Writer) error {
			slog.Info("by slog")
			log.Print("by log")
			return nil
		},
	}
	Main(o)
	text, _ := os.ReadFile(out.Name())
	if all := records(t, string(text)); !slices.Contains(all, "by slog") || !slices.Contains(all, "by log") ||
		!strings.Contains(string(text), `"records_read":1250000,"records_written":300`) {
		t.Errorf("got %s", text)
	}

	chosen := slog.New(slog.DiscardHandler)
	slog.SetDefault(chosen)
	Main(o)
	if slog.Default() != chosen {
		t.Error("Main has replaced the program's logger")
	}
}

func TestOwnMetricsAreServed(t *testing.T) {
	own := prometheus.NewCounter(prometheus.CounterOpts{Name: "shop_orders_total", Help: "Orders."})
	prometheus.MustRegister(own)
	defer prometheus.Unregister(own)
	check := func(address string) {
		var text []byte
		// On a busy machine, a scrape may give up on the program's collectors.
		for i := 0; i < 10 && !strings.Contains(string(text), "flyball_program_metrics_failed 0"); i++ {
			r, err := http.Get("http://" + address + "/metrics")
			if err != nil {
				t.Fatal(err)
			}
			text, _ = io.ReadAll(r.Body)
			r.Body.Close()
		}
		for _, line := range []string{
			"shop_orders_total 0", "go_goroutines ", "flyball_build_info{", "flyball_program_metrics_failed 0",
		} {
			if n := strings.Count(string(text), "\n"+line); n != 1 {
				t.Errorf("%s is there %d times:\n%s", line, n, text)
			}
		}
	}
	whileServing(t, "-http 127.0.0.1:0", check)
	check(startNode(t))
}

func TestJobsOfNodesAreTraced(t *testing.T) {
	a := &app{Options: Options{Flows: []*dataflow.Flow{copyFlow("copy")}, TracerProvider: noop.NewTracerProvider()}}
	_, cfg, err := a.buildJob(&nodev1.Job{Name: "one", Flow: "copy"}, nil)
	if err != nil || cfg.Tracer == nil || cfg.Events.CheckpointRun == nil {
		t.Errorf("got %+v, %v", cfg, err)
	}
}
