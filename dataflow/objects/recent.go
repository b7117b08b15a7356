package objects

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// dating has the arguments of [ByDate], and the limits of its rounds.
type dating struct {
	text     string
	layout   layout
	lateness time.Duration

	batch      int // objects that a round closes while the source catches up, unless one period has more
	auditPages int // requests of the audit in a round
	pageKeys   int
	now        func() time.Time
}

func (d *dating) query() url.Values { return url.Values{"max-keys": {strconv.Itoa(d.pageKeys)}} }

// auditPeriod is the time from the end of an audit to the next. Each attempt also begins with one.
const auditPeriod = 24 * time.Hour

// A progress has an attempt's closed periods. Only the calls that list use it.
type progress struct {
	calendar             // of the source's own layout
	others   []*calendar // of earlier layouts and places
	err      error       // of a note that cannot be read

	hasListed bool
	audited   time.Time // when the attempt's latest audit ended
}

// Subject implements [container.Window].
func (l *listing) Subject() string {
	if l.dating == nil {
		return ""
	}
	return objectName(l.bucket, l.dating.layout.base+l.dating.text)
}

// Restore implements [container.Window].
func (l *listing) Restore(notes map[string][]byte) {
	p := &progress{}
	if d := l.dating; d != nil {
		p.calendar = calendar{Bucket: l.bucket.Name, Prefix: l.prefix, Layout: d.text, layout: d.layout}
	}
	for subject, text := range notes {
		c := &calendar{}
		err := json.Unmarshal(text, c)
		if err == nil {
			c.layout, err = parseLayout(c.Prefix, c.Layout)
		}
		switch {
		case err != nil:
			p.err = operator.Permanent(fmt.Errorf("read the checkpoint's note on %q: %w", subject, err))
		case subject == l.Subject():
			p.Closed, p.Audit = c.Closed, c.Audit
		case c.Bucket == l.bucket.Name:
			p.others = append(p.others, c)
		}
	}
	l.progress.Store(p)
}

// Note implements [container.Window].
func (l *listing) Note() []byte {
	b, _ := json.Marshal(l.progress.Load().calendar) // its times have years of four digits
	return b
}

// IsClosed implements [container.Window].
func (l *listing) IsClosed(name string) bool {
	key, inBucket := strings.CutPrefix(name, objectName(l.bucket, ""))
	date, ok := l.dating.layout.dateOf(key)
	return inBucket && ok && date.Before(l.progress.Load().open())
}

// HasClosed implements [container.Window].
func (l *listing) HasClosed(note []byte) bool {
	var c calendar
	hasObjects := func(c closing) bool { return !c.Newest.IsZero() }
	return json.Unmarshal(note, &c) != nil || slices.ContainsFunc(c.Closed, hasObjects)
}

// A dated is an object with the start of its period.
type dated struct {
	entry
	date time.Time
}

// A series has the objects of the open periods below one root, which is the beginning of their keys up to the year.
type series struct {
	objects []dated
	closes  time.Time // they show that periods before this time are over
	until   time.Time // if not zero, the objects of this period and later ones are not all there
}

// listRecent lists the objects of the open periods in the order of their dates, and closes the periods that are over.
func (l *listing) listRecent(ctx context.Context, p *progress) (found container.Listing, err error) {
	now := l.dating.now()
	roots, err := l.roots(ctx)
	if err == nil && !p.hasListed && !l.ignoresLogs {
		err = l.checkNoTable(ctx, roots)
	}
	if err != nil {
		return found, err
	}
	all := make([]series, len(roots))
	if err := forEach(ctx, len(roots), func(ctx context.Context, i int) error {
		return l.listSeries(ctx, &all[i], roots[i], p.open(), now, l.dating.batch/len(roots))
	}); err != nil {
		return found, err
	}

	s := joinSeries(all)
	closed := closing{Before: s.closes}
	for _, o := range s.objects {
		if o.date.Before(closed.Before) {
			closed.Newest = later(closed.Newest, o.LastModified)
		}
		if l.wants(o.entry, p, now) {
			found.Files = append(found.Files, l.fileOf(o.entry))
		}
	}
	if closed.Before.After(p.open()) {
		p.Closed = append(p.Closed, closed)
	}
	p.hasListed, found.IsPartial = true, !s.until.IsZero()
	if found.IsPartial {
		l.session.Load().site.Log.Info("catching up", "listed", s.until)
		return found, nil
	}
	return found, l.audit(ctx, p, now)
}

