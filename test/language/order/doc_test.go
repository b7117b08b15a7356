//go:build system

// Package order tests the verbs that work in the order of event time, through the public API:
// InOrder, Sort, AsOf, Dedupe, Over, side outputs and patterns. Each is compared with a plain loop
// over the sorted input.
package order
