package main

import (
	"context"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/kafka"
	"github.com/flyball-stream/flyball/dataflow/kafka/chunks"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/transfer"
)

// Sending has the flags of "flyball-transfer up".
type Sending struct {
	Topics
	Dir     string        `default:"." help:"directory whose files are sent, with its subdirectories"`
	Prefix  string        `help:"directory at the receivers, if several senders use the topic, such as scope1"`
	Include []string      `help:"patterns of files to send, such as *.tif,raw/**; default all"`
	Exclude []string      `help:"patterns of files to leave out"`
	Marker  []string      `help:"patterns of marker files, which arrive after all others in their directory"`
	Hidden  bool          `help:"also send hidden and unfinished files, such as .zarray and a.tmp"`
	Settle  time.Duration `default:"3s" want:"0 or more" help:"send a file when it has not changed for this time"`
	NewOnly bool          `help:"leave out files that are there at the first start"`
	Once    bool          `help:"end when all files have been sent; the next run sends new ones"`
	Resend  bool          `help:"at the start, send the files again that a receiver lacks; see status -missing"`
	Again   []string      `help:"patterns of files to send again at the start, although they have not changed"`
	Encrypt []string      `help:"age recipients that may read the files; the broker then cannot"`
	OpenMSI bool          `flag:"openmsi" help:"send files for receivers of OpenMSIStream"`
	Alive   time.Duration `default:"1m" want:"more than 0" help:"time between reports that the program runs"`
}

// Up sends files. It writes without transactions: receivers drop repeated chunks, so each file still arrives once.
// An open transaction of a sender that is down would hold up all other senders, and its timeout would lose chunks.
var Up = dataflow.Define("up", dataflow.AtLeastOnce, func(g *dataflow.Graph, p Sending) {
	if p.OpenMSI && len(p.Marker) > 0 {
		g.Fail("files", errors.New("-marker does not work with -openmsi, whose format cannot hold a file back; use "+
			"flyball-transfer at both ends, without -openmsi"))
		return
	}
	files := transfer.ReadDirectory(g, "files", p.Dir, p.reading()...)
	if p.Prefix != "" {
		if !filepath.IsLocal(filepath.FromSlash(p.Prefix)) {
			g.Fail("prefixed", fmt.Errorf("-prefix %s: want a relative directory, such as scope1", p.Prefix))
		}
		files = dataflow.Map(files, "prefixed", func(k transfer.Chunk) transfer.Chunk {
			k.Path = path.Join(p.Prefix, k.Path)
			return k
		})
	}

	var options []kafka.WriteOption
	if len(p.Encrypt) > 0 {
		options = append(options, chunks.Encrypt(p.Encrypt...))
	}
	if p.OpenMSI { // its receivers would never stop waiting for a version that no checkpoint knows
		chunks.WriteOpenMSI(files, "topic", p.files(), options...)
	} else {
		chunks.Write(files, "topic", p.files(), append(options, kafka.AtLeastOnce())...)
	}

	r := p.reporter()
	if p.Resend && r.Private {
		g.Fail("files", errors.New("-resend needs the list of files, which -encrypt leaves empty; use -again"))
	}
	sent := dataflow.FilterMap(files, "sent", transfer.Chunk.Last)
	entries := dataflow.FilterMap(sent, "entry", func(f transfer.File) (entry, bool) {
		return r.entryOf(f), !r.Private
	})
	r.report(g, entries, dataflow.Read(g, "start", startup(p.start)))
})

func (p Sending) side() side { return here("up", absolute(p.Dir)) }

func (p Sending) reporter() reporter {
	s := scope{Private: len(p.Encrypt) > 0, Markers: len(p.Marker) > 0}
	return reporter{side: p.side(), scope: s, topics: p.Topics, every: p.Alive}
}

// reportHeld reports the markers that the sender holds.
func (p Sending) reportHeld(ctx context.Context, held []transfer.Pending) error {
	for i, m := range held {
		held[i].Path = path.Join(p.Prefix, m.Path)
		for j, file := range m.FirstAwaited {
			m.FirstAwaited[j] = path.Join(p.Prefix, file)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, reportTime)
	defer cancel()
	defer single.setPending(p.side(), false, held)
	return p.reporter().reportPending(ctx, held)
}

// start is called at the start of each attempt.
func (p Sending) start(site operator.Site) error {
	if err := checkMarkers(site, p.Marker); err != nil {
		return err
	}
	single.begin(p.Once)
	values := fmt.Sprintf("-topic %s -prefix %q -encrypt %q -openmsi=%t", p.Topic, p.Prefix, p.Encrypt, p.OpenMSI)
	return warnIfChanged(site, "destination", values, "the changed flags apply only to new and changed files; "+
		"to send all files with them, start once with -again '*'")
}

// missing returns the files of this sender that a receiver lacks, each with the version that it must replace.
func (p Sending) missing(ctx context.Context) (files []transfer.File, err error) {
	entries, err := readEntries(ctx, p.status())
	if err != nil {
		return nil, err
	}
	place, prefix := p.side().place, strings.TrimSuffix(path.Join(p.Prefix, "x"), "x")
	for _, m := range newSurvey(entries).Missing {
		if file, ok := strings.CutPrefix(m.Path, prefix); ok && m.Sender == place {
			files = append(files, transfer.File{Path: file, Version: max(m.Version, m.stored)})
		}
	}
	return files, nil
}

// reading returns the options for reading the directory.
func (p Sending) reading() []dataflow.ReadOption[transfer.Chunk] {
	options := []dataflow.ReadOption[transfer.Chunk]{
		transfer.Settle(p.Settle), transfer.Include(p.Include...), transfer.Exclude(p.Exclude...),
		transfer.Exclude(".flyball", ".flyball-*"), // of a receiver that fills the directory
		transfer.Resend(p.Again...), transfer.Withdraw(),
	}
	if len(p.Marker) > 0 {
		options = append(options, transfer.Markers(p.Marker...), transfer.WhenHeld(p.reportHeld))
	}
	if p.Hidden {
		options = append(options, transfer.Hidden())
	}
	if p.Resend {
		options = append(options, transfer.ResendFiles(p.missing))
	}
	if p.NewOnly {
		options = append(options, transfer.NewOnly())
	}
	if p.Once {
		options = append(options, transfer.WhenUnsent(single.leaveOut), transfer.WhenSent(single.finish))
	}
	if p.OpenMSI {
		options = append(options, transfer.HashFirst())
	}
	return options
}
