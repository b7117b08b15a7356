package command

import (
	"runtime"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/actors/memory"
	"github.com/flyball-stream/flyball/dataflow"
)

const mib = 1 << 20

// TestThisMachine reads the memory of the machine that runs the test. Only Linux reports it.
func TestThisMachine(t *testing.T) {
	m := thisMachine()
	if runtime.GOOS == "linux" && m.Total < 64*mib || m.GroupLimit > m.Total || m.Available() > m.Total {
		t.Errorf("got %+v", m)
	}
}

// TestMemoryFlag also tries goals without a unit and goals that are too small or too large.
func TestMemoryFlag(t *testing.T) {
	tests := map[string]string{ // part of the error; "" for a valid goal
		"5": "unit", "512": "unit", "63MiB": "64 MiB", "0": "", "": "", "1GiB": "", "1e9": "want a size",
		"-1GiB": "want a size", "much": "want a size", "NaN": "want a size", "16EiB": "want a size",
		"1TiB": "2.0 GiB", "8EiB": "want a size", "7EiB": "2.0 GiB", "2GiB": "", "2049MiB": "2.0 GiB",
	}
	for text, want := range tests {
		o := Options{
			Flows:   []*dataflow.Flow{copyFlow("copy")},
			machine: func() memory.Machine { return memory.Machine{Total: 4 << 30, GroupLimit: 2 << 30} },
		}
		args := ""
		if text != "" {
			args = "-memory " + text
		}
		got := try(t, &fakeJob{}, o, args)
		switch {
		case want == "" && got.code != ExitOK:
			t.Errorf("-memory %s: exit code %d: %s", text, got.code, got.stderr)
		case want != "" && (got.code != ExitUsage || !strings.Contains(got.stderr, want) ||
			!strings.Contains(got.stderr, "-memory")):
			t.Errorf("-memory %s: exit code %d, %q; want %q", text, got.code, got.stderr, want)
		}
	}
}

func TestWarningOfBoundAboveMachine(t *testing.T) {
	for total, warns := range map[int64]bool{1 << 19: true, 1 << 30: false, 0: false} {
		o := Options{
			Flows:   []*dataflow.Flow{copyFlow("copy")},
			machine: func() memory.Machine { return memory.Machine{Total: total} },
		}
		got := try(t, &fakeJob{}, o, "")
		if got.code != ExitOK || strings.Contains(got.stderr, "warning: the memory bound") != warns {
			t.Errorf("a machine of %d bytes: exit code %d, %q; want a warning: %v", total, got.code, got.stderr, warns)
		}
	}
}
