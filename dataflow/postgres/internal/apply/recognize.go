package apply

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/flyball-stream/flyball/dataflow/internal/dynamic"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/schema"
)

// A recognizer says how to recognize a row whose derived key has changed; see moves.go. Its numbers are indexes of the
// plan's columns.
type recognizer struct {
	indexes          [][]int // the unique indexes by which the table identifies its rows
	isByKey          bool    // rows that these leave are identified by the key
	dynamic.Identity         // or else by this
	width            int     // the number of columns
}

// uniqueIndexes has the columns of the unique indexes of the table $1 that are within the columns $2, and whether a
// foreign key refers to each. Those come first, and then one for the columns $3.
const uniqueIndexes = `
SELECT key, is_referred FROM pg_catalog.pg_index, LATERAL (SELECT (indkey::int2[])[0:indnkeyatts - 1],
	EXISTS (SELECT FROM pg_catalog.pg_constraint WHERE contype = 'f' AND conindid = indexrelid)) x (key, is_referred)
WHERE indrelid = $1 AND indisunique AND indisvalid AND indpred IS NULL AND key <@ $2
ORDER BY is_referred DESC, key @> $3 AND key <@ $3 DESC, indisprimary DESC, indnkeyatts, indexrelid`

// describeRecognizer gives the plan for a derived key a recognizer, unless the key alone identifies the rows.
func (p *Plan) describeRecognizer(ctx context.Context, conn *pgx.Conn) error {
	if slices.ContainsFunc(p.columns, func(c schema.Column) bool { return c.IsAlways }) { // no update may set it
		return nil
	}
	r := &recognizer{isByKey: !p.Layout.IsBag && p.Layout.Identity == nil, width: len(p.columns)}
	if id := p.Layout.Identity; id != nil {
		r.Identity = *id
	}
	var numbers, key []int16
	for _, c := range p.columns {
		numbers = append(numbers, c.Number)
	}
	var isReferred bool
	rows, _ := conn.Query(ctx, uniqueIndexes, p.Table.OID, numbers, numbers[:p.keys]) // rows has the error
	_, err := pgx.ForEachRow(rows, []any{&key, &isReferred}, func() error {
		if isReferred || r.indexes == nil {
			var index []int
			for _, n := range key {
				index = append(index, slices.Index(numbers, n))
			}
			r.indexes = append(r.indexes, index)
		}
		return nil
	})

	lacksKey := func(index []int) bool {
		for i := range p.keys {
			if !slices.Contains(index, i) {
				return true
			}
		}
		return false
	}
	if p.Layout.IsBag || slices.ContainsFunc(r.indexes, lacksKey) || !r.isByKey && r.indexes == nil {
		p.recognizer = r
	}
	return err
}

// A place is where a row of the table is. Its transaction tells it from a later row in the same place.
type place struct {
	part, xmin uint32
	ctid       string
}

// withVersions returns statements with a query between two texts. The query has the rows that the changes in the stage
// replace or delete, and their new rows. Without an old row it has nothing.
func (x *Transaction) withVersions(w Write, before, after string) string {
	p := w.Plan
	if w.Replaces {
		return before + p.describeVersions(p.differences(), "SELECT FROM "+p.Table.SQL) + after
	}
	return p.byIndex(before + p.describeVersions(x.touched(p), "SELECT FROM versions WHERE place IS NOT NULL") + after)
}

// classes returns the number of classes of a version.
func (p *Plan) classes() int {
	if p.Layout.IsBag {
		return len(p.recognizer.indexes)
	}
	return len(p.recognizer.indexes) + 1
}

// versionOf returns the version in a row of [Plan.describeVersions].
func (p *Plan) versionOf(row [][]byte) *version {
	values := make([]uint64, len(row)-4)
	for i, text := range row[4:] {
		values[i] = numberOf(text)
	}
	n := p.classes()
	return &version{place: placeOf(row[1:]), n: int64(numberOf(row[0])), classes: values[:n], cells: values[n:]}
}

// placeOf returns the place in the columns part, born and place. It is zero for a new row.
func placeOf(row [][]byte) place {
	return place{uint32(numberOf(row[0])), uint32(numberOf(row[1])), string(row[2])}
}

// numberOf returns the bits of a bigint, or 0 for NULL.
func numberOf(text []byte) uint64 {
	n, _ := strconv.ParseInt(string(text), 10, 64)
	return uint64(n)
}

