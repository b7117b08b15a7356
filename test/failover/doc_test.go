// Package failover puts programs through failovers of real PostgreSQL servers, under writes. It is a module because
// pgx is no requirement of Flyball.
//
//	go test ./test/failover -run TestSeeds -seeds 60 -parallel 6 -within 30s
//	go test ./test/failover -run TestSeeds -from 17 -seeds 1 -v -logs
//	go test ./test/failover -run TestSeeds -checkout ../v0.6.0    # the programs of another checkout
//
// A seed draws a story: the subject, how the standby follows, what it misses, how the primary ends and whether it
// returns, and how the job reaches the database. A seed fixes the story, but not the timing. TestPatroni leaves the
// failovers to Patroni.
//
// # The oracle
//
// Each event adds a power of four to the total of its customer, so a total tells which events it has counted, and how
// often. One writer makes all changes. In each of its transactions, PostgreSQL computes what the targets must have
// after it. A trigger records what they do have after each transaction of the job.
//
// # The rules
//
//   - Each state of a table of totals is one that the sources had in the history of the present primary, and no older
//     than the state before it.
//   - A table that is appended to has no row twice, and none for an event that the database lacks.
//   - A read after flyball_wait has all earlier writes.
//   - Output comes back, and the targets end up with PostgreSQL's answer.
//   - keep, and a job that has everything in one database, need only a supervisor that restarts processes.
//
// Any other job may end, or stop being ready. The test then follows a remedy that the job has printed. The rules change
// by what that remedy says:
//
//   - -allow-repeats lets appended rows repeat, but none of an event that is written after output is back.
//   - -allow-gaps lets the targets keep lost events, and miss those that they did not have before output was back. That
//     does not hold for a flow that only keeps tables, nor if the message says that all tables are read again.
//   - A recount may show a part of the events until it ends.
//
// A target on another server may have got changes that the failover then lost, unless synchronized_standby_slots has
// held them back. Its totals must converge, and it may keep their appended rows only after -allow-repeats or
// -allow-gaps.
package failover
