package http

import (
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// TestLastingRefusals sends a request each second. The source accepts "ok" at once, as a body without records.
func TestLastingRefusals(t *testing.T) {
	const token = "0123456789abcdef0123456789abcdef"
	t.Setenv("REFUSALS_TOKEN", token)
	for _, c := range []struct{ token, body, what, remedy string }{
		{"old", "ok", "401", "the same token"},
		{token, "forged", "401", "signing secret"},
		{token, "bad", "400", "format and fields"},
		{token, strings.Repeat("x", 200), "413", "smaller requests"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var shown atomic.Pointer[operator.Trouble]
			r := newRefusingReader(&shown)
			serve := func(method, token, body string) {
				q := httptest.NewRequest(method, "/", strings.NewReader(body))
				q.Header.Set("Authorization", "Bearer "+token)
				r.ServeHTTP(httptest.NewRecorder(), q)
			}
			// In a script, x is a wrong request, and a dot a right one.
			play := func(script string, isTrouble bool) {
				t.Helper()
				for _, step := range script {
					if step == 'x' {
						serve(http.MethodPost, c.token, c.body)
					} else {
						serve(http.MethodPost, token, "ok")
					}
					serve(http.MethodGet, "", "")
					time.Sleep(time.Second)
				}
				got := shown.Load()
				if (got != nil) != isTrouble ||
					isTrouble && !(strings.Contains(got.What, c.what) && strings.Contains(got.Remedy, c.remedy)) {
					t.Errorf("%s after %s: got %+v", c.what, script, got)
				}
			}
			play(strings.Repeat("x.......", 20), false)
			play("xxxxxxx", true)
			play("............", false)
			play(strings.Repeat("x.", 30), true)
			play("x", true)
			time.Sleep(6 * time.Minute)
			play("", false)
		})
	}
}

func newRefusingReader(shown *atomic.Pointer[operator.Trouble]) *reader {
	r := &reader{decoding: make(chan struct{}, 1)}
	s := &r.source
	s.Listener = Listener{Token: "env:REFUSALS_TOKEN", MaxBody: 100, MaxPending: 1 << 20, Status: http.StatusAccepted}
	s.record = reflect.TypeFor[int]()
	s.sender.Verify = func(q *Request, _ [][]byte, _ time.Duration) error {
		if string(q.Body) == "forged" {
			return errors.New("the signature is wrong")
		}
		return nil
	}
	s.decode = func(q *Request) (any, int, error) {
		if string(q.Body) == "bad" {
			return nil, 0, errors.New("no number")
		}
		return nil, 0, nil
	}
	s.site = operator.Site{
		Log: slog.New(slog.DiscardHandler), Count: func(string, int64) {},
		Report: func(t operator.Trouble) func() {
			shown.Store(&t)
			return func() { shown.Store(nil) }
		},
	}
	return r
}
