package cluster_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file"
)

// Params are the flags -in, -out and -keep of the flow below.
type Params struct {
	In   string `help:"file to read"`
	Out  string `help:"path and start of the names of the files to write"`
	Keep string `help:"keep only lines that contain this" default:"o"`
}

var loud = dataflow.Define("loud", dataflow.ExactlyOnce, func(g *dataflow.Graph, p Params) {
	lines := file.ReadLines(g, "lines", p.In)
	kept := dataflow.Filter(lines, "keep", func(s string) bool { return strings.Contains(s, p.Keep) })
	file.WriteLines(dataflow.Map(kept, "shout", strings.ToUpper), "out", p.Out)
})

// result prints the output of the flow.
func result(p Params, w io.Writer) error {
	parts, err := filepath.Glob(p.Out + "-*")
	if err != nil {
		return err
	}
	for _, name := range parts {
		f, err := os.Open(name)
		if err != nil {
			return err
		}
		defer f.Close()
		for in := bufio.NewScanner(f); in.Scan(); {
			fmt.Fprintln(w, in.Text())
		}
	}
	return nil
}

// A program with one flow has flags for the flow and for Flyball: loud -in a.txt -out b -state ./state.
func ExampleMain() {
	cluster.Main(loud)
}

// A program can show a result when the flow has read all its input.
func ExampleMainWith() {
	cluster.MainWith(cluster.Options{Flows: []*dataflow.Flow{loud}, After: cluster.After(result)})
}

// The function is called for flows with parameters of its type, and not for others.
func ExampleAfter() {
	show := cluster.After(func(p Params, w io.Writer) error {
		_, err := fmt.Fprintln(w, "lines with", p.Keep)
		return err
	})
	fmt.Println(show(&Params{Keep: "o"}, os.Stdout), show(&struct{ Other int }{}, os.Stdout))
	// Output:
	// lines with o
	// <nil> <nil>
}

// Run returns the exit code, while Main and MainWith exit.
func ExampleRun() {
	dir, err := os.MkdirTemp("", "loud-")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer os.RemoveAll(dir)
	in := filepath.Join(dir, "in.txt")
	if err := os.WriteFile(in, []byte("one\ntwo\nthree\nfour\n"), 0o644); err != nil {
		fmt.Println(err)
		return
	}
	code := cluster.Run(context.Background(), cluster.Options{
		Flows:  []*dataflow.Flow{loud},
		After:  cluster.After(result),
		Args:   []string{"loud", "-in", in, "-out", filepath.Join(dir, "out"), "-keep", "o"},
		Stderr: io.Discard,
	})
	fmt.Println("exit code", code)
	// Output:
	// ONE
	// TWO
	// FOUR
	// exit code 0
}

// A service starts a flow with values, and waits for its error.
func ExampleStart() {
	dir, err := os.MkdirTemp("", "loud-")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer os.RemoveAll(dir)
	p := Params{In: filepath.Join(dir, "in.txt"), Out: filepath.Join(dir, "out"), Keep: "e"}
	if err := os.WriteFile(p.In, []byte("one\ntwo\nthree\n"), 0o644); err != nil {
		fmt.Println(err)
		return
	}

	job, err := cluster.Start(context.Background(), loud, p, cluster.Config{State: filepath.Join(dir, "state")})
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println(job.Wait(), result(p, os.Stdout))
	// Output:
	// ONE
	// THREE
	// <nil> <nil>
}

// Keep has the tag default:"o".
func ExampleSetDefaults() {
	p := Params{In: "in.txt"}
	err := cluster.SetDefaults(&p)
	fmt.Printf("%+v %v\n", p, err)
	// Output: {In:in.txt Out: Keep:o} <nil>
}
