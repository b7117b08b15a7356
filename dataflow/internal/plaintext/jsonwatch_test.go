package plaintext

import (
	"log/slog"
	"reflect"
	"strings"
	"testing"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

func TestWatch(t *testing.T) {
	type base struct{ Page string }
	type click struct {
		base
		UserID string
		Note   string `json:"note,omitempty"`
		Place  struct{ City string }
	}
	const right = `{"page":"/","userid":"a","place":{"city":"b"}}`
	for _, c := range []struct {
		name, line string
		n          int
		isShared   bool
		want       string
	}{
		{name: "right", line: right, n: 3},
		{name: "similar", line: strings.Replace(right, "userid", "user", 1), n: 3, want: "has the key user;"},
		{name: "long", line: strings.Replace(right, "userid", "user_id", 1), n: 1500, want: "key user_id; if that"},
		{name: "inner", line: strings.Replace(right, "city", "cityName", 1), n: 1, want: "Place.City, but"},
		{name: "missing", line: `{"place":{"city":"b"},"who":1}`, n: 1, want: `fields="base.Page, UserID"`},
		{name: "set by others", line: `{"place":{"city":"b"},"who":1}`, n: 1, isShared: true},
	} {
		var log strings.Builder
		var atEnd func()
		d := NewJSON(reflect.TypeFor[click]())
		d.Watch = NewWatch(reflect.TypeFor[click]())
		d.Watch.IsOnlySetter = !c.isShared
		d.Watch.Start(operator.Site{Log: slog.New(slog.NewTextHandler(&log, nil)), AtEnd: func(f func()) { atEnd = f }})
		for range c.n {
			if err := d.Decode([]byte(c.line), unsafe.Pointer(new(click))); err != nil {
				t.Fatal(err)
			}
		}
		if c.n > watchedRecords && (d.Watch.isOn.Load() || d.Watch.records != 1000 || log.Len() == 0) {
			t.Errorf("%s: the watch has not ended: %s", c.name, &log)
		}
		atEnd()
		if got := log.String(); !strings.Contains(got, c.want) || strings.Count(got, "\n") != min(1, len(c.want)) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestSimilarKey(t *testing.T) {
	for pair, want := range map[string]bool{
		"campaing_id campaign_id": true, "At created_at": true, "ID userId": true, "Time timestamp": true,
		"Colour color": true, "At format": false, "Name game": true, "User page": false, "Card card4111": false,
		"X max": false, "Lat lon": false,
	} {
		name, key, _ := strings.Cut(pair, " ")
		if got := similarKey(name, map[string]bool{key: true}); (got == key) != want {
			t.Errorf("%s: got %q", pair, got)
		}
	}
}
