//go:build invariants

package codec

import (
	"reflect"
	"strings"
	"testing"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/invariants"
)

func TestWrongOffsets(t *testing.T) {
	type record struct {
		N    int64
		Name string
	}
	whole, text := reflect.TypeFor[record](), reflect.TypeFor[string]()
	u, err := OfType(whole)
	if err != nil {
		t.Fatal(err)
	}
	numbers := unsafe.Pointer(&[3]int64{1, 2, 3})
	for name, f := range map[string]func(){
		"plan of encoding": func() { new(encodeCompiler).add(u.enc, text, 0, "") },
		"plan of decoding": func() { _ = new(decodeCompiler).add(u.dec, u.schema.root, text, 0, "") },
		"plan of hashing":  func() { new(hashProgram).add(whole, text, 0) },
		"plan of equality": func() { new(equalProgram).add(whole, text, 16) },
		"plan of sizes":    func() { new(sizeCompiler).add(&SizerOf(whole).sizeProgram, text, 0) },
		"encoding":         func() { _, _ = u.Append(nil, numbers) },
		"decoding":         func() { _, _ = u.Decode([]byte{0, 0}, numbers) },
	} {
		if got := invariants.Catch(f); !strings.Contains(got, "no string at offset") {
			t.Errorf("%s: got %q, want a violation", name, got)
		}
	}
}
