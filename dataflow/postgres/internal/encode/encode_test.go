package encode

import (
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode/utf8"
	"unsafe"
)

// TestShortcuts compares the fast paths with the standard library.
func TestShortcuts(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	escaper := strings.NewReplacer(`\`, `\\`, "\n", `\n`, "\r", `\r`, "\t", `\t`)
	for range 50_000 {
		at := time.Unix(random.Int64N(315537897600)-62135596800, random.Int64N(1000)*int64(math.Pow10(random.IntN(7))))
		if got, _ := appendTime(nil, unsafe.Pointer(&at)); string(got) != at.UTC().Format(time.RFC3339Nano) {
			t.Fatalf("%v: got %s", at, got)
		}

		v := float64(random.Int64N(1<<random.IntN(60))) / math.Pow10(random.IntN(4))
		got, _ := appendFloat[float64](nil, unsafe.Pointer(&v))
		if s := string(got); s != strconv.FormatFloat(v, 'f', -1, 64) && s != strconv.FormatFloat(v, 'g', -1, 64) {
			t.Fatalf("%v: got %s", v, got)
		}

		text := []byte("thirty bytes, all very common.")[:1+random.IntN(30)]
		text[random.IntN(len(text))] = byte(random.IntN(256))
		s := string(text) + []string{"", "ü\n"}[random.IntN(2)]
		got, err := escape([]byte("\t"+s), 1)
		isValid := utf8.ValidString(s) && !strings.Contains(s, "\x00")
		if isValid != (err == nil) || isValid && string(got) != "\t"+escaper.Replace(s) {
			t.Fatalf("%q: got %q, %v", s, got, err)
		}
	}
}
