//go:build linux

package databases

import (
	"compress/gzip"
	"database/sql"
	"encoding/csv"
	"fmt"
	"math"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/sqldb"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/program"
)

func testTypes(t *testing.T, d *database) {
	type row struct {
		item
		Order   bool  // a keyword
		Odd     uint8 `db:"a?b'c"`
		Left    int   `db:"-"`
		Ratio   float64
		Maybe   *int32
		Null    sql.Null[string]
		At      time.Time
		Bytes   []byte
		Address netip.Addr
		Nested  struct{ Tags []string }
	}
	to := d.Table("odd `table`; --")
	to.Create = true
	full := row{
		item: item{math.MinInt64, "é😀'\\?"}, Order: true, Odd: 255, Ratio: 0.1, Maybe: new(int32(-3)),
		Null: sql.Null[string]{V: "v", Valid: true}, Bytes: []byte{0, 255}, Address: netip.MustParseAddr("127.0.0.1"),
		At: time.Date(2024, 3, 31, 2, 30, 0, 123456000, time.FixedZone("", 2*3600)),
	}
	full.Nested.Tags = []string{"a"}
	must(t, write(t, to, full, row{Bytes: []byte{}}))
	d.want("SELECT id, name, `order`, `a?b'c`, ratio, maybe, `null`, "+
		d.either("CAST(at AS CHAR)", "at || ''")+", hex(bytes), bytes IS NULL, address, "+
		"replace(nested, ' ', '') FROM `odd ``table``; --`",
		`-9223372036854775808|é😀'\?|1|255|0.1|-3|v|2024-03-31 00:30:00.123456|00FF|0|127.0.0.1|{"Tags":["a"]} `+
			"0||0|0|0|NULL|NULL|0001-01-01 00:00:00"+d.either(".000000", "")+`||0||{"Tags":null}`)

	d.exec("CREATE TABLE large (id " + d.either("BIGINT UNSIGNED", "TEXT") + " PRIMARY KEY, n INT)")
	const most = uint64(math.MaxUint64)
	writeTable(t, d.Table("large"), set(most, 1), set(most-1, 2), set(most-2, 3))
	writeTable(t, d.Table("large"), del[int](most-1), set(most-2, 4))
	d.want("SELECT * FROM large", "18446744073709551613|4 18446744073709551615|1")
}

// testMistakes follows the remedies for a table that does not fit.
func testMistakes(t *testing.T, d *database) {
	d.mend(write(t, d.Table("items"), item{1, "a"}))
	type wider struct {
		item
		UnitPrice *float64
	}
	d.mend(write(t, d.Table("items"), wider{}))
	keep := func() error {
		_, err := run(t, func(g *dataflow.Graph) {
			changes := dataflowtest.FromSlice(g, "in", []change[int64, item]{set(int64(1), item{1, "a"})})
			sqldb.WriteTable(tableOf(changes), "out", sqldb.Target{Database: d.Database, Table: "items", Key: "id"})
		})
		return err
	}
	d.mend(keep())
	must(t, keep())
	d.want("SELECT id, name, unit_price FROM items", "1|a|NULL")

	wantError(t, write(t, d.Table("items"), struct{ ID int }{2}), "column name needs a value")
	d.exec("CREATE VIEW seen AS SELECT * FROM items")
	wantError(t, write(t, d.Table("seen"), item{}), "is a view")
}

func TestDefinitions(t *testing.T) {
	for want, db := range map[string]sqldb.Database{
		"no other dialect": {Driver: "pgx", DSN: "x"},
		"import _":         {Driver: "sqlite3", DSN: "x"},
		"is empty":         {Driver: "mysql"},
		"has a password":   {Driver: "mysql", DSN: "app:hun/t@er2@unix(none)/shop"},
		"env:NAME":         {Driver: "sqlite", DSN: "file:x?_auth_pass=er2"},
	} {
		_, err := build(func(g *dataflow.Graph) {
			sqldb.Write(dataflowtest.FromSlice(g, "in", []item{}), "out", db.Table("items"))
		})
		if wantError(t, err, want); strings.Contains(err.Error(), "er2") {
			t.Errorf("the error shows the password: %v", err)
		}
	}
	wantError(t, write(t, sqldb.Database{Driver: "sqlite", DSN: ":memory:"}.Table("items"), item{}), "name a file")
}

