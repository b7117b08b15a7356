package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
	"github.com/flyball-stream/flyball/dataflow/transfer"
)

// A recordSink writes records to objects. A finished object is a file of the sink of files, and is committed as those
// are.
//
// With [Roll], objects stay open across checkpoints. Invariant: each record before a durable checkpoint is in a
// finished object of it or an earlier one, or in exactly one piece that the latest tokens of the checkpoint name.
// Pieces never change, and no attempt adds to the objects of another. So the attempt that resumes from a checkpoint
// finishes its open objects under the keys that they already have, and any number of attempts that do so write the same
// records. Pieces are deleted only when their object is visible, and no run can resume from a checkpoint at which it
// was open without going back on purpose.
type recordSink struct {
	recordOptions
	files sink

	// Only CommitAll uses these.
	marking marking
	joined  []*recordToken // committed tokens, whose joined objects still have their pieces
}

var _ interface {
	operator.Buffered
	operator.Checker
	operator.Claimer
	operator.GroupCommitter
	operator.Keeper
	operator.ResourceWriter
	operator.Sharded
	operator.Starter
	operator.TokenChecker
} = (*recordSink)(nil)

// Sharded returns true: each writer has its own objects.
func (s *recordSink) Sharded() bool { return true }

// Resource names the sink's objects for sources.
func (s *recordSink) Resource() string {
	return s.files.bucket.Store.Endpoint + " " + objectName(s.files.bucket, s.files.prefix+s.step+"-"+s.suffix())
}

// Keeps implements [operator.Keeper].
func (s *recordSink) Keeps() []operator.Kept { return s.files.Keeps() }

// fixedBytes returns the memory besides the spools: that of uploads with the most small files, and of compressors.
func (s *recordSink) fixedBytes(subtasks int) (least, most int64) {
	compressor := map[text.Format]int64{text.GzipFormat: 1280 << 10, text.ZstdFormat: 12 << 20}[s.compression]
	least, most = s.files.Buffers(subtasks)
	return least + int64(subtasks)*compressor, most + int64(subtasks)*compressor
}

// Buffers implements [operator.Buffered]. With less than the most, row groups are smaller.
func (s *recordSink) Buffers(subtasks int) (least, most int64) {
	least, most = s.fixedBytes(subtasks)
	leastSpools, mostSpools := container.SpoolBytes(s.format, subtasks)
	return least + leastSpools, most + mostSpools
}

// Start connects to the store. An eighth of the memory is for small files.
func (s *recordSink) Start(ctx context.Context, site operator.Site) error {
	if s.format.Start != nil {
		if err := s.format.Start(ctx, site); err != nil {
			return err
		}
	}
	s.marking, s.joined = marking{}, nil
	if err := s.files.Start(ctx, site); err != nil {
		return err
	}
	session := s.files.current()
	session.refuse = func(f any, err error) error { // the flow's policy would count the object as one record
		key, answer := f.(transfer.File).Path, errors.Unwrap(err)
		if !s.files.skipsLost {
			return operator.Permanent(fmt.Errorf("%s refuses the object %q: %w; remove what is in its way or, to go "+
				"on without its records, "+remedy.Say("use the option objects.SkipLost"),
				s.files.bucket, key, answer))
		}
		site.LeaveOut("lost", 1, "a look at the log, which has the objects and the answers of the store")
		site.Log.Warn("left out an object that the store refuses", "key", key, "err", answer)
		return nil
	}
	if site.Buffers > 0 {
		session.smallLimit = min(maxSmall, site.Buffers/8/smallCopies)
	}
	return session.removeOldScratch()
}

// claimedKeys is the number of keys in which a new flow looks for the output of another run.
const claimedKeys = 1000

// Claim returns an error if the flow would repeat records: because it resumes from an older checkpoint than the latest,
// or because it starts anew where a step with its name has written.
func (s *recordSink) Claim(ctx context.Context, r operator.Recovery) error {
	return s.claim(ctx, s.files.current(), r)
}

// Check returns the error of Start or Claim, or that of a commit of open objects after going back.
func (s *recordSink) Check(ctx context.Context, t operator.Trial) error {
	if t.IsRepeated {
		return nil
	}
	if err := s.format.Check(ctx, t); err != nil {
		return err
	}
	session, err := startSession(ctx, t.Site(), s.files.options)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, container.CheckTime)
	defer cancel()
	if err := s.claim(ctx, session, t.Recovery()); err != nil && ctx.Err() == nil {
		return err
	}
	tokens, err := parseRecordTokens(t.Tokens)
	return cmp.Or(err, s.checkOpen(latestTokens(tokens), &session.site))
}

