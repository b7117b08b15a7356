package measure

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"

	"github.com/flyball-stream/flyball/test/measure/demo"
)

// Trial is one run. Another process gets the trial as JSON and prints the result as JSON.
type Trial[R any] interface {
	// Try runs the trial in this process.
	Try(context.Context) (R, error)
	// String describes the trial in errors.
	String() string
}

// Program is a command that runs trials and reports their results.
type Program[T Trial[R], R any] struct {
	// Name is the name of the file with tables, Name.md, and of the directory for results, out/Name.
	Name string
	// Text returns the report on some results in Markdown.
	Text func([]R) string
	// Digest returns the short tables of results/README.md, for the file digest.md. It may be nil.
	Digest func([]R) string
	// Draw writes pictures to a directory. It may be nil.
	Draw func(dir string, results []R) error
	// Demo runs the demonstration of the flag -demo. It may be nil.
	Demo func(context.Context, *demo.Show) error

	out, order string
	redraw     bool
}

// Main parses the flags and runs the command, the single trial of the flag -trial, or the
// demonstration. An interrupt cancels the context. If there is an error, Main prints it and exits with status 1.
// Define further flags before the call.
func (p *Program[T, R]) Main(command func(context.Context) error) {
	flag.StringVar(&p.out, "out", filepath.Join("out", p.Name), "directory for the results")
	flag.StringVar(&p.order, "trial", "", "run one trial, given as JSON, and print its result")
	flag.BoolVar(&p.redraw, "report", false, "run nothing: report what -out holds already")
	isDemo := false
	if p.Demo != nil {
		flag.BoolVar(&isDemo, "demo", false, "show the mechanism at work for about a minute, instead of measuring")
	}
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if p.order != "" {
		command = func(ctx context.Context) error { return runOrder[T](ctx, p.order, os.Stdout) }
	} else if isDemo {
		command = func(ctx context.Context) error { return demo.Run(ctx, p.out, p.Demo) }
	}
	if err := command(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "measure:", err)
		os.Exit(1)
	}
}

// runOrder runs the trial of the flag -trial and prints its result.
func runOrder[T Trial[R], R any](ctx context.Context, order string, to io.Writer) error {
	var t T
	if err := json.Unmarshal([]byte(order), &t); err != nil {
		return fmt.Errorf("read -trial: %w", err)
	}
	r, err := t.Try(ctx)
	if err != nil {
		return err
	}
	return json.NewEncoder(to).Encode(r)
}

// Measure runs a survey and reports all results in the directory of the flag -out. The survey must call keep with
// each result. New results replace the earlier ones, or are added to them if add is set. With the flag -report the
// survey does not run.
func (p *Program[T, R]) Measure(add bool, survey func(keep func(R) error) error) error {
	if err := os.MkdirAll(p.out, 0o777); err != nil {
		return fmt.Errorf("make the directory of -out: %w", err)
	}
	path := filepath.Join(p.out, "results.jsonl")
	if !p.redraw {
		if err := record(path, add, survey); err != nil {
			return err
		}
	}
	results, err := load[R](path)
	if err != nil {
		return err
	}
	text := p.Text(results)
	if err := os.WriteFile(filepath.Join(p.out, p.Name+".md"), []byte(text), 0o666); err != nil {
		return fmt.Errorf("write the report: %w", err)
	}
	if _, err := os.Stdout.WriteString(text); err != nil {
		return err
	}
	if p.Digest != nil {
		if err := os.WriteFile(filepath.Join(p.out, "digest.md"), []byte(p.Digest(results)), 0o666); err != nil {
			return fmt.Errorf("write the digest: %w", err)
		}
	}
	if p.Draw == nil {
		return nil
	}
	return p.Draw(p.out, results)
}

// record runs a survey and writes its results.
func record[R any](path string, add bool, survey func(keep func(R) error) error) error {
	how := os.O_TRUNC
	if add {
		how = os.O_APPEND
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|how, 0o666)
	if err != nil {
		return fmt.Errorf("make the file of results: %w", err)
	}
	defer f.Close()
	enc := json.NewEncoder(f)
	if err := survey(func(r R) error { return enc.Encode(r) }); err != nil {
		return err
	}
	return f.Close()
}

func load[R any](path string) (results []R, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("read the results: %w", err)
	}
	defer f.Close()
	for dec := json.NewDecoder(bufio.NewReader(f)); ; {
		var r R
		switch err := dec.Decode(&r); {
		case errors.Is(err, io.EOF):
			return results, nil
		case err != nil:
			return nil, fmt.Errorf("read the results: %s: %w", path, err)
		}
		results = append(results, r)
	}
}

// Choose returns the values that a flag lists, separated by commas. An empty list selects all values.
func Choose[T any](name, list string, all []T, find func(string) (T, error)) (chosen []T, err error) {
	if list == "" {
		return all, nil
	}
	for word := range strings.SplitSeq(list, ",") {
		one, err := find(word)
		if err != nil {
			return nil, fmt.Errorf("-%s: %w", name, err)
		}
		chosen = append(chosen, one)
	}
	return chosen, nil
}
