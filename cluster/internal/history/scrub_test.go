package history

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

type person struct{ Name, Note string }

type name string

// TestScrubRecords puts values of many types where the engine's errors have records and keys.
func TestScrubRecords(t *testing.T) {
	const secret = "4711"
	values := []any{
		secret, `a "b" ` + secret, 4711, -0.4711, name("a: " + secret), name("b " + secret), []int{1, 4711},
		map[string]int{secret: 1}, person{secret, ""}, &person{"}: ", secret}, person{`"`, "x: " + secret},
		person{"}", strings.Repeat(secret, 500)}, []string{"]", secret},
	}
	for _, format := range []string{
		"user code panicked: boom, at record %s",
		"record %s: the service is closed",
		"write %s: too large",
		"encode %s: unsupported value",
		"record %s has no event time; read the source with dataflow.EventTime",
		"the key %s is not the one that the record had in the keyed step before",
		"its group %s is empty",
		"duplicate key %[1]s: an earlier row is %[1]s; a table has one row per key",
		"key %[1]s has the rows %[1]s and %[1]s; a table has one row per key",
	} {
		for _, v := range values {
			const place = `flow "shop": step "pay": subtask 0: `
			text := place + fmt.Sprintf(format, operator.Describe(v))
			if got := scrub(text); strings.Contains(got, secret) || !strings.HasPrefix(got, place) {
				t.Errorf("%.200s\ngot %.200s", text, got)
			}
		}
	}
}

func TestScrub(t *testing.T) {
	for text, want := range map[string]string{
		"write /data/volume-3/seal: no space left on device":      "",
		"write tcp 10.0.0.1:4->10.0.0.2:9092: broken pipe":        "",
		"not all tasks acknowledged within 10m0s; raise -timeout": "",
		"load 12 key groups: the record has no event time":        "",
		"record ": "",

		"record {ID:7 User:ann}: the service is closed":       "record …: the service is closed",
		`read "a.csv": line 3: parsing "ann": invalid syntax`: `read "a.csv": line 3: parsing …: invalid syntax`,
		"Key (mail)=(ann@example.com) already exists":         "Key (mail)=… already exists",
		"dial postgres://app:hunter2@db/shop: refused":        "dial postgres://app:xxxxx@db/shop: refused",
	} {
		if want == "" {
			want = text
		}
		if got := scrub(text); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	if got := scrub(strings.Repeat("é\xff", 1<<20)); len(got) > maxDetail || !utf8.ValidString(got) {
		t.Errorf("got %d bytes, want valid text of at most %d", len(got), maxDetail)
	}
}
