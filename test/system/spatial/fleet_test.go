//go:build system

package spatial

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/spatial"
	"github.com/flyball-stream/flyball/dataflow/spatial/geojson"
)

// This file has the flow for fleets to which docs/guides/spatial.md links.

type Fix struct {
	Time     time.Time
	Vehicle  string
	Lon, Lat float64
}

type Fence struct {
	Name    string
	Since   time.Time
	Removed bool
	Shape   spatial.Shape
}

func fixedAt(f Fix) time.Time { return f.Time }
func since(f Fence) time.Time { return f.Since }

func vehicle(f Fix) spatial.Object[string] {
	return spatial.Object[string]{ID: f.Vehicle, Point: spatial.LonLat(f.Lon, f.Lat)}
}

func fence(f Fence) spatial.Area[string] {
	return spatial.Area[string]{ID: f.Name, Shape: f.Shape, Removed: f.Removed}
}

func fleet(g *dataflow.Graph, fixPath, fencePath string, delay time.Duration) dataflow.Stream[alert] {
	city := spatial.Earth(8.4, 47.3, 8.7, 47.5)
	isPlausible := func(f Fix) bool { return city.Distance(spatial.LonLat(f.Lon, f.Lat), depot) < 500e3 }

	fixes := file.ReadCSV(g, "fixes", fixPath, file.Follow[Fix](), dataflow.EventTime(fixedAt, delay),
		dataflow.Advance[Fix](0), dataflow.MaxAhead[Fix](delay), dataflow.OnError[Fix](dataflow.Drop))
	moves := dataflow.Filter(fixes, "plausible", isPlausible)
	fences := geojson.Read(g, "fences", fencePath, file.Follow[Fence](), dataflow.EventTime(since, 0),
		dataflow.Idle[Fence](time.Second))

	vehicles := spatial.Track(moves, "vehicles", city, vehicle)
	alerts := spatial.Crossings(vehicles, "alerts", spatial.Cover(fences, "areas", city, fence))
	return alerts
}

type alert = spatial.Crossing[Fix, Fence]

var depot = spatial.LonLat(8.5, 47.4)

// TestFleet has one vehicle that enters a fence and switches off, with positions that a tracker gets wrong. Then the
// fence is removed.
func TestFleet(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	add := func(name, format string, args ...any) {
		f, err := os.OpenFile(filepath.Join(dir, name), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o666)
		if err == nil {
			_, err = fmt.Fprintf(f, format+"\n", args...)
		}
		if err != nil || f.Close() != nil {
			t.Fatal(err)
		}
	}
	ago := func(d time.Duration) string { return time.Now().Add(-d).Format(time.RFC3339Nano) }
	const feature = `{"type":"Feature","properties":{"name":"depot","since":%q,"removed":%v},"geometry":%s}`
	add("fences", feature, ago(time.Hour), false,
		`{"type":"Polygon","coordinates":[[[8.4,47.3],[8.6,47.3],[8.5,47.5],[8.4,47.3]]]}`)
	add("fixes", "time,vehicle,lon,lat\n2245-01-01T00:00:00Z,van,8.7,47.5")
	add("fixes", "%s,van,8.5,47.4\n%s,van,0,0\n%s,van,47.4,8.5", ago(3*time.Minute), ago(2*time.Minute),
		ago(time.Minute))

	alerts := make(chan alert, 10)
	f := dataflow.Define("fleet", dataflow.AtLeastOnce, func(g *dataflow.Graph, _ struct{}) {
		all := fleet(g, filepath.Join(dir, "fixes"), filepath.Join(dir, "fences"), time.Second)
		dataflow.Filter(all, "report", func(a alert) bool {
			alerts <- a
			return false
		})
	})
	g, err := f.Build(f.Params())
	if err != nil {
		t.Fatal(err)
	}
	j, err := actors.New(g, actors.Config{Parallelism: 2})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithTimeout(t.Context(), 3*time.Minute)
	ended := make(chan error, 1)
	go func() { ended <- j.Run(ctx) }()
	defer func() {
		stop()
		<-ended
		j.Close()
	}()

	for _, entered := range []bool{true, false} {
		select {
		case a := <-alerts:
			if a.Entered != entered || a.Object.Lon != 8.5 {
				t.Fatalf("got %+v, want entered = %v", a, entered)
			}
		case <-ctx.Done():
			t.Fatalf("no alert with entered = %v", entered)
		}
		add("fences", feature, ago(0), true, "null")
	}
}
