// Package tune (engine only; do not import) chooses the settings of a running job and follows its input, after NoStop
// (Ye, Liu and Wu, ICPP 2021). It is pure: it turns samples into settings. Package actors/internal/tuner measures the
// samples and puts the settings in force.
//
// The main types:
//
//   - [Settings] has a value for each [Knob].
//   - [Sample] has the measurements of one control period. The samples of a setting make a [Measurement], whose
//     [Measurement.Cost] the tuner minimizes.
//   - [Tuner] decides. A [Step] changes its accepted settings, and a [Rejection] is a trial that it has taken back.
//     [Memory] is what the job keeps of it, and [Status] describes it.
//
// Running a tuner:
//
//	t := tune.New(tune.Config{Start: start, Ranges: tune.Ranges(start, 16)}, tune.Memory{Mode: tune.On})
//	for {
//		t.Step(runFor(period, t.Settings()))
//	}
//
// # How the tuner decides
//
// The tuner has no model of the job. It measures a candidate in turns with the accepted settings, and accepts it only
// if it has repeatedly cost less, by more than measurements of the same settings differ. It takes the first of these
// actions that has something left to do:
//
//  1. A job that is behind gets larger batches and twice the tasks, for as long as that makes it faster. A job is
//     behind if input waits at its sources, or if queues grow in front of tasks that are fully loaded. If it stays
//     behind, longer times take the place of the actions 2 to 5, and all this is repeated after a growing wait.
//     Tasks that keep up but are never idle get the same, if it lowers the cost.
//  2. The settings that were the best at this rate before are tried.
//  3. The parallelism that the true rates of the tasks ask for is tried.
//  4. Each knob is probed alone, far below and far above its value. A knob without effect is dropped.
//  5. A search by simultaneous perturbation (SPSA) moves all other knobs at once, in rounds of five pairs of trials.
//  6. A little more and a little less parallelism are tried.
//  7. The tuner pauses, for twice as long each time that nothing has improved.
//
// A change of the input's rate or of the cost, which the test of Page and Hinkley finds, starts the list again.
//
// # Guarantees
//
// A trial ends with the first sample that comes near a goal or shows the job unstable; the latency goal is for the
// p99. A comparison is discarded if the rate has moved by 15 %, or if something else has acted on the job. Only a
// scale-up undoes a recent step at the same rate. Knobs stay in their ranges. The same configuration and samples give
// the same settings.
//
// While input waits, the tuner never measures fewer tasks. Added tasks then stay unless they break a goal, or the job
// is clearly slower in three measurements. Without a proven gain, the parallelism rises to four times its value, and
// doubles about once an hour after that. This limit ends when the job catches up or its speed changes.
//
// # Trials
//
// The cost is the latency, times the work for a record, times 1 + interval/1m. Work is the time that tasks are busy,
// and a tenth of a task for each that exists; steps show it in seconds for each second (s/s). A gain must exceed 2 %
// and about three standard errors. A measurement lasts at least four seconds and one checkpoint interval. If output
// waits for a commit, the latency in the cost ends there. Steps and guards have the latency without that wait.
//
// A trial is rejected if it costs more, if its gain may be noise, or if it lowers the mean latency at the expense of
// the p99. It is refused if the job could not change its parallelism, and aborted if a guard ends it.
//
// A guard ends a trial in the first control period whose p99 latency nears -latency or, without that goal, is four
// times as high as before. So does a period that misses -recovery or -memory, or in which the use of CPUs over the
// last ten seconds exceeds -tune-processors, and half a second of waiting input. Neither latency nor waiting input
// ends a trial with more tasks; if the input outgrows it, the job keeps those tasks. Latency is counted from the
// reading of a record, without time on the network. The p99 is an estimate, from the slowest task of each step.
//
// If a node lacks the memory, the tuner tries half the step, and asks for more after five minutes at the earliest. If
// another change goes first, it pauses for 16 seconds. Both waits double with each refusal.
//
// While the rate of the input stays the same, the tuner does not return for ten minutes to settings that it has left,
// unless input waits. Each time that it has to undo a step for that reason, the time doubles, up to four hours.
//
// # Restarts
//
// Each checkpoint keeps the accepted settings, the best settings for each rate, and the latest 32 steps. It never
// keeps the settings of a trial. The list and the counts of trials begin again with each run and each leader.
//
// A job of a cluster keeps its mode through failures. When you start or submit a job, -tune sets the mode, so a
// restart with -tune on resumes the trials that -undo has stopped. Without that flag the job keeps a mode from tune
// -mode if its last run had no -tune either. Otherwise the tuner is off, and the job has the parallelism of its
// flags.
package tune
