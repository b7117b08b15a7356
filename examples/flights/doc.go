// Command flights adds up the delays of flights by airport and hour. It shows event time, windows,
// a custom aggregate, and files for input and output.
//
//	go run ./examples/flights
//	go run ./examples/flights run -in flights.csv.gz -out out -state state -parallelism 2
//
// The first command reads a sample that is part of the program, and prints the hours with the
// largest delays. The second only writes its results, and keeps its state in a directory. If you
// stop or kill it and start it again, with another parallelism if you like, it resumes from its last
// commit.
//
// A [Flight] is a line of the input, [Delays] are the sums, and an [Hour] is a line of the output:
//
//	{"start":"2001-01-01T00:00:00Z","origin":"LAS","flights":7,"delay_sum":92,"delay_max":33}
//
// # Guarantees
//
// Each flight is counted in one hour, however often the program was killed. The input must be
// sorted by date, as the sample is. A flight that comes after its hour was written is dropped and
// counted as late.
//
// # Not covered
//
// Time zones: dates are local to the airport and are read as UTC.
package main
