package draw

import "testing"

// TestUnwellRuns plays runs that make no progress for longer than a job may be called well.
func TestUnwellRuns(t *testing.T) {
	const count = "\ns1 = Aggregate a Window Tumbling=2 Distinct\n"
	for name, text := range map[string]string{
		"silent split": "read a seed=1 splits=2 keys=3 records=30 active=587" + count +
			"write s1 memory\nset parallelism=2 hosts=2\nend stop",
		"long outage": "read a seed=1 splits=1 keys=3 records=12 active=4095" + count +
			"write s1 post PostJSON\nset parallelism=1\nat 1000 outage of-sink for=37\nend stop",
	} {
		t.Run(name, func(t *testing.T) {
			s, err := Parse(text)
			if err != nil {
				t.Fatal(err)
			}
			if !Play(t, s, Sinks)["unwell"] {
				t.Error("the verdict was not checked")
			}
		})
	}
}
