package format

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"
)

// TestJSONAppendsAsStandard compares with encoding/json. Some of the records are simple, and the others are refused by
// the fast encoder after it has written a part.
func TestJSONAppendsAsStandard(t *testing.T) {
	f, r := JSON[trade](), rand.New(rand.NewPCG(4, 4))
	for range 1000 {
		v, want := randomTrade(r), bytes.NewBufferString("before \ufffd")
		e := json.NewEncoder(want)
		e.SetEscapeHTML(false)
		if err := e.Encode(v); err != nil {
			t.Fatal(err)
		}
		got, err := f.Append(append(make([]byte, 0, 256), "before \ufffd"...), &v)
		if err != nil || string(got)+"\n" != want.String() {
			t.Fatalf("got %s, %v, want %s", got, err, want)
		}
	}
	if got, err := f.Append([]byte("before"), &trade{Note: "\xff"}); err == nil || string(got) != "before" {
		t.Errorf("a string that is not UTF-8: got %q, %v, want the bytes before it and an error", got, err)
	}
}

// An escaped is a string that encodes itself as other JSON libraries do: with an escape for a byte that is not UTF-8.
type escaped string

func (e escaped) MarshalJSON() ([]byte, error) {
	return strconv.AppendQuoteToASCII(nil, string([]rune(e))), nil
}

func TestJSONRefusesEscapedReplacement(t *testing.T) {
	type record struct{ Name escaped }
	for name, isValid := range map[escaped]bool{"Z\xfcrich": false, "Z\ufffdrich": true} {
		if got, err := JSON[record]().Append(nil, &record{name}); (err == nil) != isValid {
			t.Errorf("%q: got %s, %v", name, got, err)
		}
	}
}

// cents is a number that has only the methods of encoding/json/v2. Its JSON is in whole units.
type cents int

func (c cents) MarshalJSONTo(e *jsontext.Encoder) error {
	return e.WriteToken(jsontext.Int(int64(c / 100)))
}

func (c *cents) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	value, err := d.ReadValue()
	if err != nil {
		return err
	}
	units, err := strconv.Atoi(string(value))
	*c = cents(100 * units)
	return err
}

func TestJSONCallsMethodsOfV2(t *testing.T) {
	type record struct{ Price cents }
	const text = `{"Price":3}`
	f, want := JSON[record](), record{300}
	if got, err := f.Append(nil, &want); err != nil || string(got) != text {
		t.Errorf("encode: got %s, %v, want %s", got, err, text)
	}
	var got record
	if err := f.Decode([]byte(text), &got); err != nil || got != want {
		t.Errorf("decode: got %v, %v, want %v", got, err, want)
	}
}

// kept is a type that keeps its JSON in a field of its own.
type kept struct{ text []byte }

func (k kept) MarshalJSON() ([]byte, error) { return k.text, nil }

func (k *kept) UnmarshalJSON(text []byte) error {
	k.text = bytes.Clone(text)
	return nil
}

func TestRawJSONIsUTF8(t *testing.T) {
	type record struct {
		Raw   map[string]json.RawMessage
		Kept  *kept
		Bytes []byte
	}
	f := JSON[record]()
	for value, isGood := range map[string]bool{
		`"Müller \ud83d\ude00 \\ud83d \ufffd"`: true,
		"\"M\xfcller\"":                        false, "{\"\xfc\":1}": false, `["\ud83d"]`: false,
	} {
		for text, r := range map[string]record{
			`{"Raw":{"a":` + value + `}}`: {Raw: map[string]json.RawMessage{"a": []byte(value)}},
			`{"Kept":` + value + `}`:      {Kept: &kept{[]byte(value)}},
		} {
			_, err := f.Append(nil, &r)
			decodeErr := f.Decode([]byte(text), new(record))
			if (err == nil) != isGood || (decodeErr == nil) != isGood {
				t.Errorf("%q: got the errors %v and %v", text, err, decodeErr)
			}
		}
		if err := f.Decode([]byte(`{"Bytes":"//4=","Unread":`+value+`}`), new(record)); err != nil {
			t.Errorf("%q in no field: %v", value, err)
		}
	}
}

func BenchmarkJSONAppend(b *testing.B) {
	f, dst := JSON[trade](), make([]byte, 0, 256)
	v := trade{Shop: "Lisbon", Amount: 12.5, Count: 3, At: time.Unix(1e9, 0).UTC(), Note: "paid at the counter"}
	b.ReportAllocs()
	for b.Loop() {
		if _, err := f.Append(dst, &v); err != nil {
			b.Fatal(err)
		}
	}
}
