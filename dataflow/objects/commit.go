package objects

import (
	"bytes"
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
	"github.com/flyball-stream/flyball/dataflow/transfer"
)

// Commit makes the objects of a token visible. Objects that are visible already stay as they are.
func (s *sink) Commit(ctx context.Context, b []byte) error {
	k, err := parseToken(b)
	if err != nil {
		return operator.Permanent(err)
	}
	session := s.current()
	if session == nil {
		return errors.New("the sink has not been started")
	}
	if session.ledger.has(k) {
		return nil
	}

	defer session.beginCommit()()
	c := commit{session: session, token: k, keepsOthers: s.keepsOthers, outcomes: make([]outcome, len(k.Objects))}
	c.repeated = k.State != session.site.State || k.Generation != session.site.Generation || session.ledger.isOlder(k)
	if c.keepsOthers {
		c.warnCovered(ctx)
	}
	if err := forEach(ctx, len(k.Objects), c.makeVisible); err != nil {
		return err
	}
	if files := c.files(stored); len(files) > 0 && s.whenStored != nil {
		if err := s.whenStored(ctx, files); err != nil {
			return err
		}
	}

	missing := c.files(lost)
	if len(missing) > 0 && !s.skipsLost {
		return c.lostError(missing)
	}
	for _, f := range missing {
		c.site.LeaveOut("lost", 1, expiredRemedy)
		c.site.Log.Warn("left out a file whose upload has expired", "file", f.Path, "version", f.Version)
	}
	return session.ledger.add(k)
}

// A commit makes the objects of one token visible.
type commit struct {
	*session
	token       token
	keepsOthers bool
	repeated    bool      // an earlier attempt may have committed the token
	outcomes    []outcome // of each object
}

// An outcome says what has become of an object.
type outcome int

const (
	stored  outcome = iota
	lost            // its upload is gone
	dropped         // it was refused, and the flow goes on
)

// files returns the files with an outcome.
func (c *commit) files(with outcome) (files []transfer.File) {
	for i, o := range c.outcomes {
		if o == with {
			files = append(files, c.token.Objects[i].record())
		}
	}
	return files
}

// makeVisible makes the object with index i visible.
func (c *commit) makeVisible(ctx context.Context, i int) error {
	o := &c.token.Objects[i]
	err := c.write(ctx, o)
	switch {
	case errors.Is(err, errLost):
		c.outcomes[i] = lost
		return nil
	case isRefusal(err):
		err = o.refusal(err)
	case !errors.Is(err, errTaken):
		return c.explain(fmt.Sprintf("write file %q to", o.Path), err)
	}

	if err := c.refuse(o.record(), err); err != nil {
		return err
	}
	c.outcomes[i] = dropped
	if o.Upload != "" {
		_ = c.abort(ctx, startedUpload{c.token.Bucket, o.Key, o.Upload}) // otherwise a lifecycle rule does
	}
	return nil
}

// errLost says that the store has neither an object nor its upload.
var errLost = errors.New("the upload is gone")

// write writes an object, unless the store has it, or a later version of it, already.
func (c *commit) write(ctx context.Context, o *object) error {
	mustLook := c.keepsOthers || c.repeated && o.Upload == ""
	at := unknown
	// A request may have been carried out although its answer was lost, so a retry looks first.
	err := c.do(ctx, func() (err error) {
		if mustLook {
			if at, err = c.look(ctx, o); err != nil || at == written {
				return err
			}
		}
		mustLook = true
		return c.send(ctx, o, at)
	})
	if codeOf(err) != noSuchUpload {
		return err
	}

	// The upload was completed before, or the store has removed it.
	err = c.do(ctx, func() (err error) {
		at, err = c.look(ctx, o)
		return err
	})
	switch {
	case err != nil || at == written:
		return err
	case at == unknown:
		return operator.Permanent(fmt.Errorf("find out whether file %q is in %s: access is denied; allow "+
			"s3:GetObject and s3:ListBucket", o.Path, c.bucket))
	}
	return errLost
}

// send sends the request that makes an object visible, given what is at its key.
func (c *commit) send(ctx context.Context, o *object, at existing) error {
	if !c.keepsOthers || at == replaceable {
		return c.request(ctx, o, false)
	}
	if at != foreign {
		err := c.request(ctx, o, true)
		if at == nothing && statusOf(err) == http.StatusNotImplemented {
			return c.request(ctx, o, false) // the store knows no conditions
		}
		if statusOf(err) != http.StatusPreconditionFailed && codeOf(err) != "PreconditionFailed" {
			return err
		}
	}
	return o.takenError(at)
}

// request puts a small file, or completes the upload of a large one. With ifFree it replaces no object.
func (c *commit) request(ctx context.Context, o *object, ifFree bool) error {
	header := http.Header{}
	if o.Upload == "" {
		header = o.header(c.token.origin)
	}
	if ifFree {
		header.Set("If-None-Match", "*")
	}
	if o.Upload != "" {
		return c.client.completeUpload(ctx, startedUpload{c.token.Bucket, o.Key, o.Upload}, o.Parts, header)
	}
	sum := md5.Sum(o.content)
	body := payload{content: bytes.NewReader(o.content), size: o.Size, md5: sum[:]}
	return c.client.put(ctx, c.token.Bucket, o.Key, body, header)
}

// maxNamed is the largest number of lost files that an error names.
const maxNamed = 5

// lostError returns the error for files whose uploads the store has removed.
func (c *commit) lostError(files []transfer.File) error {
	var paths []string
	for _, f := range files[:min(len(files), maxNamed)] {
		paths = append(paths, strconv.Quote(f.Path))
	}
	if len(files) > maxNamed {
		paths = append(paths, "…")
	}
	return operator.Permanent(fmt.Errorf("%d of %d files of checkpoint %d are not in %s, and their uploads have "+
		"expired: %s. Let the store keep uploads for longer than the flow may be down (a lifecycle rule, or "+
		"stale_uploads_expiry in MinIO). To go on without these files, use the %s; then send them again",
		len(files), len(c.token.Objects), c.token.Checkpoint, c.bucket, strings.Join(paths, ", "),
		remedy.Say(remedy.SkipLost)))
}

// expiredRemedy is the remedy for output that the store has removed before its commit.
const expiredRemedy = "a lifecycle rule that keeps incomplete uploads for longer; the log names the lost objects"
