// Flyball-transfer moves the files of a directory through a Kafka topic to another directory or to an S3 bucket, each
// version of a file exactly once:
//
//	flyball-transfer topics                     make the topics, once
//	flyball-transfer up -dir ./instrument       send the files of a directory, now and later
//	flyball-transfer up -marker _SUCCESS        let each _SUCCESS arrive after the files of its directory
//	flyball-transfer down -dir ./archive        receive them on another machine
//	flyball-transfer status                     show senders and receivers, and how many files are under way
//	flyball-transfer status -csv files.csv      list all files with their hashes
//	flyball-transfer status -missing            list the files that receivers lack; up -resend sends them again
//	flyball-transfer forget PLACE               remove an end that is gone from status
//
// The flag -kafka-brokers tells where the brokers are, and -topic the topic. Both programs resume where they stopped.
// Each takes the flags and commands of every Flyball program after its name, such as "flyball-transfer up -http
// localhost:8080" for the console and "flyball-transfer up why".
//
// # Limits
//
// A receiver with a new state directory needs -replace for an archive that it filled before.
//
// Where a volume ignores case, sample.csv next to Sample.csv stops the receiver, as does a name such as a:b on Windows.
//
// A directory that reports no changes, as on a network drive, is listed every ten seconds.
//
// In status -csv, a name that a spreadsheet would take for a formula begins with an extra apostrophe.
//
// With -openmsi, a sender reads each file twice, and uses transactions. If it is cut off, it holds up other senders for
// up to 15 minutes. After a longer outage during a commit, it needs a new -state directory and sends all files again. A
// receiver keeps the first chunks of a file that was renamed on the way, and status lists it as incomplete.
//
// A receiver with -openmsi orders the uploads of a file by the times of their records. If a content is uploaded twice
// with another one between, and the receiver reads their chunks interleaved, status may list the file as incomplete
// until it is uploaded again. The receiver commits its positions to the consumer group flyball-transfer-HASH, which
// status reads.
//
// Each marker is sent with a list of all files below its directory, so -marker does not suit a directory with a marker
// for each file. With -bucket, a marker also waits for objects that an earlier state has stored; send these with
// -again.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	_ "github.com/flyball-stream/flyball/dataflow/aws" // for iam:aws
)

// programs are flows that users start by name, as if each were a program.
var programs = map[string]*dataflow.Flow{"up": Up, "down": Down}

func main() {
	if len(os.Args) > 1 {
		if flow := programs[os.Args[1]]; flow != nil {
			run(flow, os.Args[1], os.Args[2:])
		}
	}
	cluster.MainWith(cluster.Options{Commands: commands()})
}

// interrupts stop the flow. They are signals of the process, or come from the flag -once.
var interrupts = make(chan os.Signal, 1)

// run runs a flow with the rest of the command line and exits.
func run(flow *dataflow.Flow, name string, args []string) {
	signal.Notify(interrupts, os.Interrupt, syscall.SIGTERM)
	if !signal.Ignored(syscall.SIGHUP) { // nohup ignores it
		signal.Notify(interrupts, syscall.SIGHUP)
	}
	env := withDefaults(os.Getenv, name, args)
	if lacksState(env, args) {
		fmt.Fprintf(os.Stderr, "flyball-transfer %s: warning: there is no home directory for the state, so each "+
			"start transfers all files again; set -state DIR\n", name)
	}
	adviseFlags(name)
	code := cluster.Run(context.Background(), cluster.Options{
		Flows:      []*dataflow.Flow{flow},
		Args:       append([]string{os.Args[0] + " " + name}, args...),
		Env:        env,
		Interrupts: interrupts,
	})
	if err := single.failure(); code == cluster.ExitOK && err != nil {
		fmt.Fprintf(os.Stderr, "flyball-transfer %s: %v\n", name, err)
		code = cluster.ExitFailure
	}
	os.Exit(code)
}
