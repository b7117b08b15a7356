package command

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v3"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/cluster/tiers"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

type tiersFlags struct {
	Dir     []string   `help:"directories to measure; default the current one, unless -url or -to is set"`
	URL     string     `flag:"url" help:"checkpoint store to measure; its checkpoints pass through the first -dir"`
	To      []string   `help:"addresses of nodes; each measures its disk, a replica on it, and the shared directory"`
	Size    surveySize `default:"1GB" help:"size of the largest checkpoint"`
	Picture string     `help:"draw the result into this SVG file"`
}

// A surveySize is the size of the largest checkpoint that the command tiers takes.
type surveySize int64

// UnmarshalText implements [encoding.TextUnmarshaler].
func (s *surveySize) UnmarshalText(text []byte) error {
	n, err := humanize.ParseBytes(string(text))
	if err != nil || n > math.MaxInt64 || n < tiers.MinBytes {
		return fmt.Errorf("want a size with a unit, such as 100MB, and at least %s", surveySize(tiers.MinBytes))
	}
	*s = surveySize(n)
	return nil
}

// String returns the size with a unit.
func (s surveySize) String() string { return humanize.Bytes(uint64(s)) }

// tiersCommand returns the command that measures places for state. If the program has a command of its name, that one
// keeps it, as a parameter keeps the name of a later flag.
func (a *app) tiersCommand() *cli.Command {
	name, f := "tiers", &tiersFlags{}
	isTaken := func(c Command) bool { return slices.Index(strings.Fields(c.Name), name) == 0 }
	if slices.ContainsFunc(a.Commands, isTaken) {
		name = reserved + name
	}
	return &cli.Command{
		Name: name, Usage: "measure checkpoints, restores and misses in directories, at a URL and on nodes",
		Description: "It works on scratch files of its own and removes them. " +
			"Flows that use the same disks are slower meanwhile.",
		Flags: flags(append(paramsIn(f), selectParams(a.clusterFlags, "o", "ca", "cert", "key", "token")...), ""),
		Action: func(ctx context.Context, _ *cli.Command) error {
			return a.withCall(a.measureTiers(ctx, f))
		},
	}
}

// measureTiers measures, and reports what it has, even after an error or an interrupt.
func (a *app) measureTiers(parent context.Context, f *tiersFlags) error {
	ctx, done := a.interruptible(parent)
	defer done()
	if a.signals { // another signal ends the process, in case the removal of scratch files hangs
		defer context.AfterFunc(ctx, func() { env.Wait(parent, sameRequest); done() })()
	}

	if err := checkPicturePath(f.Picture); err != nil {
		return err
	}
	places, err := a.tierPlaces(ctx, f)
	if err != nil {
		return err
	}
	r := tiers.Measure(ctx, tiers.Survey{Places: places, Bytes: int64(f.Size), Begin: a.beginStep})
	err = r.Err()
	if ctx.Err() != nil {
		err = errors.Join(errAborted, err)
	}

	if a.hasProgressLine() { // the console removes the line in the background, perhaps after the report has begun
		_, _ = io.WriteString(a.out.w, clearLine)
	}
	if a.cluster.Output == "json" {
		err = errors.Join(err, a.encode(r))
	} else {
		err = errors.Join(err, r.Write(a.Stdout))
	}
	if f.Picture != "" {
		var b bytes.Buffer
		err = errors.Join(err, r.Draw(&b), replacePicture(f.Picture, b.Bytes()))
	}
	return err
}

func (a *app) hasProgressLine() bool { return a.out.width() > 0 && !a.out.json }

// beginStep shows a step of long work: on a terminal in the progress line, and otherwise as a message.
func (a *app) beginStep(step string) (end func()) {
	if a.hasProgressLine() {
		step = fmt.Sprintf("%.*s", max(0, a.out.width()-10), tiers.Cell(step)) // its time follows
		a.out.show(step)
		return a.showProgress(step, nil)
	}
	a.printMessage(slog.LevelInfo, step)
	return func() {}
}

