// Command dbsp compares the CPU time and the peak memory of flyball-sql and DBSP, the engine of Feldera. It needs Linux
// and Rust. README.md has the method, and lists the differences between the two sides.
//
//	make measure NAME=dbsp
//	make measure NAME=dbsp FLAGS='-section large -query q4,load -n 400000 -keep /tmp/dbsp'
package main
