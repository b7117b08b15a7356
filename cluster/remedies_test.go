package cluster

import "testing"

func TestWithFields(t *testing.T) {
	for _, c := range [][2]string{
		{"a disk (-spill-dir)", "a disk (-spill-dir) (for cluster.Start, -spill-dir is Config.SpillDir)"},
		{"-from 3, or -from 4", "-from 3, or -from 4 (for cluster.Start, -from is Config.From)"},
		{"Run list -state DIR.", "Run list -state DIR. For cluster.Start, -state is Config.State."},
		{"find . -name x -delete, out-state (-logger)", "find . -name x -delete, out-state (-logger)"},
	} {
		if got := withFields(c[0]); got != c[1] {
			t.Errorf("got %q, want %q", got, c[1])
		}
	}
}
