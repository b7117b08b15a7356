package connect

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"math/big"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"
)

// TestDecimals compares the text of decimals with package big.
func TestDecimals(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		n, scale := int64(r.Uint64())>>r.IntN(64), r.IntN(30)-5
		want, _ := new(big.Rat).SetString(fmt.Sprintf("%de%d", n, -scale))
		s := &Schema{Name: ofConnect + "Decimal", Parameters: map[string]string{"scale": fmt.Sprint(scale)}}
		value := base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint64(nil, uint64(n)))
		got, err := Convert(s, reflect.TypeFor[string]()).Apply(quote(value))
		if text := want.FloatString(max(scale, 0)); err != nil || string(got) != `"`+text+`"` {
			t.Fatalf("%d with the scale %d: got %s, %v, want %s", n, scale, got, err, text)
		}
	}
}

// TestOtherSettings converts the types that Debezium writes with other settings or for other databases, and values
// that are wrong. An empty result stands for an error.
func TestOtherSettings(t *testing.T) {
	text, duration := reflect.TypeFor[string](), reflect.TypeFor[time.Duration]()
	for _, c := range []struct {
		name        string
		into        reflect.Type
		value, want string
	}{
		{ofConnect + "Decimal", text, `12.50`, `"12.50"`},
		{ofConnect + "Decimal", text, `"BOI="`, ``}, // the schema has no scale
		{ofConnect + "Date", text, `-1`, `"1969-12-31"`},
		{ofConnect + "Date", text, `-2147472691`, ``},
		{ofConnect + "Time", text, `1500`, `"00:00:01.5"`},
		{ofConnect + "Timestamp", text, `-1`, `"1969-12-31T23:59:59.999Z"`},
		{ofConnect + "Timestamp", text, `"soon"`, ``},
		{ofDebezium + "time.NanoTimestamp", text, `1000000001`, `"1970-01-01T00:00:01.000000001Z"`},
		{ofDebezium + "time.MicroTimestamp", text, `-9223372036832400000`, `"-infinity"`},
		{ofDebezium + "time.MicroTime", text, `-3020399000000`, `"-838:59:59"`},
		{ofDebezium + "time.NanoTime", duration, `7`, `7`},
		{ofDebezium + "time.MicroDuration", duration, `10000000000000000`, ``},
		{ofDebezium + "data.VariableScaleDecimal", text, `{"scale":2000000000,"value":"AQ=="}`, ``},
		{ofDebezium + "data.VariableScaleDecimal", text, `{}`, ``},
		{ofDebezium + "data.Json", reflect.TypeFor[[]int](), `"[1"`, ``},
	} {
		got, err := Convert(&Schema{Name: c.name}, c.into).Apply([]byte(c.value))
		if (err != nil) != (c.want == "") || err == nil && string(got) != c.want {
			t.Errorf("%s %s: got %s, %v, want %s", c.name, c.value, got, err, c.want)
		}
	}
}

// TestChangedSchema reads the same bytes with more scales than an Unwrapper remembers, twice.
func TestChangedSchema(t *testing.T) {
	u := Unwrapper{Plan: func(s *Schema) Conversion { return Convert(s, reflect.TypeFor[string]()) }}
	for i := range 4 * (maxSchemas + 1) {
		scale := i / 2 % (maxSchemas + 1)
		payload, convert, _ := u.Unwrap(fmt.Appendf(nil,
			`{"schema":{"type":"bytes","name":"%sDecimal","parameters":{"scale":"-%d"}},"payload":"AQ=="}`,
			ofConnect, scale))
		want := fmt.Sprintf(`"%v"`, new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(scale)), nil))
		if got, err := convert.Apply(payload); err != nil || string(got) != want {
			t.Errorf("got %s, %v, want %s", got, err, want)
		}
	}
}
