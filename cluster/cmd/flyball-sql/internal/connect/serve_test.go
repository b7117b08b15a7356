//go:build linux

package connect

import (
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
)

// listed returns a function that lists a served table, with a line for each row or for an error.
func (p *place) listed(path string) func() string {
	return func() string {
		w := httptest.NewRecorder()
		p.job.Handler().ServeHTTP(w, httptest.NewRequest("GET", "/watch/"+path+"?once", nil))
		var lines []string
		for line := range strings.Lines(w.Body.String()) {
			var event struct {
				Changes []struct {
					Key string
					Row json.RawMessage
				}
				Error string
			}
			if data, ok := strings.CutPrefix(line, "data: "); w.Code != 200 || ok && json.Unmarshal([]byte(data), &event) != nil {
				return strings.TrimSpace(line)
			}
			if event.Error != "" {
				return event.Error
			}
			for _, c := range event.Changes {
				lines = append(lines, fmt.Sprintf("%q %s", c.Key, c.Row))
			}
		}
		slices.Sort(lines)
		return strings.Join(lines, "\n")
	}
}

func TestWatchView(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.add("t.jsonl", `{"city":"a, \"b\"\n","n":1.25,"doc":"{\n\"x\":\r1}"}`+"\n"+`{"n":2}`+"\n"+`{"city":"\\N","n":3}`+"\n")
	const script = `
		CREATE TABLE t (city text, n numeric(5,2), doc text) WITH (connector = 'file', path = '$DIR/t.jsonl', follow = true);
		CREATE MATERIALIZED VIEW pairs WITH (key = 'n, city', listable = true) AS
			SELECT city, n, max(doc)::json AS doc FROM t WHERE n < 3 GROUP BY 1, 2;
		CREATE MATERIALIZED VIEW cities %s AS SELECT %s AS city, sum(n) FROM t WHERE n > 1.5 GROUP BY 1`
	p.must(p.start(fmt.Sprintf(script, "", "city")))
	const odd, null = `"1.25,\"a, \"\"b\"\"\n\"" {"city":"a, \"b\"\n","n":1.25,"doc":{ "x": 1}}`,
		`"2,\\N" {"city":null,"n":2.00,"doc":null}`
	p.await(p.listed("pairs"), odd, null)
	p.await(p.listed("pairs/"+url.PathEscape("1.25,\"a, \"\"b\"\"\n\"")), odd)
	p.await(p.listed("cities/%5CN"), `"\\N" {"city":null,"sum":2.00}`)
	if got := p.listed("cities")(); !strings.Contains(got, "is not listable") {
		t.Errorf("without the option: got %s", got)
	}

	p.stop()
	p.must(p.start(fmt.Sprintf(script, "WITH (listable = true)", "city")))
	p.await(p.listed("cities"), `watch table "cities": a key has no text: "\\N" has a value \N, which stands for NULL in `+
		`keys; replace it in the query, as nullif(column, '\N') does`)

	p = newPlace(t)
	p.add("t.jsonl", `{"n":2}`+"\n"+`{"city":"\\N","n":3}`+"\n")
	p.must(p.start(fmt.Sprintf(script, "WITH (listable = true)", `nullif(city, '\N')`)))
	p.await(p.listed("cities"), `"\\N" {"city":null,"sum":5.00}`)
}
