package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/durable"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A startup is a source without records. It calls a function at the start of each attempt.
type startup func(operator.Site) error

func (f startup) Start(_ context.Context, site operator.Site) error { return f(site) }
func (startup) Splits(context.Context) ([]operator.Split, error)    { return nil, nil }
func (startup) Grows() bool                                         { return false }
func (startup) Replayable() bool                                    { return true }

func (startup) Open(context.Context, operator.Split, []byte) (dataflow.Reader[entry], error) {
	return nil, errors.New("the source has no splits")
}

// checkMarkers refuses a run without markers on a state that has had some. That run would send the markers that earlier
// ones have held, and later ones, before their data.
func checkMarkers(site operator.Site, patterns []string) error {
	const name = "markers"
	if len(patterns) > 0 {
		return warnIfChanged(site, name, fmt.Sprintf("-marker %q", strings.Join(patterns, ",")),
			"files that are no longer markers may arrive before their data")
	}
	dir, err := site.Dir()
	if err != nil {
		return err
	}
	path := filepath.Join(dir, name)
	flag, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	return operator.Permanent(fmt.Errorf("this sender has run with %s, and without it a marker could arrive before its "+
		"data; give that flag again or, to stop holding markers, remove %q", flag, path))
}

// warnIfChanged logs a warning if some flags had other values in the last run.
func warnIfChanged(site operator.Site, name, values, warning string) error {
	dir, err := site.Dir()
	if err != nil {
		return err
	}
	path := filepath.Join(dir, name)
	before, err := os.ReadFile(path)
	switch {
	case err == nil && string(before) == values:
		return nil
	case err == nil:
		site.Log.Warn(warning, "before", string(before), "now", values)
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	return durable.WriteFile(path, []byte(values), 0o666)
}
