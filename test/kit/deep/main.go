// Deep lists and runs the parts of the deep tier. `make deep` and `make release` call it from the root of the
// repository, with a flag -part for each part of test/deep.mk.
//
//	deep -part 'NAME|SUMMARY|PATH...'... [-base COMMIT] COMMAND
//
// The commands are:
//
//	list          print the parts, and mark those that the changes since -base call for
//	run NAME...   run "make deep/NAME" for each name
//	run changed   run the parts that list marks
//	run all       run all parts
//	verify        fail unless all parts have passed on the files of HEAD
//
// A part that passes in a working tree without changes is recorded in the user's cache directory, under the hash of
// the commit's tree. Any edit thus voids all records. "changed" and "all" skip recorded parts, so an interrupted run
// resumes. The gate never reads the records.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
)

func main() {
	if err := execute(os.Args[1:], os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "make deep:", err)
		os.Exit(1)
	}
}

// execute carries out a command line.
func execute(args []string, out io.Writer) error {
	t := tier{out: out}
	flags := flag.NewFlagSet("deep", flag.ContinueOnError)
	flags.StringVar(&t.base, "base", "origin/main", "the `commit` with which the working tree is compared")
	flags.Func("part", "a part, as `NAME|SUMMARY|PATH...`", t.addPart)
	if err := flags.Parse(args); err != nil {
		return err
	}

	switch command := flags.Arg(0); {
	case command == "list":
		t.list()
		return nil
	case command == "run" && flags.NArg() > 1:
		return t.run(flags.Args()[1:])
	case command == "verify":
		return t.verify()
	}
	return errors.New("usage: deep -part PART... [-base COMMIT] list | run NAME... | verify")
}
