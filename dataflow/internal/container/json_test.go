package container_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
)

// decodeAtOnce is decode with one decoder.
func decodeAtOnce[T any](f format.File[T], content []byte) (records []T, errs []string) {
	d, err := container.Handle(f).Format().Open(
		io.NewSectionReader(bytes.NewReader(content), 0, int64(len(content))), container.Position{})
	for err == nil {
		var v T
		if err = d.Next(unsafe.Pointer(&v)); err == nil {
			records = append(records, v)
		} else if container.IsBadRecord(err) {
			errs, err = append(errs, err.Error()), nil
		}
	}
	if err != io.EOF {
		errs = append(errs, "file: "+err.Error())
	}
	return records, errs
}

// decodeBothWays returns the result of decode, which must be that of one decoder.
func decodeBothWays[T any](t *testing.T, f format.File[T], content string) ([]T, []string) {
	t.Helper()
	records, errs := decode(f, []byte(content))
	if r, e := decodeAtOnce(f, []byte(content)); !reflect.DeepEqual(r, records) || !slices.Equal(e, errs) {
		t.Errorf("%.99q: got %v and %q at once, and %v and %q from each position", content, r, e, records, errs)
	}
	return records, errs
}

// gzipped returns a gzip member for each text.
func gzipped(t *testing.T, texts ...string) string {
	var b strings.Builder
	for _, s := range texts {
		must(t, text.Compress(&b, text.GzipFormat, func(w io.Writer) error {
			_, err := io.WriteString(w, s)
			return err
		}))
	}
	return b.String()
}

