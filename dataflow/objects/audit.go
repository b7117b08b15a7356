package objects

import (
	"context"
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// audit takes the next steps of the walk through all objects, if one is due. It reports objects that were written after
// their period was closed. They are not read: one with the same content as before could not be told from a new one.
func (l *listing) audit(ctx context.Context, p *progress, now time.Time) error {
	if p.Audit == nil && now.Sub(p.audited) < auditPeriod {
		return nil
	} else if p.Audit == nil {
		p.Audit = &audit{Began: now.UTC(), Before: p.open()}
	}
	s, a, query := l.session.Load(), p.Audit, l.dating.query()
	after, pages, hasMore, isOrdered := a.After, 0, false, true
	if after != "" {
		query.Set("start-after", after)
	}
	var overdue []string
	err := s.pages(ctx, p.layout.base, query, func(found page) bool {
		for _, o := range found.Contents {
			isOrdered, a.After = isOrdered && o.Key != after, o.Key
			if l.wants(o, p, now) && p.inspect(o) {
				overdue = append(overdue, o.Key)
			}
		}
		pages, hasMore = pages+1, found.IsTruncated
		return pages < l.dating.auditPages
	})
	if err != nil {
		return err
	} else if !isOrdered {
		return operator.Permanent(fmt.Errorf("list %v: %w", l, errUnordered))
	}

	s.site.LeaveOut("overdue", int64(len(overdue)), "copy the objects that the log names to keys with the present date")
	for _, key := range overdue[:min(len(overdue), maxOverdue)] {
		s.site.Log.Warn("an object is not read, because it was written after its period was closed; copy it to a key "+
			"with the present date, and raise "+remedy.Say("the lateness of objects.ByDate"),
			"key", key, "found", len(overdue))
	}
	if hasMore {
		return nil
	}
	if a.Undated > 0 {
		what := fmt.Sprintf("%d objects, such as %s, are not read, because their keys do not have the layout %s",
			a.Undated, a.Example, l.Subject())
		s.troubles.Begin(s.site, "undated", what,
			remedy.Say("correct objects.ByDate, or leave them out with objects.Match"))
	} else {
		s.troubles.End("undated")
	}
	p.endAudit()
	p.audited = now
	return nil
}

// maxOverdue is the number of overdue objects that the log names in a round.
const maxOverdue = 100

// inspect adds an object to the audit, and reports whether it is overdue. One that was written during the audit is left
// to the next, which must also find those that the walk has passed by.
func (c *calendar) inspect(o entry) (isOverdue bool) {
	a := c.Audit
	switch date, ok := c.layout.dateOf(o.Key); {
	case !ok && a.Undated == 0:
		a.Undated, a.Example = 1, o.Key
	case !ok:
		a.Undated++
	case date.Before(a.Before) && !c.hasSeen(o) && !o.LastModified.After(a.Began):
		a.Newest = later(a.Newest, o.LastModified)
		return true
	}
	return false
}
