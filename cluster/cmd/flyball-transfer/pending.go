package main

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/transfer"
)

// A backlog is the report of an end about its pending files.
type backlog struct {
	// Count is the number of pending files. Files has the first of them, or none if the end is private.
	Count int                `json:"count"`
	Files []transfer.Pending `json:"files,omitempty"`
}

const (
	// maxBacklogBytes keeps a backlog within the size that brokers allow for a record.
	maxBacklogBytes = 512 << 10
	// reportTime limits the wait of a sender's listings for a report.
	reportTime = 15 * time.Second
)

// reportPending writes the entry with the pending files of an end.
func (r reporter) reportPending(ctx context.Context, files []transfer.Pending) error {
	e := r.alive(0)
	e.Backlog = &backlog{Count: len(files)}
	for size := 0; !r.Private && len(files) > 0; files = files[1:] {
		b, _ := json.Marshal(files[0]) // never fails
		if size += len(b); size > maxBacklogBytes {
			break
		}
		e.Backlog.Files = append(e.Backlog.Files, files[0])
	}
	return writeEntries(ctx, r.topics.status(), []entry{e})
}

// A waiting file is pending at one end.
type waiting struct {
	Program string `json:"program"`
	Place   string `json:"place"`
	transfer.Pending
	Reason string `json:"reason"`
	Remedy string `json:"remedy"`
}

// explain adds the reason and the remedy to a pending file.
func explain(end side, isOpenMSI bool, p transfer.Pending) waiting {
	w := waiting{Program: end.program, Place: end.place, Pending: p}
	giveUp := fmt.Sprintf("; to go without it, stop the receiver and remove %q", p.Location)
	switch {
	case p.IsHeld && end.program == "up":
		w.Reason = "the marker waits for files that are changing or unreadable: " + listAwaited(p)
		w.Remedy = "it follows when they are quiet; make unreadable ones readable, or restart the sender with -exclude"
	case p.IsHeld && p.Awaited == 0:
		w.Reason, w.Remedy = "the marker follows with the next checkpoint", "keep the receiver running"
	case p.IsHeld:
		w.Reason = "the marker waits for files that have not been stored: " + listAwaited(p)
		w.Remedy = "if they do not come, remove any cause in the receiver's log, and restart the sender as " +
			"up -resend with its other flags; if they are gone for good, add -again with the marker's name instead"
	case p.IsRefused:
		w.Reason = "the file was dropped, for a reason that is in the receiver's log"
		w.Remedy = "remove the cause, and upload the file again" + giveUp
	case isOpenMSI:
		w.Reason, w.Remedy = "chunks are missing", "if they do not come, upload the file again"+giveUp
	default:
		w.Reason, w.Remedy = "chunks are missing", "if they do not come, send the file with up -resend or -again"+giveUp
	}
	return w
}

func listAwaited(p transfer.Pending) string {
	var paths []string
	for _, path := range p.FirstAwaited {
		paths = append(paths, strconv.Quote(path))
	}
	if more := p.Awaited - len(paths); more > 0 {
		paths = append(paths, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(paths, ", ")
}

// maxDescribed is the number of pending files that a message names.
const maxDescribed = 10

// describe returns lines about the first of a number of pending files. Markers come first.
func describe(files []waiting, count int) string {
	var text strings.Builder
	fmt.Fprintf(&text, "files that are incomplete or held: %d", count)
	held := slices.DeleteFunc(slices.Clone(files), func(w waiting) bool { return !w.IsHeld })
	others := slices.DeleteFunc(slices.Clone(files), func(w waiting) bool { return w.IsHeld })
	for _, w := range append(held, others...)[:min(len(files), maxDescribed)] {
		fmt.Fprintf(&text, "\n  %q at %s %q: %s\n    %s", w.Path, w.Program, w.Place, w.Reason, w.Remedy)
	}
	if count > len(files) {
		text.WriteString("\n  some are not named, because they are encrypted or too many; " +
			"-once at that sender or receiver names them")
	}
	return text.String()
}
