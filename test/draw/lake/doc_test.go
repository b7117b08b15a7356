// Package lake plays the runs of package draw with the sinks of the modules objects and parquet. The object store is
// gofakes3, in memory.
package lake
