package postgres

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/wal"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// This file decides which changes pass while their table is read; see package position.

// maxUnseen is the number of transactions after which those that are visible are removed from the position.
const maxUnseen = 256

// meetSnapshot makes the requests that are needed before the current change of a table can be applied.
func (r *reader) meetSnapshot(l *layout) error {
	t := l.progress
	if t.Done && t.End == 0 {
		return nil
	}
	if r.noteUnseen(t) && len(t.Unseen)%maxUnseen == 0 {
		if err := r.dropVisible(t); err != nil {
			return err
		}
	}
	if l.keyErr != nil || l.hasPlainKey() || len(t.Bounds()) == 0 {
		return nil
	}
	if err := r.describeOrder(l.binding); err != nil || len(t.Bounds()) == 0 {
		return err
	}
	return r.rankKeys(l)
}

// noteUnseen reports whether it has added the current transaction to those that the next range must see.
func (r *reader) noteUnseen(t *position.Table) bool {
	if n := len(t.Unseen); t.Done || n > 0 && t.Unseen[n-1] == r.stream.xid {
		return false
	}
	t.Unseen = append(t.Unseen, r.stream.xid)
	r.at.Changed()
	return true
}

func (r *reader) dropVisible(t *position.Table) error {
	now, err := catalog.CurrentSnapshot(r.session.ctx, r.session.conn)
	if err == nil {
		t.Unseen = slices.DeleteFunc(t.Unseen, now.Sees)
		r.at.Changed()
	}
	return err
}

// awaitUnseen reports whether all transactions that the stream has had become visible within a moment. The stream rests
// meanwhile, because with a synchronous standby its latest transaction hardly ever is.
func (r *reader) awaitUnseen(t *position.Table) (isVisible bool, err error) {
	pauses := remote.Backoff{First: time.Millisecond}
	for i := 0; i < 8 && len(t.Unseen) > 0 && err == nil; i++ {
		if err = r.dropVisible(t); err == nil && len(t.Unseen) > 0 {
			err = pauses.Pause(r.session.ctx)
		}
	}
	return len(t.Unseen) == 0, err
}

// skips reports whether the snapshot includes the current change of a key.
func (r *reader) skips(l *layout, key [][]byte) bool {
	t, rank := l.progress, 0
	switch {
	case !t.Filters():
		return false
	case l.hasPlainKey():
		rank = t.Rank(key)
	case len(t.Bounds()) > 0:
		rank = l.load.ranks[joinKey(key)]
	}
	return t.Skips(key, rank, r.stream.xid, r.stream.commit)
}

// hasPlainKey reports whether Go can compare the keys as the index does. It knows no collation.
func (b *binding) hasPlainKey() bool {
	return !slices.ContainsFunc(b.key, func(c boundColumn) bool {
		return !isInteger(c.Column) && c.Base != pgtype.UUIDOID
	})
}

// describeOrder finds the order of a table's keys. A snapshot cannot go on in another one.
func (r *reader) describeOrder(b *binding) (err error) {
	t, l := b.progress, &b.load
	if b.isBag {
		return nil
	}
	if l.order == nil {
		if l.order, err = catalog.DescribeOrder(r.session.ctx, r.session.conn, b.table); err != nil {
			return cmp.Or(r.review(b), err)
		}
	}
	switch {
	case b.hasPlainKey():
		if n := len(t.Ranges); n > 0 && t.After == nil { // an earlier release has had the same order
			t.After = t.Ranges[n-1].Last
		}
	case t.Order == "" || t.After == nil && t.Latest == nil:
		t.Order = l.order.Name
	case t.Order != l.order.Name:
		return r.pass(b, errors.New("its key has got another order during the snapshot"))
	}
	return nil
}

// joinKey returns a key as one string. No text has a zero byte.
func joinKey(key [][]byte) string { return string(bytes.Join(key, []byte{0})) }

// rankKeys has the server compare the keys of the current change with the bounds of the snapshot, unless it has done so.
// The same request has the keys of the table's other changes in the queue.
func (r *reader) rankKeys(l *layout) error {
	s, bounds := r.stream, l.progress.Bounds()
	l.readKeys(&s.change)
	_, hasNew := l.load.ranks[joinKey(l.newKey)]
	_, hasOld := l.load.ranks[joinKey(l.oldKey)]
	if hasNew && (hasOld || len(s.change.Old) == 0) && slices.EqualFunc(bounds, l.load.bounds, slices.Equal) {
		return nil
	}

	ranks, columns := map[string]int{}, make([][]string, len(l.key))
	var keys []string
	add := func(key [][]byte) {
		text := joinKey(key)
		if _, has := ranks[text]; !has {
			ranks[text], keys = 0, append(keys, text)
			for i, value := range key {
				columns[i] = append(columns[i], string(value))
			}
		}
	}
	var c wal.Change
	for i := 0; i < s.queue.Len() && s.queue.At(i)[0] != 'R'; i++ { // the layout may change there
		m := s.queue.At(i)
		if m[0] != 'I' && m[0] != 'U' && m[0] != 'D' || c.Parse(m) != nil || c.Relation != l.table.OID {
			continue
		}
		l.readKeys(&c)
		add(l.newKey)
		if len(c.Old) > 0 {
			add(l.oldKey)
		}
	}

	found, err := l.load.order.Rank(r.session.ctx, r.session.conn, columns, bounds)
	if err != nil {
		return err
	}
	for i, rank := range found {
		ranks[keys[i]] = rank
	}
	l.load.ranks, l.load.bounds = ranks, bounds
	return nil
}
