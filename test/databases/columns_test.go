//go:build linux

package databases

import (
	"database/sql/driver"
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"strings"
	"sync/atomic"
	"testing"

	"modernc.org/sqlite"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/sqldb"
	"github.com/flyball-stream/flyball/test/kit/broker"
	"github.com/flyball-stream/flyball/test/kit/long"
)

func TestColumns(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	tests := map[string]func(*testing.T, *database){
		"CreatedNumbers": testCreatedNumbers, "DecimalKeys": testDecimalKeys, "LongKeys": testLongKeys,
		"AutomaticIDs": testAutomaticIDs, "AutomaticIDsAndCollisions": testAutomaticIDsAndCollisions,
		"RenamedID": testRenamedID,
	}
	t.Run("sqlite", func(t *testing.T) { suite(t, newSQLite, tests) })
	for _, kind := range servers() {
		t.Run(string(kind), func(t *testing.T) {
			address := broker.Shared(t, kind)
			suite(t, func(t *testing.T) *database { return newMySQL(t, address) }, tests)
			t.Run("KeyBecomesDecimal", func(t *testing.T) { testKeyBecomesDecimal(t, newMySQL(t, address)) })
			if kind == broker.MariaDB {
				t.Run("Sequence", func(t *testing.T) { testSequence(t, newMySQL(t, address)) })
			}
		})
	}
}

// cents is a Valuer of numbers.
type cents struct{ n int64 }

func (c cents) Value() (driver.Value, error) { return c.n, nil }

// label is a Valuer whose zero value panics.
type label struct{ text *string }

func (l label) Value() (driver.Value, error) { return *l.text, nil }

func testCreatedNumbers(t *testing.T, d *database) {
	type row struct {
		Small  int16
		Count  uint32
		Ratio  float32
		Cents  cents
		Big    *big.Int
		Number json.Number
		Label  label
	}
	rowOf := func(n int64, number json.Number) row {
		return row{int16(n), uint32(n), float32(n), cents{n}, big.NewInt(n), number, label{new("007")}}
	}
	to, largest := d.Table("numbers"), rowOf(10000, "1e4")
	to.Create, largest.Ratio = true, math.MaxFloat32
	must(t, write(t, to, rowOf(25, "25.5"), rowOf(900, "900"), largest))
	for _, column := range []string{"small", "count", "ratio", "cents", "big", "number"} {
		d.want("SELECT small, label FROM numbers ORDER BY "+column+" DESC LIMIT 1", "10000|007")
		d.want("SELECT count(*) FROM numbers WHERE "+column+" > 1000", "1")
	}
	if !d.isSQLite() {
		d.want("SELECT group_concat(data_type ORDER BY ordinal_position) FROM information_schema.columns "+
			"WHERE table_schema = DATABASE() AND table_name = 'numbers'",
			"smallint,int,float,bigint,decimal,decimal,longtext")
	}
}

func wantRefusals(t *testing.T, got, want int64) {
	t.Helper()
	if got != want {
		t.Fatalf("%d changes are refused; want %d", got, want)
	}
}

func testDecimalKeys(t *testing.T, d *database) {
	d.exec("CREATE TABLE prices (price DECIMAL(30,2) PRIMARY KEY, n INT)")
	to := d.Table("prices")
	to.Database.DSN += d.either("?interpolateParams=true", "") // the server then gets texts
	type number = json.Number
	wantRefusals(t, writeTable(t, to, set(number("1.5"), 1), set(number("-0.0"), 2), set(number("0.1"), 3)), 0)
	wantRefusals(t, writeTable(t, to, set(number("1.50"), 4), del[int](number("0"))), 0)
	d.want("SELECT n FROM prices WHERE price IN (1.5, 0.1, 0)", "3 4")

	const nearby = number("1.50000000000000000001")
	wantRefusals(t, writeTable(t, to, set(nearby, 5), set(number("NaN"), 5)), 2)
	wantRefusals(t, writeTable(t, to, del[int](nearby)), 1)
	wantRefusals(t, writeTable(t, to, set("1.50", 6), set("1.5", 7), set("01.50", 8)), 2) // three keys of the flow
	wantRefusals(t, writeTable(t, to, del[int](0.1)), 0)
	d.want("SELECT n FROM prices", "6")

	// One float is nearest to both.
	first, second := number("9007199254740992"+d.either(".01", "")), number("9007199254740993"+d.either(".01", ""))
	wantRefusals(t, writeTable(t, to, set(first, 7), set(second, 8)), 0)
	wantRefusals(t, writeTable(t, to, del[int](first), del[int](number("1.5"))), 0)
	d.want("SELECT n FROM prices", "8")
}

// testKeyBecomesDecimal changes the type of a key under a running flow.
func testKeyBecomesDecimal(t *testing.T, d *database) {
	d.exec("CREATE TABLE prices (price VARCHAR(255) PRIMARY KEY, n INT)")
	var in feed[change[json.Number, int]]
	in.add(set(json.Number("1.5"), 1), set(json.Number("2.5"), 2))
	to := d.Table("prices")
	j := start(t, newState(t), func(g *dataflow.Graph) { sqldb.WriteTable(tableOf(in.read(g)), "out", to) })
	j.await(d, "SELECT n FROM prices", "1 2")
	d.exec("ALTER TABLE prices MODIFY price DECIMAL(65,30)")
	in.add(del[int](json.Number("1.5")), set(json.Number("2.5"), 3))
	j.await(d, "SELECT n FROM prices WHERE price = 2.5", "3")
	d.want("SELECT n FROM prices", "3")
}

