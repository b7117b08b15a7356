package sqldb

import (
	"bytes"
	"context"
	"database/sql"
	"fmt"
	"hash/fnv"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A sample describes the target after a commit. It shows later that the table has been emptied, or that another has
// taken its name.
//
// The catalogs cannot tell that. They show no lasting ID of a table to a plain user, and their times and versions also
// change with ALTER TABLE, OPTIMIZE and VACUUM. So the rows decide, and the stamp only says how many of them must
// differ: a client may change a row of the table, but a migration that keeps the table changes none. With
// DeleteOthers no client should, so other values in one row show that the table was loaded from an older copy.
//
// Invariant: a transaction compares the sample before it writes, and takes the next one afterwards. So the sink's own
// rows cannot hide a loss, and a start that ends before its fill finds the same difference again.
type sample struct {
	// Stamp changes with the definition of the table, and may change for other reasons.
	Stamp string `json:"stamp"`
	// Types is a hash of the names and types of the layout's columns. Only samples with the same one have equal sums.
	Types     uint64    `json:"types"`
	Witnesses []witness `json:"witnesses,omitempty"` // the latest first
}

// A witness is a key of the table.
type witness struct {
	Key   []byte `json:"key"`
	Sum   uint64 `json:"sum,omitempty"` // of the beginning of each value in its row, or 0 without a row
	IsOwn bool   `json:"own,omitempty"` // the sink has written the key
}

func (x witness) hasRow() bool { return x.Sum != 0 }

// mostWitnesses limits the witnesses that have a row. One more has none.
const mostWitnesses = 4

const errDropped = operator.Differs("it was dropped")

// A sampler compares the sample of a writer's table, and takes the next one.
type sampler struct {
	*writer
	now    sample // with the witnesses of the earlier one, until take is called
	isSole bool   // the sink has DeleteOthers

	upserted [][]byte // the latest keys, with the latest one last
	deleted  []byte
}

// note keeps the latest keys of some changes of one kind.
func (s *sampler) note(changes []record) {
	for _, r := range changes[max(len(changes)-mostWitnesses, 0):] {
		if key := bytes.Clone(r.key()); r.isDeletion() {
			s.deleted = key
		} else {
			s.upserted = append(s.upserted[max(len(s.upserted)+1-mostWitnesses, 0):], key)
		}
	}
}

// compare returns [operator.Differs] if the table is not the one that an entry describes.
//
// It reads the rows first, because that locks the definition of the table in MySQL until the transaction ends.
func (s *sampler) compare(ctx context.Context, e entry) error {
	was, name := e.note.Sample, "table "+s.layout.Table
	if !e.layout.covers(s.layout) {
		was = sample{}
	}
	witnesses, err := s.read(ctx, was.Witnesses)
	if classOf(err) == lasting {
		if t, failure := s.describe(ctx, s.conn, s.layout.Table); failure == nil && t.columns == nil {
			err = errDropped
		}
	}
	if err == nil {
		s.now = sample{Witnesses: witnesses}
		err = s.readDefinition(ctx, was, slices.Equal(e.layout.Columns, s.layout.Columns))
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}

	isRedefined, hasSameTypes := s.now.Stamp != was.Stamp, s.now.Types == was.Types
	if isRedefined && !hasSameTypes && was.Stamp != "" && e.note.Phase == listing {
		return operator.Differs(name + " was altered during its backfill") // the listed keys may have another form
	}
	for i, x := range was.Witnesses {
		now := witnesses[i]
		if isRedefined && (x.hasRow() != now.hasRow() || x.Sum != now.Sum && hasSameTypes) {
			return operator.Differs(name + " was dropped and made again, or has lost what the sink has written")
		}
		if s.isSole && hasSameTypes && x.IsOwn && x.hasRow() && now.hasRow() && x.Sum != now.Sum {
			return operator.Differs(name + " has other values than the sink has written")
		}
	}
	if !slices.ContainsFunc(was.Witnesses, witness.hasRow) || slices.ContainsFunc(witnesses, witness.hasRow) {
		return nil
	}
	if !slices.ContainsFunc(was.Witnesses, func(x witness) bool { return x.hasRow() && x.IsOwn }) {
		if isEmpty, err := s.isEmpty(ctx, s.layout.Table); !isEmpty {
			return err
		}
	}
	return operator.Differs(name + " was emptied")
}

// readDefinition sets the stamp and the types.
func (s *sampler) readDefinition(ctx context.Context, was sample, hasSameColumns bool) error {
	query, args := "PRAGMA schema_version", []any(nil)
	if s.isMySQL {
		query, args = "SELECT CONCAT('created ', COALESCE(create_time, '')) FROM information_schema.tables "+
			"WHERE table_schema = DATABASE() AND table_name = ?", []any{s.layout.Table}
	}
	if err := s.query(ctx, query, args, nil, &s.now.Stamp); err != nil {
		return err
	}
	s.now.Types = was.Types
	if s.now.Stamp == was.Stamp && hasSameColumns {
		return nil
	}
	t, err := s.describe(ctx, s.conn, s.layout.Table)
	if err == nil && t.columns == nil {
		return errDropped
	}
	sum := fnv.New64a()
	for _, name := range s.layout.names() {
		if i := slices.IndexFunc(t.columns, func(c column) bool { return c.name == name }); i >= 0 {
			fmt.Fprintf(sum, "%q %q ", name, t.columns[i].typeName)
		}
	}
	s.now.Types = sum.Sum64()
	return err
}

// take returns the sample after the writer's changes. If it knows no key that has a row, it takes any.
func (s *sampler) take(ctx context.Context) (sample, error) {
	var candidates []witness
	for _, key := range slices.Backward(s.upserted) {
		candidates = append(candidates, witness{Key: key, IsOwn: true})
	}
	if s.deleted != nil {
		candidates = append(candidates, witness{Key: s.deleted})
	}
	candidates, err := s.read(ctx, append(candidates, s.now.Witnesses...))
	if err == nil && !slices.ContainsFunc(candidates, witness.hasRow) {
		candidates, err = s.addAny(ctx, candidates)
	}

	next, room := sample{Stamp: s.now.Stamp, Types: s.now.Types}, map[bool]int{true: mostWitnesses, false: 1}
	for _, x := range candidates {
		isKnown := slices.ContainsFunc(next.Witnesses, func(y witness) bool { return bytes.Equal(x.Key, y.Key) })
		if !isKnown && room[x.hasRow()] > 0 {
			next.Witnesses = append(next.Witnesses, x)
			room[x.hasRow()]--
		}
	}
	return next, err
}

// addAny adds a witness for some row of the table, if it has one.
func (s *sampler) addAny(ctx context.Context, all []witness) ([]witness, error) {
	found, err := s.readKeys(ctx, s.hasKey()+" LIMIT 1")
	if err != nil || len(found) == 0 {
		return all, err
	}
	added, err := s.read(ctx, []witness{{Key: found[0].key()}})
	return append(all, added...), err
}

// read returns witnesses with the sums that their keys have now.
func (s *sampler) read(ctx context.Context, witnesses []witness) ([]witness, error) {
	if len(witnesses) == 0 {
		return nil, nil
	}
	var index int
	var list string
	values, into := make([]sql.RawBytes, len(s.layout.Columns)), []any{&index}
	for i, name := range s.layout.names() {
		list, into = list+", SUBSTR("+s.quote(name)+", 1, 256)", append(into, &values[i])
	}

	witnesses = slices.Clone(witnesses)
	var indexes []int
	for i := range witnesses {
		witnesses[i].Sum, indexes = 0, append(indexes, i)
	}
	return witnesses, findEach(indexes, func(some []int) error {
		var queries []string
		var args []any
		for _, i := range some {
			clauses, more := s.withKeys([]record{deletionOf(witnesses[i].Key)})
			queries, args = append(queries, fmt.Sprint("SELECT ", i, list, clauses)), append(args, more...)
		}
		return s.query(ctx, strings.Join(queries, " UNION ALL "), args, func() {
			sum := fnv.New64a()
			fmt.Fprintf(sum, "%q", values)
			witnesses[index].Sum = sum.Sum64() | 1
		}, into...)
	})
}

// isEmpty reports whether a table has no rows.
func (c *conn) isEmpty(ctx context.Context, table string) (bool, error) {
	hasRows := false
	err := c.query(ctx, "SELECT 1 FROM "+c.quote(table)+" LIMIT 1", nil, nil, &hasRows)
	return !hasRows && err == nil, err
}

// compareSample is [sampler.compare] outside a transaction, for the columns of a layout. It finds no difference if a
// commit has followed the entry.
func compareSample(ctx context.Context, c *conn, e entry, l layout, isSole bool) error {
	s := newWriter(c, operator.Site{}, l, e.id).sampler
	s.isSole = isSole
	err := s.compare(ctx, e)
	if !differs(err) {
		return err
	}
	if now, failure := readEntry(ctx, c, e.id, ""); failure != nil || now.checkpoint != e.checkpoint {
		return failure
	}
	return err
}
