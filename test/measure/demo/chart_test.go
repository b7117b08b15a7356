package demo

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

func ExampleShow_Bars() {
	s := New(os.Stdout, io.Discard, "")
	s.Bars("CPU time", Bar{"before", 8, "8 s"}, Bar{"after", 2, "2 s"}, Bar{"idle", 0, "none"})
	// Output:
	// CPU time
	//   before  ████████████████████████████████████████  8 s
	//   after   ██████████                                2 s
	//   idle                                              none
}

func ExampleShow_Lines() {
	s := New(os.Stdout, io.Discard, "")
	s.Lines("latency", func(ms float64) string { return fmt.Sprint(ms, " ms") },
		Line{"without", []float64{1, 32, 12, 0, 8}, []bool{false, true, false, false, false}},
		Line{"with", []float64{1, 4, 4, 0, 2}, nil})
	// Output:
	// latency
	//          without
	//   32 ms ┤ █
	//         │ █
	//         │ █▄
	//         │▁██ █
	//         └─▲───
	//          with
	//   32 ms ┤
	//         │
	//         │
	//         │▁▄▄ ▂
	//         └─────
}

func TestLongLineKeepsItsPeak(t *testing.T) {
	values := slices.Repeat([]float64{1}, 1000)
	values[501] = 100
	var out strings.Builder
	New(&out, io.Discard, "").Lines("", func(float64) string { return "" }, Line{Values: values})

	for line := range strings.Lines(out.String()) {
		if n := utf8.RuneCountInString(line); n > width {
			t.Errorf("a line has %d columns", n)
		}
	}
	if n := strings.Count(out.String(), "█"); n != lineHeight {
		t.Errorf("got %d full cells, want one full column:\n%s", n, &out)
	}
}
