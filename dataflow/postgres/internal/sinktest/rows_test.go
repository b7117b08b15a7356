//go:build linux

package sinktest

import (
	"database/sql"
	"encoding/json"
	"math"
	"net/netip"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
)

// TestTypes compares what the sink writes with rows that the server has read from literals.
func TestTypes(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, `CREATE TYPE mood AS ENUM ('sad', 'glad'); CREATE DOMAIN code AS varchar(5) NOT NULL;
		CREATE TABLE got (b bool, i int8, u numeric, f float8, g float4, s text, raw bytea, at timestamptz,
			plain timestamp, day date, d interval, id uuid, p int, n text, ip inet, doc jsonb, js json, words text[],
			grid int[], moods mood[], blobs bytea[], price numeric(6,2), mood mood, code code);
		CREATE TABLE want (LIKE got);
		INSERT INTO want VALUES
		(true, -9223372036854775808, 18446744073709551615, 0.1, 0.1, E'a\tb\nc\rd\\N \\. ü''";--', '\x005cff',
			'2026-03-01 01:30:00.000002+02', '2026-02-28 23:30:00.000002', '2026-03-01', '-25:00:00.5',
			'01020000-0000-0000-0000-0000000000ff', 0, '', '::1', '{"a": [1, "\\"]}', '[1,  2]',
			ARRAY['NULL', NULL, 'a,"b\}', ''], '{{1,2},{3,4}}', '{glad}', ARRAY['\x22'::bytea], 12.35, 'sad', 'x'),
		(false, 0, 0, 'NaN', '-Infinity', '', NULL, '0044-03-15 00:00:00Z BC', '12000-01-01', '0001-01-01', '0',
			'00000000-0000-0000-0000-000000000000', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 0,
			'glad', '')`)
	type row struct {
		B              bool
		I              int64
		U              uint64
		F              float64
		G              float32
		S              string
		Raw            []byte
		At, Plain, Day time.Time
		D              time.Duration
		ID             [16]byte
		P              *int
		N              sql.NullString
		IP             *netip.Addr
		Doc            map[string]any
		JS             json.RawMessage
		Words          []*string
		Grid           [][]int32
		Moods          []string
		Blobs          [][]byte
		Price          float64
		Mood, Code     string
	}
	at := time.Date(2026, 3, 1, 1, 30, 0, 1700, time.FixedZone("", 2*3600))
	rows := []row{{
		true, math.MinInt64, math.MaxUint64, 0.1, 0.1, "a\tb\nc\rd\\N \\. ü'\";--", []byte{0, '\\', 255}, at, at, at,
		-25*time.Hour - time.Second/2, [16]byte{1, 2, 15: 255}, new(0), sql.NullString{Valid: true},
		new(netip.IPv6Loopback()), map[string]any{"a": []any{1, `\`}}, json.RawMessage("[1,  2]"),
		[]*string{new("NULL"), nil, new(`a,"b\}`), new("")}, [][]int32{{1, 2}, {3, 4}}, []string{"glad"},
		[][]byte{{'"'}}, 12.349, "sad", "x",
	}, {
		F: math.NaN(), G: float32(math.Inf(-1)), At: time.Date(-43, 3, 15, 0, 0, 0, 0, time.UTC),
		Plain: time.Date(12000, 1, 1, 0, 0, 0, 0, time.UTC), Mood: "glad",
	}}
	want := db.Rows("TABLE want ORDER BY b")
	must(t, insert(t, target(db, "got"), rows...))
	wantRows(t, db, "TABLE got ORDER BY b", want...)

	db.Exec("TRUNCATE got; ALTER TABLE got ADD PRIMARY KEY (b)")
	must(t, upsert(t, target(db, "got"), del[row](true), set(true, rows[0]), set(false, rows[1])))
	wantRows(t, db, "TABLE got ORDER BY b", want...)
}

func TestKeys(t *testing.T) {
	t.Parallel()
	db := pgtest.WithICU(t, `CREATE EXTENSION citext;
		CREATE COLLATION folded (provider = icu, locale = 'und-u-ks-level2', deterministic = false)`)

	t.Run("one key several times", func(t *testing.T) {
		db.Exec(`CREATE TABLE a (id int PRIMARY KEY, name text NOT NULL, note text DEFAULT 'new');
			INSERT INTO a VALUES (1, 'old', 'kept'), (2, 'old', 'kept'), (9, 'other', 'kept')`)
		must(t, upsert(t, target(db, "a"), set(1, "x"), set(1, "y"), del[string](2), set(3, "x"), del[string](3),
			del[string](4), set(4, "back"), del[string](5)))
		wantRows(t, db, "TABLE a ORDER BY id", "1|y|kept", "4|back|new", "9|other|kept")
	})
	t.Run("equal for the database", func(t *testing.T) {
		for table, kind := range map[string]string{"b": "citext", "c": "text COLLATE folded"} {
			db.Exec("CREATE TABLE " + table + " (k " + kind + " PRIMARY KEY, n int)")
			must(t, upsert(t, target(db, table), set("ann", 1), set("ANN", 2), set("Bo", 3), del[int]("bO")))
			wantRows(t, db, "TABLE "+table+" ORDER BY k", "ANN|2", "Bo|3")
		}
	})
	t.Run("times that are rounded", func(t *testing.T) {
		type key struct{ At nanoseconds }
		db.Exec("CREATE TABLE d (at timestamptz PRIMARY KEY, n int)")
		must(t, upsert(t, target(db, "d"), set(key{1000}, 1), set(key{1100}, 2), set(key{2000}, 3)))
		wantRows(t, db, "TABLE d ORDER BY at", "1970-01-01 00:00:00.000001+00|2", "1970-01-01 00:00:00.000002+00|3")
	})
	t.Run("all columns are the key", func(t *testing.T) {
		type key struct{ A, B int }
		db.Exec("CREATE TABLE e (a int, b int, UNIQUE (b, a)); INSERT INTO e VALUES (1, 2), (2, 1)")
		must(t, upsert(t, target(db, "e"), set(key{1, 2}, struct{}{}), del[struct{}](key{2, 1}),
			set(key{3, 3}, struct{}{})))
		must(t, upsert(t, target(db, "e"), set(key{3, 3}, key{3, 3})))
		wantRows(t, db, "TABLE e ORDER BY a", "1|2", "3|3")
	})
	t.Run("an identity in partitions", func(t *testing.T) {
		db.Exec(`CREATE TABLE f (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, name text) PARTITION BY RANGE (id);
			CREATE TABLE f1 PARTITION OF f FOR VALUES FROM (0) TO (10); CREATE TABLE f2 PARTITION OF f DEFAULT`)
		must(t, insert(t, target(db, "f"), item{5, "old"}))
		must(t, upsert(t, target(db, "f"), set(5, item{5, "a"}), set(50, item{50, "b"})))
		wantRows(t, db, "TABLE f ORDER BY id", "5|a", "50|b")
		wantPermanent(t, upsert(t, target(db, "f"), set(6, item{7, "c"})), `"6" by the key and "7" by item.ID`)
	})
	t.Run("odd names", func(t *testing.T) {
		type row struct {
			Select string
			N      int `db:"n\"; --"`
		}
		db.Exec(`CREATE SCHEMA "S'; --"; CREATE TABLE "S'; --"."%d ""t""" (id serial PRIMARY KEY, "Key" text UNIQUE,
			"select" text, "n""; --" int)`)
		to := target(db, `"S'; --"."%d ""t"""`)
		to.Key = "Key"
		must(t, upsert(t, to, set("'); --", row{"$1", 1}), del[row]("' OR true --")))
		wantRows(t, db, "TABLE "+to.Table, "1|'); --|$1|1")
	})
	t.Run("a unique value changes its row", func(t *testing.T) {
		db.Exec("CREATE TABLE g (id int PRIMARY KEY, name text UNIQUE); INSERT INTO g VALUES (1, 'a'), (2, 'b')")
		must(t, upsert(t, target(db, "g"), set(1, "free"), set(2, "a"), set(1, "b")))
		wantRows(t, db, "TABLE g ORDER BY id", "1|b", "2|a")
	})
	t.Run("a unique value is taken before it is free", func(t *testing.T) {
		db.Exec("CREATE TABLE h (id int PRIMARY KEY, name text UNIQUE); INSERT INTO h VALUES (2, 'a'), (3, 'b')")
		must(t, upsert(t, target(db, "h"), set(4, "b"), set(1, "a"), set(2, "b"), set(3, "c"), set(4, "d")))
		wantRows(t, db, "TABLE h ORDER BY id", "1|a", "2|b", "3|c", "4|d")
	})
	t.Run("uuid", func(t *testing.T) {
		db.Exec("CREATE TABLE i (id uuid PRIMARY KEY, n int); INSERT INTO i VALUES (repeat('0', 32)::uuid)")
		must(t, upsert(t, target(db, "i"), del[int]([16]byte{})))
		wantRows(t, db, "TABLE i")
	})
}

// TestForeignKeys deletes a parent, one of whose children gets another. A refused record must not affect them.
func TestForeignKeys(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	for _, action := range []string{"NO ACTION", "CASCADE"} {
		for refused, last := range []dataflow.Update[int, int]{del[int](3), set(3, 99)} {
			db.Exec(`DROP TABLE IF EXISTS parent, child; CREATE TABLE parent (id int PRIMARY KEY, name text);
				CREATE TABLE child (id int PRIMARY KEY, note text DEFAULT 'new',
					parent int REFERENCES parent ON DELETE ` + action + `);
				INSERT INTO parent VALUES (1, 'a'); INSERT INTO child VALUES (1, '', 1), (2, 'kept', 1)`)
			j := start(t, actors.Config{CheckpointInterval: -1}, func(g *dataflow.Graph) {
				drop := dataflow.OnRefused(dataflow.Drop)
				parents := tableOf(g, "p", del[string](1), del[string](2), set(2, "b"))
				postgres.WriteTable(parents, "parents", target(db, "parent"), drop)
				postgres.WriteTable(tableOf(g, "c", del[int](1), set(2, 2), last), "kids", target(db, "child"), drop)
			})
			must(t, j.wait())
			wantRows(t, db, "SELECT * FROM parent FULL JOIN child ON parent = parent.id", "2|b|2|kept|2")
			if got := j.count("dropped"); got != int64(refused) {
				t.Errorf("%s: %d records are dropped, want %d", action, got, refused)
			}
		}
	}
}

// nanoseconds is a time that can be part of a key.
type nanoseconds int64

func (n nanoseconds) MarshalText() ([]byte, error) { return time.Unix(0, int64(n)).MarshalText() }

// TestRefused hides records that only the server refuses among others.
func TestRefused(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, `CREATE TABLE owner (id int PRIMARY KEY); INSERT INTO owner VALUES (0);
		CREATE TABLE t (id int PRIMARY KEY CHECK (id <> 100), name varchar(5), doc jsonb,
			owner int REFERENCES owner DEFERRABLE INITIALLY DEFERRED)`)
	type row struct {
		ID    int64
		Name  string
		Doc   []string
		Owner int
	}
	const n = 1000
	bad := map[int64]row{
		0: {Name: "too long"}, 1: {ID: 1, Name: "\x00"}, 2: {ID: 2, Name: "\xff"}, 100: {ID: 100}, 101: {ID: 1 << 40},
		500: {ID: 500, Doc: []string{"\x00"}}, n - 1: {ID: n - 1, Owner: 7},
	}
	rowOf := func(i int64) row {
		if r, ok := bad[i]; ok {
			return r
		}
		return row{ID: i}
	}
	for _, appends := range []bool{true, false} {
		db.Exec("TRUNCATE t")
		j := start(t, actors.Config{CheckpointInterval: -1}, func(g *dataflow.Graph) {
			rows, drop := gen.Records(g, "in", n, rowOf), dataflow.OnRefused(dataflow.Drop)
			if appends {
				postgres.Write(rows, "out", target(db, "t"), drop)
				return
			}
			updates := dataflow.Map(rows, "set", func(r row) dataflow.Update[int64, row] { return set(r.ID, r) })
			postgres.WriteTable(dataflow.TableOf(updates), "out", target(db, "t"), drop)
		})
		must(t, j.wait())
		wantRows(t, db, "SELECT generate_series(0, 999) EXCEPT SELECT id FROM t ORDER BY 1",
			"0", "1", "2", "100", "101", "500", "999")
		if got := j.count("dropped"); got != int64(len(bad)) {
			t.Errorf("%d records are counted as dropped, want %d", got, len(bad))
		}
	}
}

// TestRefusedStops follows the remedy for a record that is in a checkpoint and that the table does not take.
func TestRefusedStops(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, "CREATE TABLE t (id int PRIMARY KEY, name text)")
	cfg := actors.Config{Dir: t.TempDir(), CheckpointInterval: -1}
	write := func(opts ...dataflow.Option) error {
		return start(t, cfg, func(g *dataflow.Graph) {
			rows := dataflowtest.FromSlice(g, "in", []item{{1, "a"}, {1, "again"}, {2, "b"}})
			postgres.Write(rows, "out", target(db, "t"), opts...)
		}).wait()
	}
	wantPermanent(t, write(), "insert (id, name) = (1, again)")
	wantRows(t, db, "TABLE t")
	must(t, write(dataflow.OnRefused(dataflow.Drop)))
	wantRows(t, db, "TABLE t", "1|a", "2|b")
}
