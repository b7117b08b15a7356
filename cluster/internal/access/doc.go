// Package access guards the HTTP port of a node, or of a program that runs alone. A [Guard] decides which requests
// are served, and gives each a [Grant] of rights.
//
// The package belongs to the engine: programs do not import it.
package access
