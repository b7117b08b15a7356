// Package formats compares how fast Flyball and other libraries parse CSV and JSON. It has only benchmarks:
//
//	go test -C test/measure ./formats -run xxx -bench .
//
// All libraries set the five fields of a struct from the lines of the sample of example flights, and must find the same
// records. They run in turns. The tables show CPU time for a record: the median and the least.
package formats
