// Package paths finds the files that a path stands for: a file, the files below a directory, or the
// matches of a pattern.
package paths
