// Package crash lets a process of a node leave behind what its successor needs to say how it has ended, and which jobs
// it was running. Package place judges the jobs by that.
//
// The directory of a [Recorder] contains:
//
//	life.json    the process and its jobs; its time of change is the last sign of life. It is removed at a close
//	output       what the runtime has printed when the process crashed
//	deaths.json  the deaths that the node knows of, on any node
//
// No file is synced: the kernel keeps what a process has written, and the end of a machine is nobody's fault. A file
// that is missing or damaged only loses evidence.
//
// The package belongs to the engine: programs do not import it.
package crash
