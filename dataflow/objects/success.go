package objects

import (
	"context"
	"io"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A period gets its mark when the watermark of all writers has passed it, and none of them has an open object in it. It
// may have had its last record many checkpoints and restarts ago. So the commit that first finishes an object of a
// period puts a note into the store, which is deleted after the mark is written. A repeated commit puts the note again.

// marking is what an attempt knows of the notes in the store.
type marking struct {
	noted      map[period]bool // nil until the notes are listed
	checkpoint uint64          // of the latest commit
}

// noteKey returns the key of a period's note. The directory is in one element, so that no store keeps directories for
// it.
func noteKey(prefix string, p period) string {
	return prefix + strconv.FormatInt(int64(p.End), 10) + "_" + strings.ReplaceAll(p.Dir, "/", "_")
}

// noteSlash matches a value and the underscore that stands for its slash. Names may have underscores of their own.
var noteSlash = regexp.MustCompile(`(=[^_]*)_`)

func parseNote(name string) (period, bool) {
	end, dir, ok := strings.Cut(name, "_")
	n, err := strconv.ParseInt(end, 10, 64)
	return period{noteSlash.ReplaceAllString(dir, "$1/"), operator.Timestamp(n)}, ok && err == nil
}

// mark notes the periods of committed tokens, and marks those that are complete.
func (s *recordSink) mark(ctx context.Context, session *session, tokens []*recordToken) error {
	prefix, latest := s.temporary(session.site.State, "periods"), latestTokens(tokens)
	if err := s.listNotes(ctx, session, prefix, tokens[len(tokens)-1].Checkpoint); err != nil {
		return err
	}
	watermark, isOpen, noted := watermarkOf(latest), map[period]bool{}, s.marking.noted
	for _, k := range latest {
		for _, o := range k.Open {
			isOpen[o.Period] = true
		}
	}
	periods := maps.Clone(noted)
	for _, k := range tokens {
		for _, p := range k.Periods {
			periods[p] = true
		}
	}
	if s.period == 0 && watermark == operator.MaxTimestamp {
		periods[wholeOutput] = true // even if it has no record
	}

	empty := io.NewSectionReader(strings.NewReader(""), 0, 0)
	puts, done := map[string]*io.SectionReader{}, map[string]period{}
	for p := range periods {
		if p.End <= watermark && !isOpen[p] {
			puts[s.files.prefix+p.Dir+"_SUCCESS"], done[noteKey(prefix, p)] = empty, p
			delete(noted, p)
		} else if !noted[p] {
			puts[noteKey(prefix, p)], noted[p] = empty, true
		}
	}
	if err := session.putAll(ctx, puts); err != nil {
		return err
	}
	return session.remove(ctx, session.bucket.Name, slices.Collect(maps.Keys(done)))
}

// listNotes reads the notes, unless this host has committed the previous checkpoint. Otherwise another one may have
// led.
func (s *recordSink) listNotes(ctx context.Context, session *session, prefix string, checkpoint uint64) error {
	m := &s.marking
	isCurrent := m.noted != nil && checkpoint == m.checkpoint+1
	m.checkpoint = checkpoint
	if isCurrent {
		return nil
	}
	m.noted = map[period]bool{}
	return session.list(ctx, prefix, func(o entry) bool {
		if p, ok := parseNote(strings.TrimPrefix(o.Key, prefix)); ok {
			m.noted[p] = true
		}
		return true
	})
}
