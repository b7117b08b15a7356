package main

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// A stream has the text of some files at first, and the events that are appended to them.
type stream struct {
	first  [][]byte // by table
	loaded int      // rows in first
	events []event
}

// An event is a line for the file of a table.
type event struct {
	table int
	line  []byte
}

// readStream reads the stream of a workload. The events of Nexmark are in the order of their times.
func readStream(w workload, in input) (s stream, err error) {
	for i, t := range w.tables {
		text, err := os.ReadFile(t.Path(in.dir, w.format))
		if err != nil {
			return s, err
		}
		if w.hasChanges() {
			s.first, s.loaded = append(s.first, text), s.loaded+bytes.Count(text, []byte("\n"))
			continue
		}
		lines := slices.Collect(bytes.Lines(text))
		s.first = append(s.first, lines[0]) // the header
		for _, line := range lines[1:] {
			s.events = append(s.events, event{i, line})
		}
	}
	if !w.hasChanges() {
		at := func(e event) []byte { return bytes.SplitN(e.line, []byte(","), 7)[5] } // in auctions and in bids
		slices.SortStableFunc(s.events, func(a, b event) int { return bytes.Compare(at(a), at(b)) })
		return s, nil
	}
	text, err := os.ReadFile(filepath.Join(in.dir, changesFile))
	for line := range bytes.Lines(text) {
		e := event{1, line} // an order
		if bytes.Contains(line, []byte(`"region"`)) {
			e.table = 0
		}
		s.events = append(s.events, e)
	}
	return s, err
}

// play appends the events to the files of their tables, with one write to each in a step.
func (s stream) play(files []*os.File, at pace) error {
	due := time.Now()
	for step := range slices.Chunk(s.events, at.step) {
		texts := make([][]byte, len(files))
		for _, e := range step {
			texts[e.table] = append(texts[e.table], e.line...)
		}
		for i, f := range files {
			if _, err := f.Write(texts[i]); err != nil {
				return err
			}
		}
		due = due.Add(at.pause)
		time.Sleep(time.Until(due))
	}
	return nil
}
