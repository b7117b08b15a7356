// Command tune compares the tuner with other ways to choose settings, in the simulator and on the engine.
// test/measure/results/README.md has the method and the results.
//
//	bin/measure/tune -section simulated -seeds 1000
//	bin/measure/tune -section live -runs 3
//	bin/measure/tune -section noise -for 20m
//
// Results are added to those in the directory of -out, and replace earlier ones of the same trial. The section
// noise only prints how many trials of a knob without effect the tuner accepts. Run it while other programs keep all
// CPUs busy.
//
// # Methods
//
//   - tuner: package governor/tune.
//   - static: the one setting of a grid that costs least over the whole input, known in hindsight.
//   - pid: the default settings with enough tasks for the peak, and Spark's backpressure.
//   - sizing: the same tasks, with the dynamic batch sizing of Das and others (SoCC 2014).
//   - bayes: Bayesian optimization with the tree-structured Parzen estimator of the library Goptuna.
//   - random: random search with as many trials as the tuner has made.
//
// The two searches are told the level of the input, keep a study for each half octave of it, and start from the
// settings of pid. They end a trial that falls behind, as the tuner does.
package main
