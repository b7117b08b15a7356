// Package memory keeps jobs to their memory goals.
package memory
