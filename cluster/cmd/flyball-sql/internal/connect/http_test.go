//go:build linux

package connect

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/port"
)

// TestHTTP takes rows from requests, posts them, and serves their sums.
func TestHTTP(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		fmt.Fprintf(p, "%s %s\n", r.Header.Get("Authorization"), body)
	}))
	t.Cleanup(receiver.Close)
	address := port.Reserve(t)
	p.add("token", "t")
	p.must(p.start(fmt.Sprintf(`
		CREATE TABLE t (city text, n numeric(5,2), at timestamp)
			WITH (connector = 'http', address = '%s', token = '@$DIR/token', event_time = 'at');
		CREATE TABLE posts WITH (connector = 'http', url = '%s', token = '@$DIR/token') AS SELECT city, n FROM t;
		CREATE MATERIALIZED VIEW cities WITH (key = 'city') AS SELECT city, sum(n) FROM t GROUP BY 1;
		CREATE MATERIALIZED VIEW pairs WITH (key = 'n, city') AS SELECT DISTINCT city, n FROM t`,
		address, receiver.URL)))

	post := func(token, body string) func() string {
		return func() string {
			q, _ := http.NewRequest("POST", "http://"+address,
				strings.NewReader(strings.ReplaceAll(body, "AT", `"at":"2026-01-01"`)))
			q.Header.Set("Authorization", "Bearer "+token)
			q.Header.Set("Idempotency-Key", fmt.Sprint(len(body)))
			answer, err := http.DefaultClient.Do(q)
			if err != nil {
				return err.Error()
			}
			defer answer.Body.Close()
			return answer.Status[:3]
		}
	}
	p.await(post("t", `[{"city":"a, <b>","n":1.25,AT}, {"city":"a, <b>","n":2,AT}] {AT}`), "202")
	p.equal(post("other", `{AT}`)(), "401")
	for _, bad := range []string{`{AT} {"n":1000,AT}`, `{}`, `[{AT}`, `[1]`} {
		p.equal(post("t", bad)(), "400")
	}
	p.await(p.printed, `Bearer t {"city":"a, <b>","n":1.25}`, `Bearer t {"city":"a, <b>","n":2.00}`,
		`Bearer t {"city":null,"n":null}`)

	for path, want := range map[string]string{
		`cities/a,%20<b>`: `{"city":"a, <b>","sum":3.25}`, `cities/%5CN`: `{"city":null,"sum":null}`,
		`pairs/1.250,"a,%20<b>"`: `{"city":"a, <b>","n":1.25}`,
		`pairs/1.251,"a,%20<b>"`: "404", `pairs/x,a`: "400", `pairs/1`: "400",
		`pairs/1.250,"a,%20<b>"%0Ac`: "400", `pairs/1.250,"a,%20<b>%0D%0A"`: "404", `pairs/1.250,"a""b"`: "404",
	} {
		p.await(func() string {
			w := httptest.NewRecorder()
			p.job.Handler().ServeHTTP(w, httptest.NewRequest("GET", "/tables/"+path, nil))
			if w.Code != http.StatusOK {
				return fmt.Sprint(w.Code)
			}
			return strings.TrimSpace(w.Body.String())
		}, want)
	}
}
