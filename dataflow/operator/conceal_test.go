package operator

import (
	"errors"
	"fmt"
	"io"
	"reflect"
	"testing"
)

type account struct {
	Name  string `json:"user_name"`
	PIN   int    `flyball:"secret"`
	Key   []byte `flyball:"secret"`
	Inner *struct {
		Word string `flyball:"secret"`
	}
}

func TestConceal(t *testing.T) {
	a := account{Name: "ann", PIN: 12, Key: []byte("sesame")}
	a.Inner = &struct {
		Word string `flyball:"secret"`
	}{`a"b<c`}
	cause := Errorf("%s: %w", Private("x"), io.EOF)
	err := Conceal(fmt.Errorf("ann, 12 of 123: %x %q: %w", a.Key, a.Inner.Word, cause), a)
	if want := `ann, *** of 123: *** "***": …: EOF`; err.Error() != want || !errors.Is(err, io.EOF) {
		t.Errorf("got %q, want %q", err, want)
	}
	if _, values := Redact(err); values != nil {
		t.Errorf("the error still has the values %q", values)
	}
	if Conceal(io.EOF, account{Name: "EOF"}) != io.EOF || ConcealQuoted(io.EOF) != io.EOF {
		t.Error("an error without secrets was changed")
	}
	keyed := &Keyed[string, account]{Keys: []string{"ann/sesame"}}
	keyed.Values = []account{a}
	if keyed.KeyText(0) != "ann/***" {
		t.Errorf("the key is shown as %q", keyed.KeyText(0))
	}
}

func TestConcealInput(t *testing.T) {
	for _, c := range []struct{ input, text, want string }{
		{`{"PIN":1,"w":"sesame"}`, `read "in": line 1: field PIN: sesame is not 1`,
			`read "in": line 1: field PIN: *** is not ***`},
		{`{"user_name":x}`, `invalid character 'x' in "user_name"; it isn't "s\u00e9"`,
			`invalid character '***' in "user_name"; it isn't "***"`},
		{"\x00\x87\x20", "row 1234: 4231 overflows an int8", "row 1234: *** overflows an int8"},
		{"", "4231 overflows", "*** overflows"},
	} {
		if got := ConcealInput(errors.New(c.text), reflect.TypeFor[account](), []byte(c.input)); got.Error() != c.want {
			t.Errorf("got  %s\nwant %s", got, c.want)
		}
	}
	if ConcealInput(io.EOF, reflect.TypeFor[string](), []byte("EOF")) != io.EOF {
		t.Error("the error of a type without secrets was changed")
	}
}
