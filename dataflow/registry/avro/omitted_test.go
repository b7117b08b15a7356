package avro

import (
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/registry"
)

// wantOmitted checks that a start warns of the field Time exactly if the schema lacks it.
func wantOmitted[T any](t *testing.T, want bool) {
	t.Helper()
	f := Format[T](registry.Subject{}).(*typedFormat[T])
	var log strings.Builder
	_ = f.Start(t.Context(), operator.Site{Log: slog.New(slog.NewTextHandler(&log, nil))}) // there is no registry
	isStored, n := strings.Contains(f.schema.String(), `"Time"`), strings.Count(log.String(), "Time of")
	if isStored == want || (n == 1) != want || strings.Count(log.String(), "left out") != n {
		t.Errorf("%v has the schema %v and the log %q", f.record, f.schema, &log)
	}
}

func TestEmbeddedValueGetsWarning(t *testing.T) {
	type embedding struct {
		time.Time
		sync.Mutex
		N int
	}
	type pointing struct {
		*time.Time
		N int
	}
	type named struct {
		Time time.Time
		N    int
	}
	wantOmitted[embedding](t, true)
	wantOmitted[pointing](t, true)
	wantOmitted[named](t, false)
}