// drawValue returns a value whose strings look like JSON.
func drawValue(r *rand.Rand, depth int) any {
	word := func() (s string) {
		for range r.IntN(4) {
			s += []string{`{`, `}`, `[`, `]`, `"`, `\`, `:`, `,`, ` `, `a`, `{"a":1}`, "\n", "ä"}[r.IntN(13)]
		}
		return s
	}
	switch r.IntN(3 + 2*min(depth, 1)) {
	case 0:
		return word()
	case 1:
		return float64(r.IntN(100))
	case 2:
		return true
	case 3:
		return []any{drawValue(r, depth-1), drawValue(r, depth-1)}
	}
	return map[string]any{word(): drawValue(r, depth-1), word(): drawValue(r, depth-1)}
}

// TestJSONIsCutIntoItsValues reads what encoding/json has written, as a sequence and as arrays.
func TestJSONIsCutIntoItsValues(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 1))
		encode := func(v any) string {
			b, _ := json.Marshal(v)
			if r.IntN(2) == 0 {
				b, _ = json.MarshalIndent(v, "", " ")
			}
			return string(b)
		}
		var want []any
		var sequence, objects, arrays string
		for range 3 {
			some := []any{}
			for range r.IntN(4) {
				v := drawValue(r, 3)
				some, sequence = append(some, v), sequence+encode(v)
				if _, isObject := v.(map[string]any); !isObject {
					sequence += " "
				}
			}
			want, arrays = append(want, some...), arrays+encode(some)
			objects += encode(map[string]any{"A": map[string]any{"R": []int{1}}, "R": some, "Z": drawValue(r, 2)})
		}
		for content, f := range map[string]format.File[any]{
			"\ufeff" + sequence: format.JSONValues[any](), objects: format.JSONElements[any]("R"),
			arrays: format.JSONElements[any](""),
		} {
			if seed%50 == 0 { // in members, and all of them once more
				content = gzipped(t, gzipped(t, content[:len(content)/2], content[len(content)/2:]))
			}
			if got, errs := decodeBothWays(t, f, content); errs != nil || !reflect.DeepEqual(got, want) {
				t.Fatalf("%q: got %v and %q, want %v", content, got, errs, want)
			}
		}
	}
}

// TestCutValueCostsOneRecord cuts a value off at each byte. Its inner objects must never become records.
func TestCutValueCostsOneRecord(t *testing.T) {
	const value = `{"N":7,"Inner":{"N":8},"List":[{"N":9},{"N":10}],"Text":"a\"{\"N\":11} b"}`
	for n := 1; n < len(value); n++ {
		want := []note{{N: 1}, {N: 2}, {N: 3}}
		if strings.ContainsAny(value[n-1:n], ":,[") {
			want = []note{{N: 1}, {N: 3}}
		}
		got, errs := decodeBothWays(t, format.JSONValues[note](), `{"N":1}`+value[:n]+`{"N":2}{"N":3}`)
		if !slices.Equal(got, want) || len(errs) != 1 {
			t.Errorf("%s: got %v and %q, want %v and one error", value[:n], got, errs, want)
		}
	}
}

func TestBadJSON(t *testing.T) {
	values, elements := format.JSONValues[note](), format.JSONElements[note]("R", format.SkipObjectsWith("digest"))
	packed := gzipped(t, `{"N":1}`, `{"N":2,"Text":"abcdefghijklmnopqrstuvwxyz"}`)
	for _, c := range []struct {
		format  format.File[note]
		content string
		want    string // the numbers of the records
		errs    []string
	}{
		{values, `{"N":1}{"N":"x"}{"N":2}`, "1 2", []string{"record 2, byte 7"}},
		{values, `{"N":tru,"a":{"N":9}}{"N":nul}{"N":2}`, "2", []string{"record 1, byte 0", "record 2, byte 21"}},
		{values, `{"N":1}plain text{"N":2}{"N":3}}]{"N":4}`, "1 2 3 4", []string{`"plain text"`, `"}]"`}},
		{values, `{"Text":"{"N":9}","N":8} {"N":2}`, "2", []string{"record 1"}},
		{values, `{"N":1}{"N":2`, "1", []string{"record 2, byte 7"}},
		{values, `{"N":1}null{"Text":"` + "\xff" + `"}`, "1", []string{"null is not", "not UTF-8"}},
		{values, packed[:len(packed)-20], "1", []string{"file: the compressed file is cut off"}},
		{format.JSONLines[note](), `{"N":1}{"N":2}`, "", []string{"format.JSONValues"}},
		{elements, `{"R":[{"N":1},{"N":"x"},{"N":NaN},{"N":2}]}`, "1 2", []string{"record 2", "record 3"}},
		{elements, `{"digest":1,"files":[{"N":9}]}{"R":null}{"\u0052":[{"N":1}]}`, "1", nil},
		{elements, `{"r":[{"N":9}]}{"R":7}{"R":[{"N":1}]}`, "1", []string{"SkipObjectsWith", `no array "R"`}},
		{elements, `{"R":[{"N":1},{"N":2}`, "1", []string{"file: byte 21: the JSON is cut off"}},
		{elements, `{"R":[{"N":1}]`, "1", []string{"file: byte 14: the JSON is cut off"}},
		{elements, `{"R":[{"N":1},{"a":[{"N":9},"N":8},{"N":7}]}`, "1", []string{"file: byte 43"}},
		{elements, `{"R":[{"N":1}],"R":[{"N":2}]}`, "1", []string{"twice"}},
		{elements, `[{"N":1}]`, "", []string{`file: byte 0: want an object; for an array`}},
	} {
		got, errs := decodeBothWays(t, c.format, c.content)
		var numbers []string
		for _, n := range got {
			numbers = append(numbers, fmt.Sprint(n.N))
		}
		if strings.Join(numbers, " ") != c.want || !slices.EqualFunc(errs, c.errs, strings.Contains) {
			t.Errorf("%q: got %v and %q, want %s and %q", c.content, got, errs, c.want, c.errs)
		}
	}
}

// TestLongJSON has an array and a record above the limit for a record.
func TestLongJSON(t *testing.T) {
	content := []byte(`{"R":[` + strings.Repeat(`{"Skipped":"`+strings.Repeat("x", 1<<14)+`"},`, 1100) + `{"N":1}]}`)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	got, errs := decodeAtOnce(format.JSONElements[note]("R"), content)
	runtime.ReadMemStats(&after)
	if used := after.TotalAlloc - before.TotalAlloc; len(got) != 1101 || errs != nil || used > 8<<20 {
		t.Errorf("got %d records and %q with %d bytes of memory", len(got), errs, used)
	}
	got, errs = decodeAtOnce(format.JSONValues[note](), append(content, `{"N":2}`...))
	if !slices.Equal(got, []note{{N: 2}}) || len(errs) != 1 || !strings.Contains(errs[0], "more than 16777216 bytes") {
		t.Errorf("as one value: got %v and %q", got, errs)
	}
}