func (s *recordSink) claim(ctx context.Context, session *session, r operator.Recovery) error {
	if r.Rewound() > 0 && !s.mayRepeat && !r.Consent.Repeats {
		return s.checkNoneAfter(ctx, session, r)
	}
	if r.Restored > 0 {
		return nil
	}
	other, seen := "", 0
	err := session.list(ctx, s.files.prefix, func(o entry) bool {
		if state, _ := parseKey(o.Key, s.step); state != "" && state != r.State {
			other = o.Key
		}
		seen++
		return other == "" && seen < claimedKeys
	})
	if other != "" {
		return operator.Permanent(fmt.Errorf("%s has the object %q of another run. If its results are not needed, "+
			"remove its objects. Otherwise write to another prefix, or continue that run with its state directory "+
			"(-state). To add records that may repeat them, "+remedy.Say("give the step another name"),
			s.files.bucket, other))
	}
	if codeOf(err) == accessDenied && s.rolling.age == 0 && !s.marksSuccess {
		return nil // the access key may only write
	}
	return err
}

// checkNoneAfter returns an error if the sink has objects that begin after the restored checkpoint.
func (s *recordSink) checkNoneAfter(ctx context.Context, session *session, r operator.Recovery) error {
	later, its := "", uint64(0)
	err := session.list(ctx, s.files.prefix, func(o entry) bool {
		if state, checkpoint := parseKey(o.Key, s.step); state == r.State && checkpoint > r.Restored {
			later, its = o.Key, checkpoint
		}
		return later == ""
	})
	if later == "" {
		return err
	}
	return r.Consent.Require(operator.Consent{Repeats: true}, r.Restored,
		fmt.Sprintf("%s has the object %q of checkpoint %08d, whose records the flow would repeat",
			s.files.bucket, later, its),
		fmt.Sprintf("move away the objects of all checkpoints after %d and the _SUCCESS of their periods, or write to "+
			"another prefix", r.Restored))
}

// CheckToken returns an error if the sink cannot finish the objects of a token.
func (s *recordSink) CheckToken(b []byte) error {
	k, err := parseRecordToken(b)
	if err == nil && len(k.Open) > 0 && k.Extension != s.format.Extension {
		return fmt.Errorf("the checkpoint has open objects of the format %s; run the flow with that format and "+
			"stop it, which finishes them, and change the format then", k.Extension)
	}
	return err
}

func (s *recordSink) open(p operator.Place) (*recordWriter, error) {
	session := s.files.current()
	if session == nil {
		return nil, errors.New("the sink has not been started")
	}
	session.abortOldUploads()
	buffers := session.site.Buffers
	if buffers > 0 {
		fixed, _ := s.fixedBytes(p.Parallelism)
		buffers = max(1, buffers-fixed-smallCopies*session.smallLimit)
	}
	return &recordWriter{
		sink: s, session: session, files: &writer{options: s.files.options, session: session, place: p},
		limit: container.SpoolLimit(s.format, buffers, p.Parallelism), watermark: operator.MinTimestamp,
		roller: roller{rolling: s.rolling, endsPeriods: s.marksSuccess},
	}, nil
}

// CommitAll makes the finished objects of a checkpoint visible, and then marks the periods that are complete. If the
// checkpoint is of an earlier attempt, it also finishes the open objects.
func (s *recordSink) CommitAll(ctx context.Context, _ uint64, outputs []operator.Output) error {
	session := s.files.current()
	if session == nil {
		return errors.New("the sink has not been started")
	}
	tokens, err := parseRecordTokens(outputs[0].Tokens)
	latest := latestTokens(tokens)
	if err := cmp.Or(err, s.checkOpen(latest, &session.site)); err != nil {
		return err
	}
	if err := forEach(ctx, len(tokens), func(ctx context.Context, i int) error {
		if len(tokens[i].finished) == 0 {
			return nil
		}
		return s.files.Commit(ctx, tokens[i].finished)
	}); err != nil {
		return err
	}
	if err := s.removeJoined(ctx, session, tokens, outputs[0].Uncopied); err != nil {
		return err
	}

	for _, k := range latest {
		if k.State != session.site.State || k.Generation != session.site.Generation {
			if err := s.finishOpen(ctx, session, k); err != nil {
				return err
			}
		}
	}
	if !s.marksSuccess || len(tokens) == 0 {
		return nil
	}
	return s.mark(ctx, session, tokens)
}

func parseRecordTokens(all [][]byte) (tokens []*recordToken, err error) {
	for _, b := range all {
		k, err := parseRecordToken(b)
		if err != nil {
			return nil, operator.Permanent(err)
		}
		tokens = append(tokens, k)
	}
	return tokens, nil
}