func testCollation(t *testing.T, d *database) {
	d.exec("CREATE TABLE names (name " + d.either("VARCHAR(20)", "TEXT COLLATE NOCASE") + " PRIMARY KEY, n INT)")
	to := d.Table("names")
	wantRefused := func(want, got int64) {
		t.Helper()
		if got != want {
			t.Fatalf("%d changes are refused; want %d", got, want)
		}
	}
	wantRefused(0, writeTable(t, to, set("ann", 1), set("bob", 2)))
	wantRefused(0, writeTable(t, to, set("Ann", 3), del[int]("ann"), set("BOB", 4), del[int]("BOB")))
	d.want("SELECT * FROM names", "Ann|3 bob|2")
	wantRefused(2, writeTable(t, to, set("ANN", 5), set("eve", 6), set("Eve", 7), set("bob", 8)))
	d.want("SELECT * FROM names", "Ann|3 bob|8 eve|6")

	to = sqldb.Target{Database: d.Database, Table: "exact", Key: "name", Create: true}
	wantRefused(0, writeTable(t, to, set("a", 1), set("A", 2), set("á", 3), set("a ", 4)))
	wantRefused(0, writeTable(t, to, del[int]("A")))
	d.want("SELECT * FROM exact", "a |4 a|1 á|3")
}

func testPrefix(t *testing.T, d *database) {
	d.exec("CREATE TABLE pages (url TEXT CHARACTER SET latin1, n INT, PRIMARY KEY (url(3)))")
	to := d.Table("pages")
	writeTable(t, to, set("café", 1))
	refused := writeTable(t, to, set("cafe", 2), set("caffeine", 3), del[int]("cafeteria"), set("café", 4), set("😀", 5))
	if d.want("SELECT * FROM pages", "café|4"); refused != 3 {
		t.Errorf("%d changes are refused; want 3", refused)
	}
}

// testCoarseKeys has columns that would convert the second key to the first.
func testCoarseKeys(t *testing.T, d *database) {
	cases := [][3]string{{"CHAR(5)", "a", "a "}, {"VARCHAR(1)", "a", "a "}, {"BINARY(2)", "a\x00", "a"},
		{"ENUM('a')", "a", "A"}}
	if d.isSQLite() {
		cases = [][3]string{{"NUMERIC", "one", "01"}, {"TEXT COLLATE RTRIM", "a", "a "}}
	}
	for i, c := range cases {
		to := d.Table(fmt.Sprint("coarse", i))
		d.exec("CREATE TABLE " + to.Table + " (id " + c[0] + " PRIMARY KEY, n INT)")
		if refused := writeTable(t, to, set(c[1], 1), set(c[2], 2)); refused != 1 {
			t.Errorf("%s: %d changes are refused; want 1", c[0], refused)
		}
		writeTable(t, to, del[int](c[2]))
		d.want("SELECT n FROM "+to.Table, "1")
	}
}

func testTimeKeys(t *testing.T, d *database) {
	type key struct {
		Shop string
		At   sqldb.KeyTime
	}
	d.exec("CREATE TABLE sales (n INT, at " + d.either("TIMESTAMP(3)", "DATETIME") +
		", shop VARCHAR(9), PRIMARY KEY (at, shop))")
	to := d.Table("sales")
	to.Database.DSN += d.either("?time_zone=%27%2B05:00%27&loc=Local&interpolateParams=true", "")
	const noon = 1_700_000_000_000_000
	writeTable(t, to, set(key{"a", noon}, 1), set(key{"a", noon + 1000}, 2), set(key{"b", noon}, 3))
	refused := writeTable(t, to, del[int](key{"a", noon + 1000}), del[int](key{"b", noon + 1}), set(key{"a", noon}, 4))
	d.want("SELECT shop, n FROM sales WHERE at = '2023-11-14 22:13:20'", "a|4 b|3")
	if d.want("SELECT count(*) FROM sales", "2"); fmt.Sprint(refused) != d.either("1", "0") {
		t.Errorf("%d changes are refused", refused)
	}
}

func testSecondIndex(t *testing.T, d *database) {
	d.exec("CREATE TABLE users (id " + d.either("INT AUTO_INCREMENT", "INTEGER") + " PRIMARY KEY, " +
		"name VARCHAR(9) UNIQUE" + d.either("", " ON CONFLICT REPLACE") + ", note VARCHAR(9) DEFAULT 'new')")
	to := d.Table("users")
	writeTable(t, to, set(0, "a"), set(2, "b"), set(3, "c"))
	d.exec("UPDATE users SET note = 'old'")
	if refused := writeTable(t, to, set(44, "a"), set(2, "a"), set(5, "e")); refused != 2 {
		t.Errorf("%d changes are refused; want 2", refused)
	}
	d.want("SELECT * FROM users", "0|a|old 2|b|old 3|c|old 5|e|new")
	writeTable(t, to, set(0, "b"), set(2, "c"), set(3, "d")) // each takes a name that the next one frees
	d.want("SELECT * FROM users", "0|b|old 2|c|old 3|d|old 5|e|new")
}

