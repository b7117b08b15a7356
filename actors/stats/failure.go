package stats

// A Failure is an error that has ended an attempt or a job.
type Failure struct {
	Step string // "" if it is not that of a step
	Kind string // such as "user" or "sink"; "" if it is not that of a task
	// Cause is the text of the error, without the values that the engine has quoted. The errors of a flow's functions
	// and of libraries may have further ones.
	Cause  string
	Values []string // the records and keys that Cause omits
	Remedy string   // "" if there is none, or if Cause has it
}
