package stats

import (
	"cmp"
	"fmt"
)

// A Hold is a reason why a job holds results back: a source loads its tables, or a step has bad rows.
type Hold struct {
	Step    string
	BadRows int64 // 0 for a load
	// Example is the error of one bad row, and Cause the same without the row's values.
	Example, Cause string
}

// String describes the hold without any values of rows.
func (h Hold) String() string {
	if h.BadRows == 0 {
		return fmt.Sprintf("results are held back while %q loads its tables", h.Step)
	}
	return fmt.Sprintf("results are held back because %q has %s", h.Step, counted(h.BadRows, "bad row", "bad rows"))
}

// BadRows describes a step whose bad rows hold results back, or returns "" if there is none.
func (s *Job) BadRows() string {
	for _, h := range s.Holds {
		if h.BadRows > 0 {
			return h.String()
		}
	}
	return ""
}

func (j *judge) findBadRows() {
	for i, h := range j.Holds {
		if h.BadRows > 0 {
			j.add(VerdictWaiting, Grave, Finding{
				Kind: BadRows, Task: -1, Step: h.Step, Count: h.BadRows, Other: i, Private: cmp.Or(h.Example, h.Cause),
			})
		}
	}
}

func (j *judge) findLoads() {
	for _, h := range j.Holds {
		if h.BadRows > 0 || j.Filling {
			continue
		}
		f := Finding{Kind: Load, Task: -1, Step: h.Step}
		for i := range j.Tasks {
			if t := &j.Tasks[i]; t.Source && t.Steps[0] == h.Step {
				f.Count += t.RecordsIn
			}
		}
		j.add(VerdictWaiting, Warning, f)
	}
}

func loadText(v view) (evidence, remedy string) {
	return fmt.Sprintf("It has read %s in this run. The tables that depend on it keep their last complete rows.",
		counted(v.Count, "record", "records")), "nothing; results are published when the load is complete"
}

func badRowsText(v view) (evidence, remedy string) {
	return fmt.Sprintf("It has %s. The tables that depend on it keep their last complete rows. One error is: %s",
			counted(v.Count, "bad row", "bad rows"), v.Private),
		"correct or delete the row in its source; in a file or topic, append a record with its key. The job reads " +
			"on, and then publishes by itself"
}
