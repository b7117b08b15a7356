// Package journal keeps the latest log entries about a job in memory, for the command logs and the console.
//
//	j := journal.New("a", now)
//	slog.New(j.Handler()).Info("restored")
//	entries, last := j.Since(0)
//
// The package belongs to the engine: programs do not import it.
package journal
