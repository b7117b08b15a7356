// Package draw draws whole runs from a seed, and plays them on the real engine in virtual time.
//
// A run has a flow of two to six verbs, input that never ends, settings, sinks and events. [Draw] returns it as a
// [Script], which is a few lines of text:
//
//	read a seed=7 splits=2 keys=3 records=12 active=2915 Idle
//	read b seed=8 splits=1 keys=3 records=30 active=4095 disorder=2
//	s1 = Upsert a InOrder
//	s2 = AsOf b s1
//	write s2 file WriteJSON Partition
//	set parallelism=2 disk bucket groups=4 encode=60
//	thresholds state.fan-in=2 task.encode-slice=1
//	at 14250 kill parallelism=3
//	at 30500 lose
//	end stop
//
// Capitalized words are the names of functions. The times of events, and the settings commits, encode and fill, are in
// milliseconds. Thresholds of age are in nanoseconds, and other durations in seconds. A failing run prints its script.
// To keep it as a test, put it into testdata.
//
// [Play] checks these rules:
//
//   - The output equals that of plain loops. It may repeat records only where the manual allows that.
//   - Results are visible while the input is open, as soon as the watermark that the manual promises has passed them.
//   - State leaves when the manual says so, and a bucket gets no more requests than it says.
//   - A run whose results are withheld is not called well for more than 30 seconds, and a healthy one has no warning.
//   - A calm job carries out each request for a savepoint, a rescale or a move.
//   - A source is never acknowledged beyond the checkpoint that would survive a crash, and in the end completely.
//   - A flow that resumes from a copy of a checkpoint completes the output. This is tried for the latest checkpoint,
//     the savepoints, a random checkpoint, and some in backfills. The latest must also restore the live state,
//     except where the watermark may then advance: with Advance, and behind a step with AtEnd.
//   - The watchers of an output with the word Serve have its table at each commit that they see; package watch has the
//     rules. In a calm flow they have the latest commit, and without an event their streams never start again.
//   - A flipped bit or a deleted volume heals after a scrub and a checkpoint, or with a stop.
//   - No goroutine, open file or pending file is left, and no volume or pack that the checkpoints do not need.
//
// With the setting database the bucket fails over, together with the sinks that have the name target, and with the
// setting apart these fail over by themselves. If everything is in one database, a start may be refused only for lost
// output that the state directory has in a checkpoint without a log. The run follows the flags in a refusal, and output
// may repeat only if these allow it.
//
// A source with the word Queue comes from package queue. Its broker delivers unacknowledged messages again, and
// loses the last acknowledgements of each connection.
//
// The input has no late record, so any record that a step counts as late is a fault. A flow is drawn only if its
// results depend neither on speed nor on parallelism; the model of each verb says when that is so.
//
// [DrawChanges] draws a flow of tables that changes. Its releases are numbered from 0, and a step or output with the
// word in=6 is only in those with these bits, here 1 and 2:
//
//	s2 = Regroup s1 Sum in=1
//	s2 = Regroup s1 Sum Version=1 in=6
//	write s2 mirror NeedsRows
//	at 13250 deploy release=1 version
//
// Its tables must equal the plain loops of the running release. A sink gets only the fills that it needs, and a refused
// start changes nothing.
//
// [Search] plays many seeds, and fails if a verb, option, event, sink with a setting, or rare path of the engine has
// not occurred. The bugs in testdata/planted show how soon it finds a fault. The module in the directory lake adds the
// sinks of other modules. Package loads has runs whose source loads its tables.
//
// [DrawFlow] and [Flow] give the same flows and oracles to tests that run them elsewhere, as test/system/stack does.
package draw