func testLongKeys(t *testing.T, d *database) {
	type key struct {
		A, B, C, D, E string
		ID            int64
		Hash          [32]byte
	}
	to := d.Table("long_keys")
	to.Create = true
	const share = (3072 - 8 - 32) / 4 / 5
	full := strings.Repeat("😀", share)
	fits, exceeds := key{A: full, B: full, C: full, D: full, E: full}, key{A: full + " "}
	refused := writeTable(t, to, set(fits, 1), set(exceeds, 2), set(key{A: full}, 3))
	d.want("SELECT value FROM long_keys", d.either("1 3", "1 2 3"))
	if fmt.Sprint(refused) != d.either("1", "0") {
		t.Errorf("%d changes are refused", refused)
	}
}

func automaticID(d *database) string {
	return d.either("id INT AUTO_INCREMENT PRIMARY KEY", "id INTEGER PRIMARY KEY AUTOINCREMENT")
}

func testAutomaticIDs(t *testing.T, d *database) {
	d.exec("CREATE TABLE counts (" + automaticID(d) +
		", k VARCHAR(9) NOT NULL UNIQUE, n INT CHECK (n < 100), note VARCHAR(9))")
	to := sqldb.Target{Database: d.Database, Table: "counts", Key: "k"}
	type row struct{ N int }
	changes := func(keys, n int) (all []change[string, row]) {
		for i := range keys {
			all = append(all, set(fmt.Sprint("k", i), row{n}))
		}
		return all
	}
	wantRefusals(t, writeTable(t, to, changes(120, 1)...), 0)
	d.exec("UPDATE counts SET note = 'kept'")
	wantRefusals(t, writeTable(t, to, changes(130, 2)...), 0)
	halved := changes(140, 3)
	halved[77].Row.N = 100
	wantRefusals(t, writeTable(t, to, halved...), 1)
	d.exec("INSERT INTO counts (k, n) VALUES ('user', 0)")
	d.want("SELECT count(*), max(id), sum(n), count(note) FROM counts", "141|141|419|120")
}

func testAutomaticIDsAndCollisions(t *testing.T, d *database) {
	d.exec("CREATE TABLE users (" + automaticID(d) +
		", name " + d.either("VARCHAR(9)", "TEXT COLLATE NOCASE") + " UNIQUE, phone INT UNIQUE)")
	to := sqldb.Target{Database: d.Database, Table: "users", Key: "name"}
	wantRefusals(t, writeTable(t, to, set("ann", 1), set("bob", 2), set("cy", 3)), 0)
	wantRefusals(t, writeTable(t, to, set("Ann", 7), set("bob", 1), set("di", 1), set("cy", 4)), 3)
	d.want("SELECT * FROM users", "1|ann|1 2|bob|2 3|cy|4")
}

// testRenamedID renames the automatic column under a running flow.
func testRenamedID(t *testing.T, d *database) {
	d.exec("CREATE TABLE counts (" + automaticID(d) + ", k VARCHAR(9) UNIQUE, n INT)")
	var in feed[change[string, int]]
	in.add(set("a", 1))
	to := sqldb.Target{Database: d.Database, Table: "counts", Key: "k"}
	j := start(t, newState(t), func(g *dataflow.Graph) { sqldb.WriteTable(tableOf(in.read(g)), "out", to) })
	j.await(d, "SELECT * FROM counts", "1|a|1")
	d.exec("ALTER TABLE counts RENAME COLUMN id TO number")
	in.add(set("a", 2), set("b", 3))
	j.await(d, "SELECT * FROM counts", "1|a|2 2|b|3")
}

func testSequence(t *testing.T, d *database) {
	d.exec("CREATE SEQUENCE ids",
		"CREATE TABLE counts (id INT DEFAULT NEXT VALUE FOR ids, k VARCHAR(9) PRIMARY KEY, n INT)")
	writeTable(t, d.Table("counts"), set("a", 1))
	writeTable(t, d.Table("counts"), set("a", 2), set("b", 3))
	d.want("SELECT * FROM counts", "1|a|2 2|b|3")
}

// comparisons counts the calls of the collation counted.
var comparisons atomic.Int64

func init() {
	sqlite.MustRegisterCollationUtf8("counted", func(a, b string) int {
		comparisons.Add(1)
		return strings.Compare(a, b)
	})
}

// TestSQLiteUsesIndex fails if a deletion or a lookup of IDs reads the whole table.
func TestSQLiteUsesIndex(t *testing.T) {
	t.Parallel()
	const rows = 5000
	d := newSQLite(t)
	d.exec("CREATE TABLE counts ("+automaticID(d)+", k TEXT COLLATE counted UNIQUE, n INT)", fmt.Sprintf(
		"WITH s (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < %d) INSERT INTO counts SELECT i, i, 0 FROM s",
		rows))
	comparisons.Store(0)
	to := sqldb.Target{Database: d.Database, Table: "counts", Key: "k"}
	writeTable(t, to, del[int]("1"), del[int]("2"), set("3", 1), set("4", 1))
	if n := comparisons.Load(); n == 0 || n >= rows {
		t.Errorf("four changes take %d comparisons in %d rows", n, rows)
	}
	d.want("SELECT count(*), sum(n) FROM counts", fmt.Sprint(rows-2, "|2"))
}

// TestDemandedPrimaryKey has a server of its own, because the setting is global.
func TestDemandedPrimaryKey(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	for _, kind := range servers() {
		d := newMySQL(t, broker.Start(t, kind).Address)
		if kind == broker.MariaDB {
			d.exec("SET GLOBAL innodb_force_primary_key = ON")
		} else {
			d.exec("SET GLOBAL sql_require_primary_key = ON")
		}
		to := d.Table("items")
		to.Create = true
		must(t, write(t, to, item{1, "a"}, item{1, "a"}))
		must(t, write(t, to, item{2, "b"}))
		d.want("SELECT * FROM items", "1|a 1|a 2|b")
	}
}