// tierPlaces returns the places that the flags name. It reports mistakes before anything is measured.
func (a *app) tierPlaces(ctx context.Context, f *tiersFlags) (all []tiers.Place, err error) {
	// FLYBALL_TO does not count: nobody expects a load on a cluster from it.
	if len(f.To) == 0 && selectParams(a.clusterFlags, "to")[0].set {
		f.To = a.cluster.To
	}
	if len(f.Dir) == 0 && len(f.To) == 0 && f.URL == "" {
		f.Dir = []string{"."}
	}
	for _, dir := range f.Dir {
		if info, err := os.Stat(dir); err != nil || !info.IsDir() {
			return nil, usagef("-dir %s: %v; name a directory that exists", dir,
				cmp.Or(errors.Unwrap(err), errors.New("it is a file")))
		}
		all = append(all, tiers.Dir{Path: dir})
	}
	if f.URL != "" {
		b, err := a.bucketPlace(f.URL, append(f.Dir, ".")[0])
		if err != nil {
			return nil, usagef("-url: %w", err)
		}
		all = append(all, b)
	}
	for _, address := range f.To {
		c := a.cluster
		c.To = []string{address}
		more, err := listNodeTiers(ctx, &c)
		if err != nil {
			return nil, err
		}
		all = append(all, more...)
	}

	seen := map[string]bool{}
	return slices.DeleteFunc(all, func(p tiers.Place) (twice bool) {
		name := p.Describe().Name
		twice, seen[name] = seen[name], true
		return twice
	}), nil
}

// bucketPlace returns the place at a URL, whose checkpoints pass through a local directory.
func (a *app) bucketPlace(address, local string) (b tiers.Bucket, err error) {
	b.Local = local
	if b.Store, b.URL, err = a.openBlobs(address, "tiers"); err != nil {
		return b, err
	}
	if u, err := url.Parse(address); err == nil && u.Scheme == "file" && a.Blobs["file"] == nil {
		b.Path = u.Path
		if path := strings.TrimPrefix(u.Path, "/"); filepath.VolumeName(path) != "" { // as in file:///C:/backup
			b.Path = path
		}
	}
	return b, nil
}

// A nodeTier is a place that a node measures.
type nodeTier struct {
	node *connection
	tier tiers.Tier
}

// listNodeTiers returns the places of a node.
func listNodeTiers(ctx context.Context, node *connection) (all []tiers.Place, err error) {
	a, err := ask(ctx, node, api.ListTiers, &nodev1.ListTiersRequest{})
	if err != nil {
		return nil, err
	}
	r, err := tiers.Read(strings.NewReader(a.Json))
	if err != nil {
		return nil, fmt.Errorf("read the answer of %s: %w", node.To[0], err)
	}
	for _, t := range r.Tiers {
		all = append(all, nodeTier{node, t})
	}
	return all, nil
}

// Describe implements [tiers.Place].
func (n nodeTier) Describe() tiers.Tier { return n.tier }

// Checkpoint implements [tiers.Place].
func (n nodeTier) Checkpoint(ctx context.Context, bytes int64) (c tiers.Checkpoint, err error) {
	err = n.measure(ctx, &nodev1.MeasureTierRequest{Tier: n.tier.Name, Bytes: bytes}, &c)
	return c, err
}

// Misses implements [tiers.Spiller].
func (n nodeTier) Misses(ctx context.Context, bytes int64) (m tiers.Misses, err error) {
	err = n.measure(ctx, &nodev1.MeasureTierRequest{Tier: n.tier.Name, Bytes: bytes, Misses: true}, &m)
	return m, err
}

func (n nodeTier) measure(ctx context.Context, q *nodev1.MeasureTierRequest, result any) error {
	a, err := ask(ctx, n.node, api.MeasureTier, q)
	if err != nil {
		return err
	}
	return json.Unmarshal([]byte(a.Json), result)
}
