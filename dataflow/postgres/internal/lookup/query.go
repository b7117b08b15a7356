// Package lookup finds rows of a table by their keys.
//
//   - A [Query] asks for the rows of many keys at once.
//   - A [Cache] keeps rows as the server's text, so its size is known and records share no memory.
package lookup

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unsafe"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/client"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/decode"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/encode"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/schema"
)

// A Query finds the rows of keys. It joins arrays of the keys with the table, so the database decides which keys are
// equal. Any goroutine may call its methods.
type Query struct {
	table    *schema.Table
	key      []encode.Cell
	decoders []decode.Func
	sql      string
	security schema.RowSecurity
}

// NewQuery matches the types of keys and rows with a table or view, and checks its index and the user's privileges.
func NewQuery(ctx context.Context, conn *pgx.Conn, table string, key *schema.Key, row reflect.Type) (*Query, error) {
	t, err := schema.Describe(ctx, conn, table)
	if err != nil {
		return nil, err
	}
	q := &Query{table: t}
	fields, keyColumns, err := key.Match(ctx, conn, t)
	if err != nil {
		return nil, err
	}
	if q.key, err = encode.Cells(fields, keyColumns); err != nil {
		return nil, err
	}
	columns, err := q.matchRow(row)
	if err != nil {
		return nil, operator.Permanent(err)
	}

	if t.Kind != 'v' && t.Kind != 'f' { // views and foreign tables have no indexes
		if err := t.CheckUnique(ctx, conn, keyColumns, false); err != nil {
			return nil, err
		}
	}
	if q.security, err = t.RowSecurity(ctx, conn); err != nil {
		return nil, err
	}
	missing, err := t.MissingGrants(ctx, conn, slices.Concat(keyColumns, columns), "SELECT")
	if q.security.Remedy != "" {
		missing = append(missing, q.security.Remedy)
	}
	if err = errors.Join(err, schema.Lacking(conn, t.SQL, missing)); err != nil {
		return nil, err
	}
	if err := q.compose(ctx, conn, columns); err != nil {
		return nil, err
	}
	return q, q.Fetch(ctx, conn, nil, nil)
}

func (q *Query) matchRow(row reflect.Type) ([]schema.Column, error) {
	fields, err := schema.Fields(row)
	if err != nil {
		return nil, err
	}
	columns, err := q.table.Match(fields)
	if err != nil {
		return nil, err
	}
	q.decoders = make([]decode.Func, len(fields))
	errs := make([]error, len(fields))
	for i, f := range fields {
		q.decoders[i], errs[i] = decode.New(f, columns[i])
	}
	return columns, errors.Join(errs...)
}

func (q *Query) compose(ctx context.Context, conn *pgx.Conn, columns []schema.Column) error {
	var arrays, names, equal, selected []string
	for i, c := range q.key {
		// A cast to the column's own type would cut a key to its length, and find a wrong row.
		var base string
		if err := conn.QueryRow(ctx, "SELECT format_type($1, -1)", c.Column.Base).Scan(&base); err != nil {
			return err
		}
		arrays, names = append(arrays, fmt.Sprintf("$%d::text[]", i+1)), append(names, fmt.Sprint("k", i))
		equal = append(equal, fmt.Sprintf("t.%s = k.k%d::%s", c.Column.SQL, i, base))
	}
	for _, c := range columns {
		selected = append(selected, "t."+c.SQL)
	}
	q.sql = fmt.Sprintf("SELECT k.n, %s FROM unnest(%s) WITH ORDINALITY k (%s, n) JOIN %s t ON %s",
		strings.Join(selected, ", "), strings.Join(arrays, ", "), strings.Join(names, ", "), q.table.SQL,
		strings.Join(equal, " AND "))
	return nil
}

// AppendKey appends the text of each column of a key and the byte 0. It returns false if no row can have the key.
func (q *Query) AppendKey(dst []byte, key unsafe.Pointer) (_ []byte, ok bool) {
	for i := range q.key {
		if dst, ok = q.key[i].AppendText(dst, key); !ok {
			return dst, false
		}
		dst = append(dst, 0)
	}
	return dst, true
}

// A Row has the text of each column after its length plus one. The length 0 is NULL.
type Row []byte

