// Package schema describes tables, and matches the fields of structs with their columns.
package schema
