package history

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

type person struct{ Name, Note string }

type name string

// TestScrubRecords puts values of many types into errors: as fields, and as text like that of an earlier release.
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
			for _, err := range []error{
				fmt.Errorf(place+format, operator.Describe(v)), operator.Errorf(place+format, operator.Quote(v)),
			} {
				got := scrub(failure("it", err).Detail)
				if strings.Contains(got, secret) || !strings.HasPrefix(got, place) {
					t.Errorf("%.200v\ngot %.200s", err, got)
				}
			}
		}
	}
}

// TestValuesAreFields has values where no guess would find them, and a foreign error behind them.
func TestValuesAreFields(t *testing.T) {
	inner := &operator.Panic{Value: `no user "ann"`, Record: "is 4711"}
	cause := errors.Join(io.EOF, operator.Errorf("%s is refused: %w", operator.Quote(4711), inner))
	e := failure("the job", &message.TaskError{Flow: "f", Step: "s", Kind: message.User, Err: cause})
	want := "flow \"f\": step \"s\": EOF\n… is refused: user code panicked: no user …, at record …"
	if got := scrub(e.Detail); got != want || e.Step != "s" || e.Failure.Kind != "user" || e.Failure.Remedy == "" {
		t.Errorf("got %q in %v, want %q", got, e, want)
	}
	if strings.Contains(e.String(), "4711") {
		t.Errorf("got %v", e)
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
		"write …: too large":                                  "", "key …4711 is unknown": "key …",
		"write ann: the ledger is closed":              "write …: the ledger is closed",
		"Key (mail)=(ann@example.com) already exists":  "Key (mail)=… already exists",
		"dial postgres://app:hunter2@db/shop: refused": "dial postgres://app:xxxxx@db/shop: refused",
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
