//go:build system

// Package calls tests the verbs for services and reference data through the public API, on the engine.
package calls