// Fetch sets rows[i] to the row of keys[i], or to nil. A key that is no value of its column has no row.
func (q *Query) Fetch(ctx context.Context, conn *pgx.Conn, keys []string, rows []Row) error {
	err := client.Do(ctx, conn, func() error { return q.fetch(ctx, conn, keys, rows) })
	if e, ok := errors.AsType[*pgconn.PgError](err); !ok || !strings.HasPrefix(e.Code, "22") || len(keys) == 0 {
		return err
	}
	if len(keys) == 1 {
		return client.Do(ctx, conn, func() error { return q.excuse(ctx, conn, keys[0], err) })
	}
	half := len(keys) / 2
	if err := q.Fetch(ctx, conn, keys[:half], rows[:half]); err != nil {
		return err
	}
	return q.Fetch(ctx, conn, keys[half:], rows[half:])
}

// excuse returns nil if the server cannot read a key, and otherwise the failure of its query. A view may fail, too.
func (q *Query) excuse(ctx context.Context, conn *pgx.Conn, key string, failure error) error {
	now, err := schema.Describe(ctx, conn, q.table.SQL)
	if err != nil {
		return err
	}
	for i, text := range strings.Split(key, "\x00")[:len(q.key)] {
		c := q.key[i].Column
		if !slices.ContainsFunc(now.Columns, func(n schema.Column) bool { return n.SQL == c.SQL && n.Base == c.Base }) {
			return fmt.Errorf("column %s of %s has changed its type; the next attempt uses the new one", c.SQL, now.SQL)
		}
		types := []uint32{c.Base}
		_, err := conn.PgConn().ExecParams(ctx, "SELECT $1", [][]byte{[]byte(text)}, types, nil, nil).Close()
		if e, ok := errors.AsType[*pgconn.PgError](err); ok && strings.HasPrefix(e.Code, "22") {
			return nil
		} else if err != nil {
			return err
		}
	}
	return operator.Permanent(fmt.Errorf("%w: %w", q.describe(key), failure))
}

func (q *Query) fetch(ctx context.Context, conn *pgx.Conn, keys []string, rows []Row) error {
	clear(rows)
	var ambiguous error
	err := q.run(ctx, conn.PgConn(), q.arrays(keys), func(values [][]byte) {
		n, _ := strconv.Atoi(string(values[0]))
		if rows[n-1] != nil {
			ambiguous = fmt.Errorf("%w has several rows; look rows up by a key that is unique", q.describe(keys[n-1]))
		}
		rows[n-1] = pack(values[1:])
	})
	return cmp.Or(err, operator.Permanent(ambiguous))
}

// run calls row with each result of the query.
func (q *Query) run(ctx context.Context, conn *pgconn.PgConn, args [][]byte, row func([][]byte)) error {
	if q.security.IsActive {
		return q.table.ReadAll(ctx, conn, q.sql, args, row)
	}
	result := conn.ExecParams(ctx, q.sql, args, nil, nil, nil)
	for result.NextRow() {
		row(result.Values())
	}
	_, err := result.Close()
	return err
}

// arrays returns an array of text for each column of the keys.
func (q *Query) arrays(keys []string) [][]byte {
	arrays := make([][]byte, len(q.key))
	for i := range arrays {
		arrays[i] = []byte{'{'}
	}
	for n, rest := range keys {
		for i := range arrays {
			if n > 0 {
				arrays[i] = append(arrays[i], ',')
			}
			var text string
			text, rest, _ = strings.Cut(rest, "\x00")
			arrays[i] = encode.AppendElement(arrays[i], []byte(text))
		}
	}
	for i := range arrays {
		arrays[i] = append(arrays[i], '}')
	}
	return arrays
}

const lengthBytes = 4

func pack(values [][]byte) Row {
	size := 0
	for _, v := range values {
		size += lengthBytes + len(v)
	}
	row := make(Row, 0, size)
	for _, v := range values {
		length := uint32(len(v)) + 1
		if v == nil {
			length = 0
		}
		row = append(binary.LittleEndian.AppendUint32(row, length), v...)
	}
	return row
}

// Decode sets the struct at to, which must be zero. Key is for the error, which is permanent.
func (q *Query) Decode(key []byte, row Row, to unsafe.Pointer) error {
	for _, set := range q.decoders {
		var text []byte
		length := binary.LittleEndian.Uint32(row)
		row = row[lengthBytes:]
		if length > 0 {
			text, row = row[:length-1], row[length-1:]
		}
		if err := set(text, to); err != nil {
			return operator.Permanent(fmt.Errorf("%w: %w", q.describe(string(key)), err))
		}
	}
	return nil
}

// describe names a key, as a part of an error.
func (q *Query) describe(key string) error {
	text := strings.ReplaceAll(strings.TrimSuffix(key, "\x00"), "\x00", ", ")
	return operator.Errorf("key %.80q of %s", operator.Private(text), q.table.SQL)
}
