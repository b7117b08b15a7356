package operator

// A Job identifies the work of a run, whatever its state. Two states with the same Job and the same target would do
// that work twice, as do the replicas of a service that each have their own disk.
//
// It is for the engine and the built-in connectors, and may change in any release.
type Job struct {
	// Name is the name that a user has given to the job, or else that of its flow or script. It is empty without an
	// engine.
	Name string
	// Variant is a hash of the flow's parameters, which tells unnamed jobs of one flow apart. It may be empty.
	Variant string
}
