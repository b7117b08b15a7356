//go:build !linux

package paths

// CheckWritable returns nil: on this system only a write shows whether it is allowed.
func CheckWritable(string) error { return nil }
