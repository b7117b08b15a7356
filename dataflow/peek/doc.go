// Package peek shows the records and the keyed state of a step as text, without changing them. The engine uses it for
// taps, dropped records and reads of state, of running tasks and of checkpoints alike.
//
// Values are JSON of at most 4 KiB, with unexported fields, and without those that are tagged flyball:"secret".
package peek
