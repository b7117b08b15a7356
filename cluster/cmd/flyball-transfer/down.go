package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/kafka"
	"github.com/flyball-stream/flyball/dataflow/kafka/chunks"
	"github.com/flyball-stream/flyball/dataflow/objects"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/secret"
	"github.com/flyball-stream/flyball/dataflow/transfer"
)

// Receiving has the flags of "flyball-transfer down".
type Receiving struct {
	Topics
	Dir     string        `default:"." help:"directory where the files appear; with -bucket, for files under way"`
	Include []string      `help:"patterns of files to receive, such as *.tif,raw/**; default all"`
	Exclude []string      `help:"patterns of files to leave out"`
	Replace bool          `help:"replace files that the program has not written"`
	Drop    bool          `help:"leave out files that cannot be stored, instead of stopping at the first"`
	Once    bool          `help:"end when the files that are in the topic have been stored"`
	Decrypt secret.Ref    `help:"age identity that decrypts the files, as env:NAME or @FILE"`
	OpenMSI bool          `flag:"openmsi" help:"the files come from OpenMSIStream"`
	Alive   time.Duration `default:"1m" want:"more than 0" help:"time between reports that the program runs"`

	SkipExpired bool `help:"go on without files that the topic or the store has removed while the program was down"`

	Bucket string `help:"S3 bucket that stores the files, instead of the directory"`
	Prefix string `help:"begins the keys of the objects in the bucket"`
	Store  objects.Store
}

// Down receives files. They are stored exactly once; only reports may be repeated.
var Down = dataflow.Define("down", dataflow.AtLeastOnce, func(g *dataflow.Graph, p Receiving) {
	policy := dataflow.OnRefused(dataflow.Fail)
	if p.Drop {
		policy = dataflow.OnRefused(dataflow.Drop)
	}

	r := p.reporter()
	pending := transfer.WhenPending(func(ctx context.Context, files []transfer.Pending) error {
		defer single.setPending(r.side, p.OpenMSI, files)
		return r.reportPending(ctx, files)
	})
	received := transfer.Select(p.read(g), "selected", p.Include, p.Exclude)
	if p.Bucket == "" {
		options := []transfer.WriteOption{policy, pending, transfer.WhenStored(r.reportStored)}
		if p.Replace {
			options = append(options, transfer.Replace())
		}
		transfer.WriteDirectory(received, "files", p.Dir, options...)
	} else {
		await, confirm := transfer.AwaitReceipts()
		stored := objects.WhenStored(func(ctx context.Context, files []transfer.File) error {
			return errors.Join(confirm(ctx, files), r.reportStored(ctx, files))
		})
		options := []objects.WriteOption{policy, stored, objects.Prefix(p.Prefix)}
		if !p.Replace {
			options = append(options, objects.KeepOthers())
		}
		if p.SkipExpired {
			options = append(options, objects.SkipLost())
		}
		files := transfer.Files(received, "files", p.Dir, policy, pending, await)
		objects.WriteFiles(files, "objects", p.Store.Bucket(p.Bucket), options...)
	}
	r.report(g, dataflow.Read(g, "start", startup(p.start)))
})

func (p Receiving) reporter() reporter {
	r := reporter{side: here("down", absolute(p.Dir)), topics: p.Topics, every: p.Alive}
	if p.Bucket != "" {
		r.side = here("down", "s3://"+p.Bucket+"/"+p.Prefix)
	}
	r.Partial, r.Private = len(p.Include)+len(p.Exclude) > 0, p.Decrypt != ""
	r.OpenMSI = p.OpenMSI
	if !r.Private {
		r.Include, r.Exclude = p.Include, p.Exclude
	}
	return r
}

// start is called at the start of each attempt.
func (p Receiving) start(site operator.Site) error {
	single.begin(p.Once)

	// The sink notices a missing volume by a note in the state directory, which earlier releases have not made.
	hidden := filepath.Join(p.Dir, ".flyball")
	if _, err := os.Stat(hidden); err != nil && site.Restored > 0 && p.Bucket == "" {
		return operator.Unavailable(fmt.Errorf("%q is not the directory that the receiver has written to: %w; mount "+
			"its volume. If the directory has been emptied or replaced for good, make the directory %q", p.Dir, err,
			filepath.Join(hidden, site.State+"-files")))
	}

	values := fmt.Sprintf("-include %q -exclude %q -bucket %q -prefix %q", p.Include, p.Exclude, p.Bucket, p.Prefix)
	return warnIfChanged(site, "selection", values, "the changed flags apply only to files that come from now on; "+
		"status -missing lists earlier ones, and up -resend sends them again")
}

func (p Receiving) read(g *dataflow.Graph) dataflow.Stream[transfer.Chunk] {
	var options []dataflow.ReadOption[transfer.Chunk]
	if p.Drop {
		options = append(options, dataflow.OnError[transfer.Chunk](dataflow.Drop))
	}
	if p.SkipExpired {
		options = append(options, kafka.SkipExpired[transfer.Chunk]())
	}
	if p.Once {
		options = append(options, kafka.WhenCaughtUp[transfer.Chunk](single.finish))
	}
	if p.Decrypt != "" {
		options = append(options, chunks.Decrypt(p.Decrypt))
	}
	if p.OpenMSI {
		options = append(options, kafka.Group[transfer.Chunk](groupOf(p.Topic, p.reporter().place)), commitLate)
		return chunks.ReadOpenMSI(g, "topic", p.files(), options...)
	}
	return chunks.Read(g, "topic", p.files(), options...)
}
