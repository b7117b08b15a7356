package command

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/remedy"
	"github.com/flyball-stream/flyball/dataflow/secret"
)

// clientPackages has the package below dataflow that opens each scheme.
var clientPackages = map[string]string{"s3": "objects", "postgres": "postgres"}

// openBlobs opens the store that a URL names, or the URL in env:NAME or @FILE. It also returns the URL without its user
// and settings, for messages. In a database, the name of the job is the default prefix.
func (o *Options) openBlobs(address, job string) (_ blob.Store, name string, err error) {
	u, err := parseStoreURL(address)
	if err != nil {
		return nil, "", err
	}
	openers := map[string]blob.Opener{"file": blob.OpenDir}
	maps.Copy(openers, o.Blobs)
	if isDatabase(u) && openers[u.Scheme] == nil {
		u.Scheme = "postgres"
	}
	switch client := clientPackages[u.Scheme]; {
	case openers[u.Scheme] != nil:
	case client != "":
		return nil, "", fmt.Errorf("this program has no client for %s://; import dataflow/%s, and set Blobs: "+
			"map[string]blob.Opener{%[1]q: %[2]s.Blobs} in cluster.Options or cluster.Config", u.Scheme, client)
	default:
		return nil, "", fmt.Errorf("this program has no client for %s://, only for %s://", u.Scheme,
			strings.Join(slices.Sorted(maps.Keys(openers)), "://, "))
	}

	name = u.Scheme + "://" + u.Host + strings.TrimRight(u.Path, "/")
	s, err := openers[u.Scheme](u)
	if reloader, ok := s.(blob.Reloader); ok && err == nil {
		reloader.ReloadWith(func() (*url.URL, error) { return parseStoreURL(address) })
	}
	if shared, ok := s.(blob.Shared); ok && err == nil {
		var prefix string
		s, prefix = shared.ForJob(job)
		name += "?prefix=" + url.QueryEscape(prefix)
	}
	return s, name, err
}

func isDatabase(u *url.URL) bool { return u.Scheme == "postgres" || u.Scheme == "postgresql" }

// parseStoreURL parses the value of -copies-url. Only a URL behind a reference may have a password.
func parseStoreURL(address string) (_ *url.URL, err error) {
	var place secret.Ref
	if place.UnmarshalText([]byte(address)) == nil {
		if address, err = place.Value(); err != nil {
			return nil, err
		}
	}
	u, err := url.Parse(address)
	if err != nil || u.Scheme == "" || u.Opaque != "" {
		return nil, errors.New("want a URL such as s3://bucket/prefix or file:///mnt/backup/flow, or for a database " +
			"postgres://USER@HOST/DATABASE")
	}
	switch _, hasPassword := u.User.Password(); {
	case !isDatabase(u) && u.User != nil:
		return nil, errors.New("the URL has a user or password, which would be stored and shown; pass keys in " +
			"the environment")
	case isDatabase(u) && place == "" && (hasPassword || u.Query().Has("password") || u.Query().Has("sslpassword")):
		return nil, errors.New("the URL has a password, which would be stored and shown; give the place of the URL " +
			"instead, such as env:DATABASE_URL or @FILE, or use the parameter password_ref=@FILE or iam:aws")
	}
	return u, nil
}

// jobName returns the name of the job outside a cluster, or "" if the command line does not tell it.
func (i *invocation) jobName() string {
	if script, ok := i.params.(*scriptParams); i.flow == nil || ok && script.File == "" {
		return i.settings.Job
	}
	return cmp.Or(i.identity().Name, i.flow.Name())
}

// bucket returns the bucket of a job that the settings name, nil for none.
func (s *settings) bucket(o *Options, job string) (*actors.Bucket, error) {
	if s.CopiesURL == "" {
		return nil, nil
	}
	store, name, err := o.openBlobs(s.CopiesURL, job)
	if err != nil {
		return nil, fmt.Errorf("-copies-url: %w", err)
	}
	return &actors.Bucket{
		Store: store, URL: name, Lag: s.CopiesLag, AllowRepeats: s.AllowRepeats, IsLeased: s.Standby,
	}, nil
}

// storeWords returns the words for the store of -copies-url. They fit any store if the flag is missing or wrong.
func (i *invocation) storeWords() stats.Store {
	u, err := parseStoreURL(i.settings.CopiesURL)
	if err != nil {
		return stats.StoreAt("")
	}
	return stats.StoreAt(u.Scheme + "://") // the rest may have a password
}

// checkStandby returns an error for settings with which replicas cannot take turns.
func (s *settings) checkStandby() error {
	switch {
	case !s.Standby:
	case s.CopiesURL == "":
		return errors.New("-standby: name the store that the replicas share, with -copies-url")
	case s.CopiesLag > 0:
		return errors.New("-standby: with -copies-lag, the next leader would repeat output; leave that flag out")
	case len(s.Reread) > 0:
		return errors.New("-standby: with -reread, each new leader would read the tables again; send the command " +
			"reread to the leader" + remedy.Say(", or give the table the option postgres.Reread"))
	}
	return nil
}
