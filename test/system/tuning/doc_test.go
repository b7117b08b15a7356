//go:build system

// Package tuning tests the tuner and the size of batches on the whole engine, in virtual time. Its flows write to a
// service whose calls take stated times.
package tuning
