//go:build system

package examples_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/pattern"
)

// TestAlertOnAbsence has a device whose last beat is the last line of a followed file.
func TestAlertOnAbsence(t *testing.T) {
	type Beat struct {
		Device string
		At     int64
	}
	beatAt := func(b Beat) time.Time { return time.Unix(b.At, 0) }
	deviceOf := func(b Beat) string { return b.Device }
	p, last := struct{ Beats string }{filepath.Join(t.TempDir(), "beats")}, time.Now().Add(-time.Hour).Unix()
	text := fmt.Appendf(nil, "{\"Device\":\"a\",\"At\":%d}\n{\"Device\":\"a\",\"At\":%d}\n", last-50, last)
	if err := os.WriteFile(p.Beats, text, 0o600); err != nil {
		t.Fatal(err)
	}

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var got []int64
	f := dataflow.Define("alerts", dataflow.AtLeastOnce, func(g *dataflow.Graph, _ struct{}) {
		beats := file.ReadJSON(g, "beats", p.Beats, file.Follow[Beat](),
			dataflow.EventTime(beatAt, 5*time.Second), dataflow.Advance[Beat](30*time.Second))
		isBeat := func(Beat) bool { return true }
		lastBeats, _ := pattern.Find(dataflow.KeyBy(beats, "by-device", deviceOf), "silent",
			pattern.Begin("last", isBeat).Without("next", isBeat), time.Minute)
		dataflow.Filter(lastBeats, "see", func(m pattern.Match[string, Beat]) bool {
			got = append(got, m.Start.Unix())
			stop()
			return false
		})
	})
	g, err := f.Build(f.Params())
	if err != nil {
		t.Fatal(err)
	}
	j, err := actors.New(g, actors.Config{Parallelism: 1})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(j.Run(ctx), j.Close()); err != nil || len(got) != 1 || got[0] != last {
		t.Errorf("got the alerts %v and the error %v, want one for %d", got, err, last)
	}
}
