package objects

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A layout describes the beginning of keys that have a date. Its dates sort as their times do.
type layout struct {
	base string   // the directory of the place, with its slash
	dirs []string // patterns of the directories between it and the date
	lead string   // the text between those and the year
	date string   // from the year on, as a layout of package time
}

var (
	layoutPattern = regexp.MustCompile(`^(.*/)?([^/*?[]*)(2006\D*01(?:\D*02(?:\D*15(?:\D*04)?)?)?\D*)$`)
	datePattern   = regexp.MustCompile(`2006\D*01`)
)

// dateParts are the parts of a date in a layout, in their order.
var dateParts = [...]string{"2006", "01", "02", "15", "04"}

func parseLayout(prefix, text string) (l layout, err error) {
	m := layoutPattern.FindStringSubmatch(text)
	if m == nil || datePattern.MatchString(m[1]+m[2]) || strings.ContainsAny(m[3], "*?[") || text[0] == '/' {
		return l, fmt.Errorf(`%q: want directories, which may have wildcards, and then one date that begins with the `+
			`year, as in "2006/01/02/15/", "dt=2006-01-02/" or "*/CloudTrail/*/2006/01/02/"`, text)
	}
	l = layout{lead: m[2], date: m[3]}
	if prefix != "" {
		l.base = strings.TrimSuffix(prefix, "/") + "/"
	}
	for dir := range strings.SplitSeq(m[1], "/") {
		if _, err := path.Match(dir, ""); err != nil {
			return l, fmt.Errorf("%q: %w", dir, err)
		} else if dir != "" {
			l.dirs = append(l.dirs, dir)
		}
	}
	return l, nil
}

// format returns a time as keys have it. Package time would take some words and numbers in a layout for its own.
func (l layout) format(t time.Time) string {
	t = t.UTC()
	var b strings.Builder
	rest := l.date
	for i, n := range [...]int{t.Year(), int(t.Month()), t.Day(), t.Hour(), t.Minute()} {
		if before, after, ok := strings.Cut(rest, dateParts[i]); ok {
			fmt.Fprintf(&b, "%s%0*d", before, len(dateParts[i]), n)
			rest = after
		}
	}
	return b.String() + rest
}

// parse returns the start of the period with which a text begins.
func (l layout) parse(text string) (_ time.Time, ok bool) {
	if len(text) < len(l.date) {
		return time.Time{}, false
	}
	n, at := [...]int{0, 1, 1, 0, 0}, 0
	for i, part := range dateParts {
		if before := strings.Index(l.date[at:], part); before >= 0 {
			at += before + len(part)
			n[i], _ = strconv.Atoi(text[at-len(part) : at]) // the comparison below finds all mistakes
		}
	}
	t := time.Date(n[0], time.Month(n[1]), n[2], n[3], n[4], 0, 0, time.UTC)
	return t, n[0] > 0 && strings.HasPrefix(text, l.format(t))
}

// floor returns the start of the period with a time.
func (l layout) floor(t time.Time) time.Time {
	t, _ = l.parse(l.format(t))
	return t
}

// dateOf returns the start of a key's period, or false if the key does not have the layout.
func (l layout) dateOf(key string) (time.Time, bool) {
	rest, ok := strings.CutPrefix(key, l.base)
	for _, pattern := range l.dirs {
		var dir string
		dir, rest, _ = strings.Cut(rest, "/")
		matches, _ := path.Match(pattern, dir)
		ok = ok && matches
	}
	if rest, hasLead := strings.CutPrefix(rest, l.lead); ok && hasLead {
		return l.parse(rest)
	}
	return time.Time{}, false
}

// justBefore returns a text that sorts between the period with a time and most of the one before. It is not the name of
// a directory, whose content some stores would skip.
func (l layout) justBefore(t time.Time) string {
	date := strings.TrimRightFunc(l.format(t), func(r rune) bool { return r < '0' || r > '9' })
	date, last := date[:len(date)-1], date[len(date)-1]
	if last == '0' {
		return date
	}
	return date + string(last-1) + "~"
}

// closes returns the time before which an object shows periods to be over. The clock alone does not show that: the
// writer may be behind, or use another time zone. Nor does the key alone, whose date may be wrong.
func (l layout) closes(date, written, now time.Time, lateness time.Duration) time.Time {
	if written.Add(lateness).After(now) {
		date = date.Add(-lateness)
	}
	return l.floor(earlier(date, now.Add(-lateness)))
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// A calendar says which periods are closed. It is the note of a [container.Window], so its fields keep their names.
type calendar struct {
	Bucket string    `json:"bucket"`
	Prefix string    `json:"prefix"`
	Layout string    `json:"layout"`
	Closed []closing `json:"closed,omitempty"` // in order
	Audit  *audit    `json:"audit,omitempty"`  // that is under way

	layout layout
}

// A closing stands for the periods from the previous closing up to a time.
type closing struct {
	Before time.Time `json:"before"`
	// Newest is the latest time of change among their objects, by the store's clock. An object with a later one has
	// been neither read nor reported.
	Newest time.Time `json:"newest,omitzero"`
}

// An audit is a walk through all objects, in search of unread ones.
type audit struct {
	Began  time.Time `json:"began"`
	Before time.Time `json:"before"`          // periods were closed up to here then
	After  string    `json:"after,omitempty"` // the latest key
	Newest time.Time `json:"newest,omitzero"` // the latest time of change that it has reported
	// Undated is the number of keys that do not have the layout, and Example is the first.
	Undated int    `json:"undated,omitempty"`
	Example string `json:"example,omitempty"`
}

// open returns the start of the first open period. It is zero if none is closed.
func (c *calendar) open() time.Time {
	if len(c.Closed) == 0 {
		return time.Time{}
	}
	return c.Closed[len(c.Closed)-1].Before
}

// closingOf returns the closing of a period, or false if it is open.
func (c *calendar) closingOf(date time.Time) (closing, bool) {
	i, _ := slices.BinarySearchFunc(c.Closed, date.Add(1), func(c closing, t time.Time) int {
		return c.Before.Compare(t)
	})
	if i == len(c.Closed) {
		return closing{}, false
	}
	return c.Closed[i], true
}

// hasSeen reports whether an object was there when its period was closed, or has been reported since.
func (c *calendar) hasSeen(o entry) bool {
	date, ok := c.layout.dateOf(o.Key)
	closed, isClosed := c.closingOf(date)
	return ok && isClosed && !o.LastModified.After(closed.Newest)
}

// endAudit joins the closings that the audit has covered, so that their number stays small.
func (c *calendar) endAudit() {
	all := closing{c.Audit.Before, c.Audit.Newest}
	for len(c.Closed) > 0 && !c.Closed[0].Before.After(all.Before) {
		all.Newest, c.Closed = later(all.Newest, c.Closed[0].Newest), c.Closed[1:]
	}
	c.Audit = nil
	if !all.Before.IsZero() {
		c.Closed = slices.Insert(c.Closed, 0, all)
	}
}

var errUnordered error = remedy.Error(
	"the store does not list keys in order from a given one; leave out objects.ByDate")
