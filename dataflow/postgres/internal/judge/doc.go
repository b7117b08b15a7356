// Package judge tests the source and the sink together, in processes that are killed and on servers that fail.
package judge