func testRefusals(t *testing.T, d *database) {
	d.exec("CREATE TABLE prices (name VARCHAR(3) NOT NULL CHECK (length(name) <= 3), price DOUBLE, " +
		"n TINYINT CHECK (n < 100))")
	type price struct {
		Name     *string
		Price, N float64
	}
	a := new("a")
	rows := slices.Repeat([]price{{a, 1, 1}}, 1000)
	bad := []price{{nil, 1, 1}, {new("long"), 1, 1}, {a, math.NaN(), 1}, {a, 1, 100}, {a, 1, 300}, {a, 1, 0.5}}
	for i, p := range bad {
		rows[i*199] = p
	}
	to := d.Table("prices")
	to.Database.DSN += d.either("?sql_mode=%27%27", "")
	wantError(t, write(t, to, price{a, 1, 1}, bad[1]), "table prices refuses the row")
	j, err := run(t, func(g *dataflow.Graph) {
		sqldb.Write(dataflowtest.FromSlice(g, "in", rows), "out", to, dataflow.OnRefused(dataflow.Drop))
	})
	must(t, err)
	if d.want("SELECT count(*), sum(n) FROM prices", "994|994"); j.dropped() != 6 {
		t.Errorf("%d rows are dropped; want 6", j.dropped())
	}

	if d.isSQLite() { // the rows after it would be written outside a transaction
		d.exec("CREATE TRIGGER ends BEFORE INSERT ON prices WHEN new.n = 2 BEGIN SELECT RAISE(ROLLBACK, 'no'); END")
		wantError(t, write(t, to, price{a, 1, 2}, price{a, 1, 1}), "has ended the transaction")
		d.want("SELECT count(*) FROM prices", "994")
	}
}

// testWide writes more values in one commit than a statement may have.
func testWide(t *testing.T, d *database) {
	type row struct{ A, B, C, D, E, F, G, H int }
	to := d.Table("wide")
	to.Create = true
	must(t, write(t, to, slices.Repeat([]row{{H: 1}}, 10_000)...))
	d.want("SELECT sum(h) FROM wide", "10000")
}

func testPacket(t *testing.T, d *database) {
	text, err := d.rows("SELECT @@max_allowed_packet")
	must(t, err)
	packet, _ := strconv.Atoi(text)
	to := d.Table("items")
	to.Create = true
	wantError(t, write(t, to, item{1, strings.Repeat("x", packet)}), "max_allowed_packet")
	must(t, write(t, to, slices.Repeat([]item{{1, strings.Repeat("'", 3<<20)}}, 6)...)) // these are spilled
	d.want("SELECT sum(length(name)), (SELECT count(*) FROM flyball_spill) FROM items", fmt.Sprint(18<<20, "|0"))
}

func testEngines(t *testing.T, d *database) {
	for _, engine := range []string{"MyISAM", "MEMORY"} {
		d.exec("CREATE TABLE " + engine + " (id BIGINT, name VARCHAR(9)) ENGINE = " + engine)
		d.mend(write(t, d.Table(engine), item{}))
		must(t, write(t, d.Table(engine), item{}))
	}
	d.exec("ALTER TABLE flyball_ledger MODIFY id VARBINARY(200), ENGINE = MyISAM")
	d.mend(write(t, d.Table("MEMORY"), item{}))
}

func testFlights(t *testing.T, d *database) {
	long.Only(t)
	type flight struct {
		Date                string
		Delay, Distance     int64
		Origin, Destination string
	}
	path := filepath.Join(program.Root(t), "examples/flights/data/flights-sample.csv.gz")
	_, err := run(t, func(g *dataflow.Graph) {
		flights := file.ReadCSV[flight](g, "flights", path)
		sqldb.Write(flights, "all", sqldb.Target{Database: d.Database, Table: "flights", Create: true})
		byOrigin := dataflow.KeyBy(flights, "by-origin", func(f flight) string { return f.Origin })
		delays := dataflow.Fold(byOrigin, "sums", agg.Sum(func(f flight) int64 { return f.Delay }))
		sqldb.WriteTable(delays, "delays", sqldb.Target{Database: d.Database, Table: "delays", Create: true})
	})
	must(t, err)

	f, err := os.Open(path)
	must(t, err)
	defer f.Close()
	text, err := gzip.NewReader(f)
	must(t, err)
	lines, err := csv.NewReader(text).ReadAll()
	must(t, err)
	var want []string
	for _, line := range lines[1:] {
		want = append(want, strings.Join(line, "|"))
	}
	slices.Sort(want)
	if got, err := d.rows("SELECT * FROM flights"); got != strings.Join(want, " ") {
		t.Errorf("the table differs from the file: %v", err)
	}
	sums, err := d.rows("SELECT origin, sum(delay) FROM flights GROUP BY origin")
	must(t, err)
	d.want("SELECT * FROM delays", sums)
}
