//go:build !linux

package memory

// availableMemory returns 0, because the available memory is unknown on this system.
func availableMemory() int64 { return 0 }
