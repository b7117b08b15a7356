package api

import (
	"fmt"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
)

func TestProfiles(t *testing.T) {
	const gzip = "\x1f\x8b"
	address := fmt.Sprintf("%#x", reflect.ValueOf(strings.ToUpper).Pointer())
	for _, c := range []struct {
		path   string
		code   int
		begins string
	}{
		{"", 200, "<!DOCTYPE html>"}, {"heap?gc=1", 200, gzip}, {"goroutine?debug=2", 200, "goroutine "},
		{"profile?seconds=0.01", 200, gzip}, {"trace?seconds=0.01", 200, "go 1."}, {"none", 404, "404"},
		{"profile?seconds=-1", 400, "seconds=-1"}, {"heap?seconds=0.01", 200, gzip},
		{"symbol?" + address, 200, "num_symbols: 1\n" + address + " strings.ToUpper\n"},
	} {
		w := httptest.NewRecorder()
		profiles().ServeHTTP(w, httptest.NewRequest("GET", "/debug/pprof/"+c.path, nil))
		if w.Code != c.code || !strings.HasPrefix(w.Body.String(), c.begins) {
			t.Errorf("%s: got %d %.80q, want %d %q", c.path, w.Code, w.Body, c.code, c.begins)
		}
	}
}
