// Package cluster turns flows into a program with a command line, logs, metrics and a console. The program runs its
// flow in one process or, with other instances of itself, on a cluster.
//
//   - [Main] is the whole main function of most programs.
//   - [Options] configure a program. [Run] executes a command line and returns the exit code, for tests and for
//     programs that do more in their main function.
//   - A [Command] is an additional command of a program.
//   - [Start] runs a flow inside a service that has its own main function, logger, mux and registry.
//
// A program:
//
//	type Params struct {
//		In    string        `help:"file to read" default:"flights.csv.gz"`
//		Delay time.Duration `help:"count flights that are later than this" default:"15m"`
//	}
//
//	var Late = dataflow.Define("late", dataflow.ExactlyOnce,
//		func(g *dataflow.Graph, p Params) { … })
//
//	func main() { cluster.Main(Late) }
//
// # Command line
//
// Without a command, the program runs its flow:
//
//	late -in 2008.csv.gz -state ./state -parallelism 2   run, or resume from the last commit
//	late plan -format dot                                show how the flow would run
//	late forget -state ./state                           release replication slots and the like, and delete the state
//	late checkpoints list -state ./state                 list checkpoints and savepoints
//	late -http localhost:8080                            serve the console, metrics and profiles
//	late -latency 100ms -recovery 10s -memory 1GiB       set goals for the governor
//	late -governor none                                  use fixed windows in place of the governor
//	late stop -drain -http localhost:8080                end the input, fire open windows and finish
//	late why -http localhost:8080                        show what limits a running program
//	late savepoint -label june -http localhost:8080      take a checkpoint that is kept
//	late -picture run.svg                                draw rates, latency, credits and checkpoints
//	late -verbose                                        print the plan and the parts of the memory bound
//	late simulate plan.json                              plan the capacity for a flow
//	late completion bash                                 complete commands and flags in a shell
//
// The same program also forms a cluster. Each machine runs a node, and every node accepts jobs:
//
//	late node -name a -listen a:7400 -peers b:7400 -data ./data    run a node of a cluster
//	late submit -to a:7400 late -in 2008.csv.gz                    run the flow on all nodes and show its progress
//	late submit -detach late                                       return when sources and sinks are open
//	late submit -wait late                                         fail unless the job reads all its input
//	late jobs, nodes, job JOB, logs JOB                            show the state of jobs and nodes
//	late why JOB, savepoint JOB, stop JOB, cancel JOB              control a job, as for a single process
//	late checkpoints list JOB                                      list checkpoints and savepoints of a job
//	late nodes remove NODE                                         forget a node that will not return
//	late dev                                                       run a cluster on one machine, to try it
//
// The help text of each command has examples: late logs -help. The flag -to takes addresses (host:port), host names,
// whose port is then 7400, and the URLs that nodes print. The flags -to, -o, -ca, -cert, -key and -token may also stand
// before a command. Flags of submit may stand before or after the name of the flow.
//
// With -o json, commands print JSON for scripts. Later releases may add fields, but do not rename or remove any.
//
// # Parameters
//
// Each exported field of a flow's parameter struct is a flag with the field's name in kebab case. Flags of nested
// structs start with the name of the outer field. Tags change this:
//
//   - flag:"name" sets another name, and flag:"-" excludes a field.
//   - help:"text" describes the flag. With help:"-" the flag works, but help texts do not show it.
//   - default:"value" sets the default.
//   - want:"text or json", want:"more than 0" and want:"0 or more" refuse other values.
//   - alias:"old,older" are earlier names, which still work on the command line, in the environment, and in jobs that a
//     cluster has stored. For a nested struct, they are earlier prefixes.
//
// A parameter cannot have the name of a flag that the command run had in the first release of Flyball. It can have the
// name of a later flag, such as -verbose. That flag is then available as -flyball.verbose, which always works.
//
// # Environment
//
// Environment variables set flags that are not on the command line:
//
//	FLYBALL_LOG_LEVEL     the flag -log-level
//	FLYBALL__VERBOSE      the flag -verbose, even if the program has a parameter -verbose
//	FLYBALL_IN            the flow's parameter -in, unless a command for clusters has a flag -in
//	FLYBALL_PARAM__TOKEN  the flow's parameter -token, always
//	GOGC, GOMEMLIMIT      as in every Go program; by default they follow the available memory
//
// A job does not read the variables of the node on whose machine it is submitted: FLYBALL_MEMORY is the memory of a
// node or of a program outside a cluster, and not the memory goal of a job.
//
// # Exit codes
//
//	0    the flow ended, or stopped with a final checkpoint; the command succeeded
//	1    the flow or the command failed; with submit -wait, the job did not read all its input
//	2    the command line is wrong
//	130  a second interrupt or -stop-timeout ended the process, or an interrupt ended submit -wait or -detach
//
// The constants are [ExitOK], [ExitFailure], [ExitUsage] and [ExitAborted].
//
// # HTTP
//
// With -http the process serves:
//
//	GET  /                      the console
//	GET  /metrics               metrics for Prometheus, with those of its default registry
//	GET  /why                   what limits the flow
//	GET  /healthz               200 while the flow runs
//	GET  /debug/pprof/          Go's profiles
//	POST /savepoint?label=NAME  takes a savepoint
//	POST /stop?drain=BOOL       stops or drains the flow, and answers when it is over
//
// With -token, all routes but /healthz need that token. Without it, bind the address to localhost.
//
// A node serves the same pages for each job below /jobs/NAME/, /readyz for load balancers, and the API of package
// node/v1 as gRPC and JSON. It authenticates clients by certificates or a token.
//
// # Guarantees
//
// SIGINT, SIGTERM and SIGHUP stop a flow with a final checkpoint, and the next run with the same state directory
// resumes from it. A SIGHUP that was ignored when the process started, as under nohup, stays ignored.
//
// A second signal, half a second later or more, ends the process at once. So does -stop-timeout if the final checkpoint
// takes longer. Both are like a crash: the next run repeats the work since the last commit.
//
// A drain ends the input in place of stopping the flow: open windows and timers fire, results are committed, and the
// flow is finished.
//
// Standard output has only the output that a command is for. Messages, progress and logs go to standard error; with the
// flag -log-format json, each line there is a JSON record, including errors and, under [Main], the program's own
// entries of packages slog and log. Every error is printed once. If standard error is not read, messages are dropped
// and counted, and the flow continues.
//
// # See also
//
// Package dataflow has the verbs from which flows are built. The page docs/operating/choosing.md compares the ways to
// deploy them.
package cluster