// The queries for versions have the columns n, part, born and place, and then those of the records.

// stored returns the list that selects all of these but n from the row t of the table.
func (p *Plan) stored() string {
	list := "t.tableoid AS part, t.xmin AS born, t.ctid AS place"
	for i, c := range p.columns {
		collate := ""
		if i < p.keys {
			collate = p.key[i].collate
		}
		list += fmt.Sprintf(", t.%s%s AS c%d", c.SQL, collate, i)
	}
	return list
}

// brought returns a query for the upserts in the stage. In a bag, each is repeated as often as it adds copies, or as it
// has copies if all are wanted.
func (p *Plan) brought(wantsAll bool) string {
	from := p.last + " s"
	if p.Layout.IsBag {
		copies := p.missingCopies()
		if wantsAll {
			copies = "copies"
		}
		from += ", generate_series(1, " + copies + ")"
	}
	return fmt.Sprintf("SELECT n, NULL, NULL, NULL, %s FROM %s WHERE NOT deletes", numbered("c", len(p.columns)), from)
}

// touched returns a query for the versions of the keys in the stage.
func (x *Transaction) touched(p *Plan) (query string) {
	for _, v := range append([]*Plan{p}, x.variants[p]...) {
		condition, clauses := v.hasKey("s"), "OFFSET 0"
		if p.isHashed() {
			condition = p.hasHashedKey("s")
		}
		if p.Layout.IsBag {
			clauses = surplusCopies
		}
		query += fmt.Sprintf("SELECT n, f.* FROM %s s, LATERAL (SELECT %s FROM %s t WHERE %s %s) f UNION ALL ",
			p.last, p.stored(), p.Table.SQL, condition, clauses)
	}
	return query + p.brought(false)
}

// differences has the rows of the table that the stage lacks, and the reverse. It sorts both once.
const differences = `
SELECT n, part, born, place, %[1]s FROM (
	SELECT *, count(place) OVER w AS olds, count(*) OVER w - count(place) OVER w AS news,
		row_number() OVER (PARTITION BY spelling, place IS NULL) AS copy
	FROM (SELECT *, %[2]s AS spelling FROM (SELECT 0::bigint AS n, %[3]s FROM %[4]s t UNION ALL %[5]s) v) v
	WINDOW w AS (PARTITION BY spelling)
) v WHERE copy > least(olds, news)`

// differences returns a query for the versions of a write that replaces the whole table.
func (p *Plan) differences() string {
	columns := numbered("c", len(p.columns))
	return fmt.Sprintf(differences, columns, textOf("ROW("+columns+")"), p.stored(), p.Table.SQL, p.brought(true))
}

// describeVersions returns a query that has classes and cells in place of the values of versions. It is empty unless a
// second query has rows.
func (p *Plan) describeVersions(versions, needed string) string {
	list := []string{"n, part, born, place"}
	for _, index := range p.recognizer.indexes {
		var columns []string
		for _, i := range index {
			columns = append(columns, fmt.Sprint("c", i))
		}
		list = append(list, fmt.Sprintf("CASE num_nulls(%s) WHEN 0 THEN dense_rank() OVER (ORDER BY %[1]s) END",
			strings.Join(columns, ", ")))
	}
	switch {
	case p.Layout.IsBag:
	case p.isHashed():
		list = append(list, "dense_rank() OVER (ORDER BY "+p.identityOf(p.stagedKeyIn(""))+")")
	default:
		list = append(list, "dense_rank() OVER (ORDER BY "+p.stagedKey()+")")
	}
	for i := 0; i < len(p.columns) && !p.recognizer.isByKey; i++ {
		list = append(list, hashOfCell(p.columns[i], fmt.Sprint("c", i)))
	}
	return fmt.Sprintf("WITH versions AS (%s) SELECT %s FROM versions WHERE EXISTS (%s)",
		versions, strings.Join(list, ", "), needed)
}

// hashOfCell returns the hash of a value of a column. A number has the same one at each scale.
func hashOfCell(c schema.Column, value string) string {
	if c.Base == pgtype.NumericOID {
		value = "pg_catalog.trim_scale(" + value + ")"
	}
	return "pg_catalog.hashtextextended(" + textOf(value) + ", 0)"
}
