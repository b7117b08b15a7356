package remote

import (
	"bytes"
	"errors"
	"slices"

	"github.com/flyball-stream/flyball/actors/snapshot"
)

// A record is the content of an object in checkpoints/ or savepoints/. It is stored with its schema, as are the types
// of its fields, so these keep their names.
type record struct {
	Version  version
	Identity snapshot.Identity
	Manifest *snapshot.Manifest // nil for the beginning of the flow
	Packs    []pack
	Places   []place // of the manifest's segments, in their order
	// Behind says that sinks may have committed the output of later checkpoints, and have committed this one.
	Behind bool
	Keeps  []kept // the other records that stay, in the order of their numbers; nil for a savepoint
}

// A pack is an object with segments.
type pack struct {
	Name string
	Size int64
}

// A place is the position of a segment in a pack.
type place struct {
	Pack   uint32 // index in record.Packs
	Offset uint32
}

// kept describes a record, so that a writer need not read it.
type kept struct {
	Version version
	Info    snapshot.Info
	Packs   []pack
}

func (r *record) info() snapshot.Info {
	if r.Manifest == nil {
		return snapshot.Info{}
	}
	return r.Manifest.Info
}

func (r *record) summary() kept { return kept{r.Version, r.info(), r.Packs} }

var errMisnamed = errors.New("its content does not belong to its name")

// decode sets the record to the content of an object, and checks that it is consistent.
func (r *record) decode(b []byte, v version) error {
	if err := snapshot.DecodeRecord(b, r); err != nil {
		return err
	}
	isOutside := func(p place) bool { return int(p.Pack) >= len(r.Packs) }
	if r.Version != v || len(r.Places) != len(refsOf(r.Manifest)) || slices.ContainsFunc(r.Places, isOutside) {
		return errMisnamed
	}
	return nil
}

// refsOf returns the segments of a manifest, which may be nil.
func refsOf(m *snapshot.Manifest) []*snapshot.Ref {
	if m == nil {
		return nil
	}
	return slices.Collect(m.Refs())
}

// isSame reports whether two descriptions are of one checkpoint. Its number alone does not tell: a process that resumes
// from the bucket may use the number of a checkpoint that only a lost directory had.
func isSame(a, b snapshot.Info) bool { return a.ID == b.ID && a.Generation == b.Generation }

// isAsFar reports whether two manifests, which may be nil, have the same state, positions and open output. A
// checkpoint with a log equals no other, because commits refer to its number.
func isAsFar(a, b *snapshot.Manifest) bool {
	if a == nil || b == nil {
		return a == b
	}
	if a.HasLogInBucket() || b.HasLogInBucket() {
		return false
	}
	sameSplit := func(p, q snapshot.SplitOffset) bool {
		return p.Step == q.Step && p.ID == q.ID && p.Done == q.Done && bytes.Equal(p.Offset, q.Offset)
	}
	sameRef := func(p, q *snapshot.Ref) bool { return *p == *q }
	return a.Final == b.Final && a.Fingerprint == b.Fingerprint && a.LoweredTo == b.LoweredTo &&
		a.FromLabel == b.FromLabel && a.Planner == b.Planner &&
		slices.EqualFunc(a.Steps, b.Steps, snapshot.StepRecord.Equal) &&
		slices.EqualFunc(a.OpenTokens(), b.OpenTokens(), bytes.Equal) &&
		slices.EqualFunc(a.Splits(), b.Splits(), sameSplit) && slices.EqualFunc(refsOf(a), refsOf(b), sameRef)
}

// past returns the past of the checkpoint.
func (r *record) past() (p snapshot.Past) {
	if r.Manifest != nil {
		p = r.Manifest.Past
	}
	return p
}
