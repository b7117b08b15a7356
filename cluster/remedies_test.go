package cluster

import "testing"

func TestWithFields(t *testing.T) {
	for _, c := range [][2]string{
		{"a disk (-spill-dir)", "a disk (-spill-dir) (for cluster.Start, -spill-dir is Config.SpillDir)"},
		{"-retain 3, or -retain 4", "-retain 3, or -retain 4 (for cluster.Start, -retain is Config.Retain)"},
		{"Run list -state DIR.", "Run list -state DIR. For cluster.Start, -state is Config.State."},
		{"find . -name x -delete, out-state (-logger)", "find . -name x -delete, out-state (-logger)"},
	} {
		if got := withFields(c[0]); got != c[1] {
			t.Errorf("got %q, want %q", got, c[1])
		}
	}
}
