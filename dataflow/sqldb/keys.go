package sqldb

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// mostKeys limits the keys in the condition of a statement.
const mostKeys = 100

// deletionOf returns a record that deletes an encoded key. It shares no memory with the key.
func deletionOf(key []byte) record {
	return record{data: append(binary.LittleEndian.AppendUint32([]byte{isDeletion}, uint32(len(key))), key...)}
}

// withKeys returns the clauses FROM and WHERE for the rows with exactly the keys of some records, and their arguments.
// They come from a deletion, so that all statements agree on the row of a key.
func (w *writer) withKeys(records []record) (clauses string, args []any) {
	deletions := make([]record, len(records))
	for i, r := range records {
		deletions[i] = deletionOf(r.key())
	}
	statement, args := w.statement(deletions)
	return strings.TrimPrefix(statement, "DELETE"), args
}

// findEach calls a function that looks for the rows of some keys. MySQL refuses even to compare a column with a text
// that its character set lacks. Such a key has no row, so after a refusal each key is tried alone.
func findEach[Key any](keys []Key, find func([]Key) error) error {
	if err := find(keys); classOf(err) != refused {
		return err
	}
	for one := range slices.Chunk(keys, 1) {
		if err := find(one); err != nil && classOf(err) != refused {
			return err
		}
	}
	return nil
}

// keyColumns returns the columns of the key, each with the name of its table.
func (w *writer) keyColumns() (all []string) {
	for _, name := range w.layout.names()[:w.layout.Keys] {
		all = append(all, w.quote(w.layout.Table)+"."+w.quote(name))
	}
	return all
}

// hasKey returns the condition that no column of the key is NULL. Other rows are none of the sink's.
func (w *writer) hasKey() string {
	return strings.Join(w.keyColumns(), " IS NOT NULL AND ") + " IS NOT NULL"
}

// readKeys returns a deletion for each row of the table that a condition selects. Other clauses may follow that.
func (w *writer) readKeys(ctx context.Context, condition string) (all []record, _ error) {
	columns := w.keyColumns()
	values, into := make([]any, len(columns)), make([]any, len(columns))
	for i := range columns {
		into[i] = &values[i]
		if !w.isMySQL { // otherwise the driver parses the text in a column of times
			columns[i] = "+" + columns[i]
		}
	}
	query := fmt.Sprintf("SELECT %s FROM %s WHERE %s", strings.Join(columns, ", "), w.quote(w.layout.Table), condition)
	err := w.query(ctx, query, nil, func() {
		var key []byte
		for _, v := range values {
			key = appendValue(key, w.argumentOf(v))
		}
		all = append(all, deletionOf(key))
	}, into...)
	return all, err
}

// argumentOf returns the argument that equals a value which the driver has read.
func (w *writer) argumentOf(value any) any {
	switch v := value.(type) {
	case []byte:
		if w.isMySQL && utf8.Valid(v) { // texts come as bytes, too
			return string(v)
		}
	case float32:
		return float64(v)
	case time.Time:
		return v.Format("2006-01-02 15:04:05.999999")
	}
	return value
}

// A scratch is a set of rows in the table flyball_spill, with IDs that begin with it. They sort after the pieces of the
// outbox. The sink's user may lack the privilege to create a temporary table.
type scratch string

func newScratch(purpose, entryID string) scratch {
	sum := sha256.Sum256([]byte(entryID))
	return scratch(fmt.Sprintf("%s-%x", purpose, sum[:8]))
}

// prefix returns the beginning of each ID. It has only letters, digits and hyphens.
func (s scratch) prefix() string { return string(s) + "-" }

func (s scratch) clear(ctx context.Context, c *conn) error {
	return c.exec(ctx, "DELETE FROM "+spill+" WHERE id >= ? AND id < ?", s.prefix(), string(s)+".") // '.' follows '-'
}

// A digest stands for a key.
type digest [16]byte

func digestOf(r record) digest {
	sum := sha256.Sum256(r.key())
	return digest(sum[:])
}

const (
	mostDigests        = 1 << 15 // in the memory of a set, where each takes about 40 bytes
	digestsInStatement = 250
)

// A deletedSet has the keys whose last change in a transaction is a deletion. When there are too many for its memory,
// it moves them to the database. It must be cleared before the transaction commits.
type deletedSet struct {
	conn     *conn
	recent   map[digest]bool
	earlier  scratch
	hasMoved bool
}

func (s *deletedSet) isEmpty() bool { return len(s.recent) == 0 && !s.hasMoved }

// update adds the keys of deletions, and removes the keys of rows. No two records have the same key.
func (s *deletedSet) update(ctx context.Context, records []record) error {
	var revived []digest
	for _, r := range records {
		switch {
		case r.isDeletion():
			s.recent[digestOf(r)] = true
		case !s.isEmpty():
			d := digestOf(r)
			delete(s.recent, d)
			revived = append(revived, d)
		}
	}
	if s.hasMoved {
		err := s.inPortions(revived, "?", func(list string, ids []any) error {
			return s.conn.exec(ctx, "DELETE FROM "+spill+" WHERE id IN ("+list+")", ids...)
		})
		if err != nil {
			return err
		}
	}
	if len(s.recent) <= mostDigests {
		return nil
	}

	all := slices.Collect(maps.Keys(s.recent))
	s.recent, s.hasMoved = map[digest]bool{}, true
	return s.inPortions(all, "(?, '')", func(list string, ids []any) error {
		return s.conn.exec(ctx, "INSERT INTO "+spill+" (id, data) VALUES "+list+s.conn.ignore, ids...)
	})
}

// filter returns the deletions whose keys the set has, or else the rows whose keys it lacks. It reuses the slice.
func (s *deletedSet) filter(ctx context.Context, records []record, wantsDeletions bool) ([]record, error) {
	records = slices.DeleteFunc(records, func(r record) bool { return r.isDeletion() != wantsDeletions })
	if s.isEmpty() && !wantsDeletions {
		return records, nil
	}
	var unknown []digest
	for i := 0; i < len(records) && s.hasMoved; i++ {
		if d := digestOf(records[i]); !s.recent[d] {
			unknown = append(unknown, d)
		}
	}
	found := map[string]bool{}
	err := s.inPortions(unknown, "?", func(list string, ids []any) error {
		var id string
		query := "SELECT id FROM " + spill + " WHERE id IN (" + list + ")"
		return s.conn.query(ctx, query, ids, func() { found[id] = true }, &id)
	})
	return slices.DeleteFunc(records, func(r record) bool {
		d := digestOf(r)
		return (s.recent[d] || len(found) > 0 && found[s.idOf(d)]) != wantsDeletions
	}), err
}

func (s *deletedSet) idOf(d digest) string { return s.earlier.prefix() + hex.EncodeToString(d[:]) }

// inPortions calls f with the IDs of some digests at a time, and a list that repeats an item for each.
func (s *deletedSet) inPortions(all []digest, item string, f func(list string, ids []any) error) error {
	for some := range slices.Chunk(all, digestsInStatement) {
		ids := make([]any, len(some))
		for i, d := range some {
			ids[i] = s.idOf(d)
		}
		if err := f(item+strings.Repeat(", "+item, len(ids)-1), ids); err != nil {
			return err
		}
	}
	return nil
}

func (s *deletedSet) clear(ctx context.Context) error {
	if !s.hasMoved {
		return nil
	}
	return s.earlier.clear(ctx, s.conn)
}
