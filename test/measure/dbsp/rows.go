package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/test/measure/script"
)

// checkRows returns an error unless both engines have the same final rows for the short input, with both sizes of step.
func (s *survey) checkRows(ctx context.Context, w workload) error {
	out := filepath.Join(s.Dir, "rows")
	defer os.RemoveAll(out)
	toFile := func(query string) string { return script.File(filepath.Join(out, query+".jsonl")) }
	if _, err := s.runFlyball(ctx, w, s.short, toFile); err != nil {
		return err
	}
	ours := script.Bag{}
	if err := script.ReadRows(out, func(values []string, weight int) { ours[asRival(values)] += weight }); err != nil {
		return err
	}
	for _, at := range []pace{largeStepsOf(w, s.short), {step: smallSteps.step}} {
		var text strings.Builder
		if _, err := s.runRival(ctx, w, s.short, at, "rows", &text); err != nil {
			return err
		}
		theirs, err := parseRows(text.String())
		if err == nil {
			err = ours.Check(theirs)
		}
		if err != nil {
			return fmt.Errorf("against DBSP with steps of %d: %w", at.step, err)
		}
		fmt.Fprintf(os.Stderr, "%v: %d equal rows with steps of %d\n", w, len(theirs), at.step)
	}
	return nil
}

var amount = regexp.MustCompile(`^\d+\.\d\d$`)

// asRival returns a row as the rival prints it: with times in milliseconds, dates in days and amounts in cents.
func asRival(values []string) string {
	for i, v := range values {
		if at, err := time.Parse(time.RFC3339, v); err == nil {
			values[i] = fmt.Sprint(at.UnixMilli())
		} else if day, err := time.Parse(time.DateOnly, v); err == nil {
			values[i] = fmt.Sprint(day.Unix() / (24 * 60 * 60))
		} else if amount.MatchString(v) {
			cents, _ := strconv.Atoi(strings.Replace(v, ".", "", 1))
			values[i] = fmt.Sprint(cents)
		} else if v == "null" {
			values[i] = ""
		}
	}
	return strings.Join(values, "|")
}

// parseRows parses the lines of the rival, whose last column is the weight.
func parseRows(text string) (script.Bag, error) {
	rows := script.Bag{}
	for line := range strings.Lines(text) {
		row, last, _ := strings.CutLast(strings.TrimSuffix(line, "\n"), "|")
		weight, err := strconv.Atoi(last)
		if err != nil {
			return nil, fmt.Errorf("the row %q has no weight", line)
		}
		rows[row] += weight
	}
	return rows, nil
}