// checkOpen returns an error if the flow goes back to a checkpoint at which objects were open.
func (s *recordSink) checkOpen(latest map[int]*recordToken, site *operator.Site) error {
	for _, k := range latest {
		if len(k.Open) > 0 && k.Checkpoint <= site.Restored && site.Rewound() > 0 && !s.mayRepeat {
			return site.Consent.Require(operator.Consent{Repeats: true}, site.Restored, fmt.Sprintf("the object %q was "+
				"open at checkpoint %d, and may have later records that the flow would repeat", k.Open[0].Key,
				site.Restored), "roll back to a savepoint")
		}
	}
	return nil
}

// removeJoined deletes the pieces of the objects that committed tokens have finished, unless a bucket that is behind
// still has these objects as open. A consumer may take an object at once, and a run from the bucket could not tell that
// from a loss. If the attempt ends before, the next one deletes the pieces in Recover.
func (s *recordSink) removeJoined(ctx context.Context, session *session, tokens []*recordToken, uncopied uint64) error {
	for _, k := range tokens {
		if len(k.Joined) > 0 {
			s.joined = append(s.joined, &recordToken{Checkpoint: k.Checkpoint, Bucket: k.Bucket, Joined: k.Joined})
		}
	}
	for ; len(s.joined) > 0 && (uncopied == 0 || s.joined[0].Checkpoint < uncopied); s.joined = s.joined[1:] {
		var keys []string
		for _, o := range s.joined[0].Joined {
			keys = append(keys, o.pieceKeys()...)
		}
		if err := session.remove(ctx, s.joined[0].Bucket, keys); err != nil {
			return err
		}
	}
	return nil
}

// finishOpen finishes the objects that a writer of an earlier attempt has left open, and changes the token to say so.
func (s *recordSink) finishOpen(ctx context.Context, session *session, k *recordToken) error {
	// The ledger knows the token, so that objects do not count as lost if a consumer has deleted them since.
	checkpoint := cmp.Or(k.Checkpoint, session.site.Restored) // a remainder has none
	entry := token{origin: origin{k.State, k.Generation, -1}, Subtask: k.Subtask, Checkpoint: checkpoint}
	isDone := len(k.Open) == 0 || session.ledger.has(entry)
	for _, o := range k.Open {
		k.Periods = append(k.Periods, o.Period)
		if isDone {
			continue
		}
		err := s.finishObject(ctx, session, k, o)
		if errors.Is(err, errLost) && s.files.skipsLost {
			session.site.LeaveOut("lost", 1, expiredRemedy)
			session.site.Log.Warn("left out an object whose pieces are gone", "key", o.Key)
		} else if errors.Is(err, errLost) {
			return operator.Permanent(lostPiecesError(o, session.bucket))
		} else if err != nil {
			return err
		}
	}
	k.Open = nil
	if isDone {
		return nil
	}
	return session.ledger.add(entry)
}

// finishObject joins the pieces of an object, unless an attempt has done so. Recover deletes them.
func (s *recordSink) finishObject(ctx context.Context, session *session, k *recordToken, o storedObject) error {
	spool := session.newSpool(s.format, 0)
	defer spool.Close()
	pieces, lost := session.download(ctx, k.Bucket, o.pieceKeys(), spool)
	if lost != nil && !errors.Is(lost, errLost) {
		return lost
	}
	// It looks only now, because another attempt may finish the object and delete its pieces meanwhile.
	err := session.do(ctx, func() error {
		_, _, err := session.client.stat(ctx, k.Bucket, o.Key)
		return err
	})
	if codeOf(err) != noSuchKey {
		return session.explain(fmt.Sprintf("look for %q in", o.Key), err)
	} else if lost != nil {
		return lost
	}

	content, err := spool.Append(func(out io.Writer) error {
		return text.Compress(out, k.Compression, func(out io.Writer) error { return s.format.Join(out, pieces) })
	})
	if err != nil {
		return err
	}
	return session.put(ctx, k.Bucket, o.Key, content)
}

// Recover deletes the pieces of earlier attempts. CommitAll has finished those that the checkpoint names.
func (s *recordSink) Recover(ctx context.Context, r operator.Recovery) error {
	session, prefix := s.files.current(), s.temporary(r.State, "pieces")
	var old []string
	err := session.list(ctx, prefix, func(o entry) bool {
		var generation uint64
		_, err := fmt.Sscanf(strings.TrimPrefix(o.Key, prefix), "%d-", &generation)
		if err == nil && generation < session.site.Generation && !strings.HasSuffix(o.Key, "/") {
			old = append(old, o.Key)
		}
		return true
	})
	if codeOf(err) == accessDenied && s.rolling.age == 0 {
		return nil // the access key may only write, so there are no pieces
	} else if err != nil {
		return err
	}
	return session.remove(ctx, session.bucket.Name, old)
}

// objectName returns the name by which errors and checkpoints know an object.
func objectName(b Bucket, key string) string { return "s3://" + b.Name + "/" + key }
