package cluster

import "testing"

func TestRephrase(t *testing.T) {
	for _, c := range [][2]string{
		{"more subtasks (-parallelism), or (-spill-dir)", "more subtasks (Config.Parallelism), or (Config.SpillDir)"},
		{"-from 3, or -from 4", "-from 3, or -from 4 (for cluster.Start, -from is Config.From)"},
		{"Run list -state DIR.\n", "Run list -state DIR.\nFor cluster.Start, -state is Config.State.\n"},
		{"find . -name x -delete, out-state (-logger)", "find . -name x -delete, out-state (-logger)"},
	} {
		if got := rephrase(c[0]); got != c[1] {
			t.Errorf("got %q, want %q", got, c[1])
		}
	}
}
