package command

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow/blob"
)

// openBlobs opens the store that a URL names. It also returns the URL without its query, for messages.
func (o *Options) openBlobs(address string) (_ blob.Store, name string, err error) {
	openers := map[string]blob.Opener{"file": blob.OpenDir}
	maps.Copy(openers, o.Blobs)
	u, err := url.Parse(address)
	switch {
	case err != nil || u.Scheme == "" || u.Opaque != "":
		return nil, "", errors.New("want a URL such as s3://bucket/prefix or file:///mnt/backup/flow")
	case u.User != nil:
		return nil, "", errors.New("the URL has a user or password, which would be stored and shown; pass keys in " +
			"the environment")
	case openers[u.Scheme] == nil && u.Scheme == "s3":
		return nil, "", errors.New(`this program has no client for s3://; import dataflow/objects, and set Blobs: ` +
			`map[string]blob.Opener{"s3": objects.Blobs} in cluster.Options or cluster.Config`)
	case openers[u.Scheme] == nil:
		return nil, "", fmt.Errorf("this program has no client for %s://, only for %s://", u.Scheme,
			strings.Join(slices.Sorted(maps.Keys(openers)), "://, "))
	}
	name = u.Scheme + "://" + u.Host + strings.TrimRight(u.Path, "/")
	s, err := openers[u.Scheme](u)
	return s, name, err
}

// bucket returns the bucket that the settings name, nil for none.
func (s *settings) bucket(o *Options) (*actors.Bucket, error) {
	if s.CopiesURL == "" {
		return nil, nil
	}
	store, name, err := o.openBlobs(s.CopiesURL)
	if err != nil {
		return nil, fmt.Errorf("-copies-url: %w", err)
	}
	return &actors.Bucket{Store: store, URL: name, Lag: s.CopiesLag, AllowRepeats: s.AllowRepeats}, nil
}