// joinSeries returns the periods that all series have whole, as one.
func joinSeries(all []series) (joined series) {
	for _, s := range all {
		joined.objects, joined.closes = append(joined.objects, s.objects...), later(joined.closes, s.closes)
		if !s.until.IsZero() {
			joined.until = earlier(cmp.Or(joined.until, s.until), s.until)
		}
	}
	if until := joined.until; !until.IsZero() {
		joined.closes = earlier(joined.closes, until)
		joined.objects = slices.DeleteFunc(joined.objects, func(o dated) bool { return !o.date.Before(until) })
	}
	slices.SortFunc(joined.objects, func(a, b dated) int {
		return cmp.Or(a.date.Compare(b.date), strings.Compare(a.Key, b.Key))
	})
	return joined
}

// listSeries lists the objects of a root from a period on. It stops early once it can close more than share of them.
func (l *listing) listSeries(ctx context.Context, s *series, root string, open, now time.Time, share int) error {
	d, query, isOrdered := l.dating, l.dating.query(), true
	if !open.IsZero() {
		query.Set("start-after", root+d.layout.justBefore(open))
	}
	err := l.session.Load().pages(ctx, root, query, func(p page) bool {
		for _, o := range p.Contents {
			rest, ok := strings.CutPrefix(o.Key, root)
			if ok && rest >= ":" { // all dates sort before it
				return false
			}
			date, hasDate := d.layout.parse(rest)
			if !ok || !hasDate || date.Before(open) {
				continue
			}
			if n := len(s.objects); n > 0 && date.Before(s.objects[n-1].date) {
				isOrdered = false
				return false
			}
			s.closes = later(s.closes, d.layout.closes(date, o.LastModified, now, d.lateness))
			if len(s.objects) > share && s.closes.After(s.objects[share].date) {
				s.until = date
				return false
			}
			s.objects = append(s.objects, dated{o, date})
		}
		return true
	})
	if !isOrdered {
		return operator.Permanent(fmt.Errorf("list %v: %w", l, errUnordered))
	}
	return err
}

// roots finds the beginnings of keys up to the year. Each round does so, because a new one may appear at any time.
func (l *listing) roots(ctx context.Context) ([]string, error) {
	layout := l.dating.layout
	dirs := []string{layout.base}
	for _, pattern := range layout.dirs {
		below := make([][]string, len(dirs))
		if err := forEach(ctx, len(dirs), func(ctx context.Context, i int) (err error) {
			below[i], err = l.directories(ctx, dirs[i], pattern)
			return err
		}); err != nil {
			return nil, err
		}
		dirs = slices.Compact(slices.Sorted(slices.Values(slices.Concat(below...))))
	}
	for i := range dirs {
		dirs[i] += layout.lead
	}
	return dirs, nil
}

// directories returns the directories in another one whose names match a pattern.
func (l *listing) directories(ctx context.Context, dir, pattern string) (found []string, err error) {
	if !strings.ContainsAny(pattern, `*?[\`) {
		return []string{dir + pattern + "/"}, nil
	}
	err = l.session.Load().pages(ctx, dir, url.Values{"delimiter": {"/"}}, func(p page) bool {
		for _, c := range p.CommonPrefixes {
			name, ok := strings.CutPrefix(strings.TrimSuffix(c.Prefix, "/"), dir)
			if matches, _ := path.Match(pattern, name); ok && matches && !container.IsHidden(name) {
				found = append(found, dir+name+"/")
			}
		}
		return true
	})
	return found, err
}

// checkNoTable returns an error if the place or the directory of a root has the log of a table, which rounds never see.
func (l *listing) checkNoTable(ctx context.Context, roots []string) error {
	var logs []string
	for _, root := range append([]string{l.dating.layout.base}, roots...) {
		for _, name := range container.LogNames {
			logs = append(logs, root[:strings.LastIndexByte(root, '/')+1]+name+"/")
		}
	}
	logs = slices.Compact(slices.Sorted(slices.Values(logs)))
	return forEach(ctx, len(logs), func(ctx context.Context, i int) error {
		var refusal error
		err := l.session.Load().list(ctx, logs[i], func(entry) bool {
			refusal = operator.Permanent(fmt.Errorf("found %q: the log of a table says which objects count, and "+
				remedy.Say("objects.ByDate")+" does not read it; leave that option out or, to read all objects, add "+
				remedy.Say("objects.AllFiles"),
				objectName(l.bucket, logs[i])))
			return false
		})
		return errors.Join(refusal, err)
	})
}
