//go:build invariants || system || servers

package long

func init() { isGate = true }
