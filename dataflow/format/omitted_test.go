package format

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

type stamp struct{ text string }

func (s stamp) MarshalText() ([]byte, error) { return []byte(s.text), nil }

func TestCSVWarnsOfEmbeddedValue(t *testing.T) {
	type record struct {
		stamp
		N int
	}
	var log strings.Builder
	site := operator.Site{Log: slog.New(slog.NewTextHandler(&log, nil))}
	if err := operator.RoleFormat.Start(t.Context(), site, CSV[record]()); err != nil {
		t.Fatal(err)
	}
	if err := container.Handle(CSVFile[record]()).Format().Start(t.Context(), site); err != nil {
		t.Fatal(err)
	}
	if strings.Count(log.String(), "the embedded field stamp of") != 2 {
		t.Errorf("got the log %q, want a warning of each format", &log)
	}
}
