//go:build system

// Package tables tests the verbs that make tables, and Serve, against plain loops and SQLite.
package tables
