// Command sensors reads temperatures from a stream of NATS, and writes the lowest, mean and highest of each station
// and day to SQLite. Without arguments it plays real readings through a NATS server in its own process. README.md has
// the commands.
//
// # Guarantees
//
// Each reading counts once, and each day has one row, even if the program is killed and started again with the same
// -state.
//
// # Not covered
//
// A reading that is more than an hour behind the others may miss its day, and is then counted as late. A day appears
// only when a later reading has come; see dataflow.Advance for sensors that all fall silent.
package main
