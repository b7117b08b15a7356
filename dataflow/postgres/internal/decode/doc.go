// Package decode converts the text in which PostgreSQL writes values to the fields of structs. A value is converted
// exactly or refused; only a numeric is rounded, to the nearest float.
//
// The text must come from a session with ISO dates, intervals in the style postgres, and bytea in hex.
package decode
