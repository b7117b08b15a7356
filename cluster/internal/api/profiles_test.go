package api

import (
	"net/http/httptest"
	"strings"
	"testing"
)

func TestProfiles(t *testing.T) {
	const gzip = "\x1f\x8b"
	for _, c := range []struct {
		path   string
		code   int
		begins string
	}{
		{"", 200, "<!DOCTYPE html>"}, {"heap?gc=1", 200, gzip}, {"goroutine?debug=2", 200, "goroutine "},
		{"profile?seconds=0.01", 200, gzip}, {"trace?seconds=0.01", 200, "go 1."}, {"none", 404, "404"},
		{"profile?seconds=-1", 400, "seconds=-1"}, {"heap?seconds=1", 400, "profile heap has no seconds"},
	} {
		w := httptest.NewRecorder()
		profiles().ServeHTTP(w, httptest.NewRequest("GET", "/debug/pprof/"+c.path, nil))
		if w.Code != c.code || !strings.HasPrefix(w.Body.String(), c.begins) {
			t.Errorf("%s: got %d %.80q, want %d %q", c.path, w.Code, w.Body, c.code, c.begins)
		}
	}
}
