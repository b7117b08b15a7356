package main

import (
	"bytes"
	"cmp"
	"embed"
	"fmt"
	"os"
	"path/filepath"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/examples/results"
)

//go:embed data/quakes.csv.gz data/regions.jsonl data/cities.csv
var samples embed.FS

// withSamples returns the parameters with the defaults of empty flags. A sample is always unpacked to the same path, so
// that a run that was stopped finds it again.
func (p Params) withSamples(g *dataflow.Graph) Params {
	paths := map[string]*string{"quakes.csv.gz": &p.In, "regions.jsonl": &p.Regions, "cities.csv": &p.Cities}
	for name, path := range paths {
		if *path != "" {
			continue
		}
		*path = samplePath(name)
		if err := unpack(name); err != nil {
			g.Fail("", fmt.Errorf("unpack the sample %s: %w; name another input with its flag", name, err))
		}
	}
	p.Out = p.out()
	return p
}

func (p Params) out() string { return cmp.Or(p.Out, results.Dir("quakes")) }

func samplePath(name string) string { return filepath.Join(results.TempDir("quakes"), name) }

// unpack writes a sample completely or not at all, even if several processes write it at the same time.
func unpack(name string) error {
	path := samplePath(name)
	data, err := samples.ReadFile("data/" + name)
	if old, _ := os.ReadFile(path); err != nil || bytes.Equal(old, data) {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(path), ".sample-*")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())

	_, err = f.Write(data)
	if err = cmp.Or(err, f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}
