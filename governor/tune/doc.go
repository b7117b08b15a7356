// Package tune chooses the settings of a running job and follows its input, after NoStop (Ye, Liu and Wu, ICPP 2021).
// It is pure: it turns samples into settings. Package actors/internal/tuner measures the samples and puts the
// settings in force.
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
// Programs do not import this package; it belongs to the engine.
package tune
