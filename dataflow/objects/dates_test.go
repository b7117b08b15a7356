package objects

import (
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
)

func TestLayouts(t *testing.T) {
	for _, c := range []struct{ layout, key, want string }{
		{"2006/01/02/15/", "2026/03/10/05/stream-1", "2026-03-10 05:00"},
		{"2006/01/02/15/", "2026/3/10/05/stream-1", ""},
		{"2006/01/02/15/", "2026/02/30/05/stream-1", ""},
		{"2006/01/02/15/", "processing-failed/2026/03/10/05/stream-1", ""},
		{"dt=2006-01-02/", "dt=2026-03-10/a", "2026-03-10 00:00"},
		{"*/CloudTrail/*/2006/01/02/", "1/CloudTrail/us-east-1/2026/03/10/a", "2026-03-10 00:00"},
		{"*/CloudTrail/*/2006/01/02/", "1/CloudTrail-Digest/us-east-1/2026/03/10/a", ""},
		{"s3/Jan/year=2006/month=01/", "s3/Jan/year=2026/month=10/day=31/a", "2026-10-01 00:00"},
		{"E2006X15.2006-01-02-15.", "E2006X15.2026-03-10-20.a.gz", "2026-03-10 20:00"},
		{"20060102T1504", "20260310T2359", "2026-03-10 23:59"},
	} {
		l, err := parseLayout("in", c.layout)
		date, ok := l.dateOf("in/" + c.key)
		if err != nil || ok != (c.want != "") || ok && date.Format("2006-01-02 15:04") != c.want {
			t.Errorf("%s in %s: got %v, %v and %v, want %q", c.key, c.layout, date, ok, err, c.want)
		}
		if from := l.justBefore(date); ok && (from >= l.format(date) || strings.HasSuffix(from, "/")) {
			t.Errorf("%s: a listing from %q could miss it", c.key, from)
		}
	}
}

func TestPeriodsClose(t *testing.T) {
	l, _ := parseLayout("", "2006/01/02/15/")
	at := func(hour float64) time.Time {
		return time.Date(2026, 3, 10, 0, 0, 0, 0, time.UTC).Add(time.Duration(hour * float64(time.Hour)))
	}
	for name, c := range map[string]struct{ date, written, now, want float64 }{
		"within the lateness":    {12, 12.1, 13.9, 10},
		"after it":               {12, 12.1, 14.2, 12},
		"the writer has paused":  {12, 12.1, 500, 12},
		"keys in Los Angeles":    {4, 12.1, 12.2, 2},
		"keys in Tokyo":          {21, 12.1, 12.2, 10},
		"a key in a far year":    {90000, 1, 12.2, 10},
		"old objects are copied": {3, 500, 500, 1},
	} {
		if got := l.closes(at(c.date), at(c.written), at(c.now), 2*time.Hour); !got.Equal(at(c.want)) {
			t.Errorf("%s: got %v, want %v", name, got, at(c.want))
		}
	}
}

func TestByDateIsRefused(t *testing.T) {
	type options = []dataflow.ReadOption[string]
	follow, daily := Follow[string](time.Minute), ByDate[string]("2006/01/02/", time.Hour)
	cases := map[string]options{
		"add objects.Follow": {daily}, "lateness above 0": {follow, ByDate[string]("2006/01/02/", 0)},
		"option Preload": {follow, daily, dataflow.Preload[string]()},
	}
	for _, layout := range []string{"", "yyyy/MM/dd", "02/01/2006/", "2006/02/01", "2006/01/*/", "*.2006-01-02",
		"2006/01/02/2006-01-02", "/2006/01"} {
		cases[`"`+layout+`": want directories`] = options{follow, ByDate[string](layout, time.Hour)}
	}
	for want, opts := range cases {
		flow := dataflow.Define("f", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
			dataflowtest.Collect(Read(g, "in", Store{}.Bucket("unused").At(""), textLines, opts...), "out")
		})
		if _, err := flow.Build(flow.Params()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
