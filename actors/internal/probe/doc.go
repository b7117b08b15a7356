// Package probe collects samples of the records of a host's tasks: those that pass a tap, and those that are dropped.
//
// Tasks turn a record into text while they own its batch, so nothing here refers to a record. They wait for no reader,
// and the time and memory that they spend are bounded, however many records pass and however many people look.
package probe
