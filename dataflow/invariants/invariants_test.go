//go:build invariants

package invariants

import (
	"os"
	"os/exec"
	"reflect"
	"strings"
	"testing"
)

func TestViolationIsNotRecovered(t *testing.T) {
	const child = "INVARIANTS_TEST_CHILD"
	if os.Getenv(child) != "" {
		defer func() { _ = recover() }()
		Failf("%d is odd", 2)
	}
	cmd := exec.Command(os.Args[0], "-test.run=^TestViolationIsNotRecovered$")
	cmd.Env = append(os.Environ(), child+"=1")
	out, err := cmd.CombinedOutput()
	if err == nil || !strings.Contains(string(out), Prefix+"2 is odd") || !strings.Contains(string(out), t.Name()) {
		t.Errorf("the process ended with %v, want a failure with the message and the caller:\n%s", err, out)
	}
}

func TestField(t *testing.T) {
	type inner struct {
		A int32
		B [2]uint16
	}
	whole := reflect.TypeFor[struct {
		N  int64
		In inner
		C  complex64
	}]()
	for _, c := range []struct {
		offset uintptr
		part   any
		has    bool
	}{
		{0, int64(0), true}, {8, inner{}, true}, {8, int32(0), true}, {14, uint16(0), true}, {20, float32(0), true},
		{0, uint64(0), false}, {4, int32(0), false}, {13, uint16(0), false}, {8, "", false}, {24, int64(0), false},
	} {
		if got := Catch(func() { Field(whole, c.offset, reflect.TypeOf(c.part)) }); (got == "") != c.has {
			t.Errorf("%T at %d: got %q; is there: %v", c.part, c.offset, got, c.has)
		}
	}
}
