// Package spatial measures the speed of package dataflow/spatial. It has only benchmarks:
//
//	go test -C test/measure ./spatial -run xxx -bench . -benchtime 5x
//
// BenchmarkWithin matches points with 10,000 standing areas, in a flow and in a plain loop over the R-tree of
// github.com/tidwall/rtree. The two run in turns and must find the same pairs. BenchmarkObjects moves objects among
// 10,000 areas or searches. BenchmarkOutline tests points against outlines of 60,000 corners, in turns with
// github.com/tidwall/geojson. Results are for a second of the CPU time of the whole process, so for a flow they
// include its source, its channels, checkpoints and the garbage collector. They show the median, the least and the
// most.
package spatial
