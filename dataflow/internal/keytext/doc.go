// Package keytext converts the keys of streams from and to the text that requests have: the text itself for strings
// and for types with a text form, and otherwise JSON.
package keytext
