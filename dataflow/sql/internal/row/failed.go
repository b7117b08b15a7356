package row

import "strings"

// Failed is the kind of a value that stands for an error. No type has it. Steps copy such a value, and an expression
// that reads it fails with [Unknown].
const Failed Kind = 31

// failedStart begins the encoding of each such value. It is not UTF-8, and so is rare in other values.
const failedStart = "\x1f\x9f"

// FailedOf returns a failed value with a description, which the caller defines.
func FailedOf(description string) Value { return Value{Kind: Failed, N: 0x9f - 0x100, S: description} }

// MayHaveFailed is a quick test that is true for each row with a failed value, and for few others.
func (r Row) MayHaveFailed() bool {
	i := strings.IndexByte(string(r), failedStart[1]) // faster than Contains, and text in ASCII lacks this byte
	return i >= 0 && strings.Contains(string(r[max(i-1, 0):]), failedStart)
}

// Unknown is the error of an expression that has read a failed value.
type Unknown struct{ Value Value }

// Error implements the error interface.
func (Unknown) Error() string { return "a value could not be computed" }
