// Package render shows any Go value as JSON of a bounded length, for people to read.
//
// Unlike package encoding/json it never fails, and shows unexported fields. It masks the fields that are tagged
// flyball:"secret". The text cannot be decoded into the value again.
package render
