package main

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/kafka"
	"github.com/flyball-stream/flyball/dataflow/transfer"
)

// An entry is a record of the status topic. The topic keeps the latest entry of each key, so an entry may be written
// twice, and needs no transaction.
type entry struct {
	// Program is "up" or "down", and Place the machine and the directory or bucket.
	Program string    `json:"program"`
	Place   string    `json:"place"`
	At      time.Time `json:"at"`

	scope // of entries without a file

	// Every is the time between an end's reports that it runs. It is 0 in other entries, and in earlier releases.
	Every time.Duration `json:"every,omitempty"`

	// Backlog is set in one entry of each end that can have pending files.
	Backlog *backlog `json:"backlog,omitempty"`

	// The other fields are empty if the entry only says that the program runs.
	Path     string    `json:"path,omitempty"`
	Version  uint64    `json:"version,omitempty"`
	Size     int64     `json:"size,omitempty"`
	Modified time.Time `json:"modified,omitzero"`
	SHA256   string    `json:"sha256,omitempty"`
}

// A scope says which files an end reports.
type scope struct {
	// Partial says that a receiver leaves out some files. Earlier releases do not report the patterns.
	Partial bool     `json:"partial,omitempty"`
	Include []string `json:"include,omitempty"`
	Exclude []string `json:"exclude,omitempty"`
	// Private says that the broker must not know the names of the files, so there are no entries for them.
	Private bool `json:"private,omitempty"`
	// Markers says that a sender may hold markers. Otherwise its backlog is of an earlier run.
	Markers bool `json:"markers,omitempty"`
	// OpenMSI says that a receiver's senders may not report.
	OpenMSI bool `json:"openmsi,omitempty"`
	// Retired says that the end is gone; see the command forget.
	Retired bool `json:"retired,omitempty"`
}

// backlogPath is in the key of a backlog. No file has this path.
const backlogPath = "/backlog"

func (e entry) key() string {
	if e.Backlog != nil {
		e.Path = backlogPath
	}
	return e.Program + "\x00" + e.Place + "\x00" + e.Path
}

// sideOf returns the part of a key before the path, which chooses the partition.
func sideOf(key []byte) []byte { return key[:bytes.LastIndexByte(key, 0)] }

// A side is one end of the transfer.
type side struct{ program, place string }

// here returns the end on this machine with a directory or bucket.
func here(program, place string) side {
	host, err := os.Hostname()
	if err != nil {
		host = "unknown"
	}
	return side{program, host + ":" + place}
}

// A reporter writes entries of one end to the status topic.
type reporter struct {
	side
	scope
	topics Topics
	every  time.Duration // time between reports that the program runs
}

func (r reporter) entryOf(f transfer.File) entry {
	return entry{
		Program: r.program, Place: r.place, At: time.Now().UTC(), Path: f.Path, Version: f.Version, Size: f.Size,
		Modified: f.Modified, SHA256: hex.EncodeToString(f.Hash),
	}
}

func (r reporter) alive(int64) entry {
	return entry{Program: r.program, Place: r.place, At: time.Now().UTC(), Every: r.every, scope: r.scope}
}

// report writes the entries of some streams, and regularly one that says that the program runs.
func (r reporter) report(g *dataflow.Graph, entries ...dataflow.Stream[entry]) {
	alive := gen.Records(g, "alive", -1, r.alive, gen.Rate[entry](1/r.every.Seconds()), gen.Splits[entry](1))
	kafka.WriteJSON(dataflow.Union(alive, "entries", entries...), "status", r.topics.status(), entry.key,
		kafka.PartitionBy(sideOf), kafka.AtLeastOnce())
}

// reportStored writes the entries of files that a commit has stored. They cannot take the way through the flow, which
// does not know what a commit will refuse.
func (r reporter) reportStored(ctx context.Context, files []transfer.File) error {
	if r.Private {
		return nil
	}
	entries := make([]entry, len(files))
	for i, f := range files {
		entries[i] = r.entryOf(f)
	}
	return writeEntries(ctx, r.topics.status(), entries)
}

// writeEntries writes entries to the partitions that [kafka.PartitionBy] chooses, so that those of a key stay in order.
func writeEntries(ctx context.Context, to kafka.Topic, entries []entry) error {
	client, err := to.Cluster.Client(kgo.DefaultProduceTopic(to.Name), kgo.DisableIdempotentWrite(),
		kgo.RecordPartitioner(kgo.StickyKeyPartitioner(func(key []byte, partitions int) int {
			return int(xxhash.Sum64(sideOf(key)) % uint64(partitions))
		})))
	if err != nil {
		return err
	}
	defer client.Close()

	records := make([]*kgo.Record, len(entries))
	for i, e := range entries {
		value, err := json.Marshal(e)
		if err != nil {
			return err
		}
		records[i] = &kgo.Record{Key: []byte(e.key()), Value: value}
	}
	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return fmt.Errorf("write to the topic %s: %w", to.Name, err)
	}
	return nil
}

// readEntries returns the latest entry of each key.
func readEntries(ctx context.Context, from kafka.Topic) (entries []entry, err error) {
	index := map[string]int{}
	err = readAll(ctx, from, func(r *kgo.Record) error {
		var e entry
		if err := json.Unmarshal(r.Value, &e); err != nil {
			return fmt.Errorf("the record is no entry: %w", err)
		}
		if len(e.SHA256) != 64 {
			e.SHA256 = "" // earlier releases reported another hash with -openmsi
		}
		if i, ok := index[string(r.Key)]; ok {
			entries[i] = e
		} else {
			index[string(r.Key)], entries = len(entries), append(entries, e)
		}
		return nil
	})
	return entries, err
}
