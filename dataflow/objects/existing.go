package objects

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"path"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// An existing value says what a bucket has at the key of an object that is to be written.
type existing int

const (
	unknown     existing = iota // the sink has not looked, or the access key may only write
	nothing                     // the key is free
	written                     // the object itself, or a later one of the flow
	replaceable                 // an earlier object of the flow, or one with the same content
	foreign                     // any other object
)

// look returns what exists at an object's key. It repeats no request.
func (c *commit) look(ctx context.Context, o *object) (existing, error) {
	found, header, err := c.client.stat(ctx, c.token.Bucket, o.Key)
	switch {
	case codeOf(err) == noSuchKey:
		return nothing, nil
	case codeOf(err) == accessDenied:
		return unknown, nil
	case err != nil:
		return unknown, err
	}

	want := o.metadata(c.token.origin)
	got := func(name string) string { return header.Get(metaPrefix + name) }
	from, ok := parseOrigin(got(metaOrigin))
	isOwn := ok && from.State == c.token.State
	isSame := found.Size == o.Size && got(metaHash) == want[metaHash]
	switch {
	case isOwn && !from.isBefore(c.token.origin):
		return written, nil
	case isSame && got(metaVersion) == want[metaVersion] && (isOwn || !c.keepsOthers):
		return written, nil // with keepsOthers the flow must own it, to replace it later
	case isOwn || isSame:
		return replaceable, nil
	case c.keepsOthers && found.Size == o.Size && got(metaHash) == "":
		return c.compare(ctx, o, found)
	}
	return foreign, nil
}

// compare reads an object without a hash in its metadata, to find out whether it has the content of o.
func (c *commit) compare(ctx context.Context, o *object, found entry) (existing, error) {
	body, err := c.client.get(ctx, c.token.Bucket, found, 0, found.Size)
	if statusOf(err) == http.StatusForbidden && codeOf(err) != "" {
		return foreign, nil // it may be archived, or encrypted with another key
	} else if err != nil {
		return unknown, err
	}
	defer body.Close()
	sum := sha256.New()
	if _, err := io.Copy(sum, body); err != nil || !bytes.Equal(sum.Sum(nil), o.Hash) {
		return foreign, err
	}
	return replaceable, nil
}

// warnCovered logs objects whose keys are directories of the token's objects. MinIO stores both, but
// its listings show nothing below such an object. SeaweedFS turns the object into a directory.
func (c *commit) warnCovered(ctx context.Context) {
	dirs := map[string]bool{}
	for _, o := range c.token.Objects {
		for dir := path.Dir(o.Key); dir != "." && !dirs[dir]; dir = path.Dir(dir) {
			dirs[dir] = true
		}
	}
	keys := slices.Collect(maps.Keys(dirs))
	_ = forEach(ctx, len(keys), func(ctx context.Context, i int) error { // no call fails
		found, _, err := c.client.stat(ctx, c.token.Bucket, keys[i])
		if err == nil && found.Size > 0 { // some stores answer for a directory as for an empty object
			c.site.Log.Warn("an object has the name of a directory, so listings of the store may hide one of "+
				"them; move the object away", "key", keys[i])
		}
		return nil
	})
}

// errTaken is the reason to refuse a file because of [KeepOthers].
var errTaken = errors.New("another object has its key")

// takenError returns errTaken with the file and a remedy.
func (o *object) takenError(at existing) error {
	advice := "move the object away"
	if at == unknown {
		advice = "the access key may not read whose it is; allow s3:GetObject and s3:ListBucket"
	}
	return fmt.Errorf("file %q: %w %q; %s, or let the sink replace it by running %s",
		o.Path, errTaken, o.Key, advice, remedy.Say(remedy.ReplaceOthers))
}
