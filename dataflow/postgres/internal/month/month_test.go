//go:build linux

package month

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/test/kit/long"
)

var (
	months     = flag.Int("months", 0, "months with all days in drawn order, each with and without AutoReread")
	seed       = flag.Uint64("seed", 1, "seed of the first month")
	orders     = flag.Int("orders", 3000, "orders that the application never changes")
	kills      = flag.Int("kills", 1, "kills in each fill and snapshot of the orders")
	patience   = flag.Duration("patience", 5*time.Minute, "longest wait for an event")
	transcript = flag.Bool("transcript", false, "log all commands and what they print")
)

// A day begins and ends with a flow that runs. It may come after any other.
type day struct {
	name   string
	play   func(*team)
	isAuto bool // the short test plays it with AutoReread
	onDisk bool // and with state on a disk
}

var days = []day{
	{name: "added column", play: (*team).addColumn},
	{name: "renamed column", play: (*team).renameColumn, isAuto: true},
	{name: "rewritten column", play: (*team).rewriteColumn, isAuto: true, onDisk: true},
	{name: "retyped column and field", play: (*team).retypeField},
	{name: "dropped column", play: (*team).dropColumn},
	{name: "new table, join and target", play: (*team).addProducts, isAuto: true},
	{name: "changed function", play: (*team).changeTax, onDisk: true},
	{name: "truncation", play: (*team).truncate, isAuto: true, onDisk: true},
	{name: "new and dropped partition", play: (*team).rotatePartitions},
	{name: "lost slot", play: (*team).loseSlot, isAuto: true},
	{name: "restore", play: (*team).restore, isAuto: true},
	{name: "bad release and old program", play: (*team).rollBack, isAuto: true},
	{name: "bad release and savepoint", play: (*team).returnToSavepoint, onDisk: true},
}

// TestMonth plays the days under continuous writes. After each, all targets equal their queries.
func TestMonth(t *testing.T) {
	long.Only(t)
	for month := range uint64(max(*months, 1)) {
		for stream, isAuto := range []bool{false, true} {
			t.Run(fmt.Sprintf("seed=%d,auto=%t", *seed+month, isAuto), func(t *testing.T) {
				t.Parallel()
				r := rand.New(rand.NewPCG(*seed+month, uint64(stream)))
				playMonth(newTeam(t, release{IsAuto: isAuto, HasFee: true, Version: 1}, r))
			})
		}
	}
}

func playMonth(m *team) {
	defer m.kill()
	days := slices.Clone(days)
	if *months == 0 {
		days = slices.DeleteFunc(days, func(d day) bool { return d.isAuto != m.IsAuto })
	} else {
		m.rand.Shuffle(len(days), func(i, j int) { days[i], days[j] = days[j], days[i] })
	}
	m.stumble()
	m.check()
	for _, d := range days {
		parallelism := 2
		if *months > 0 {
			d.onDisk, parallelism = m.rand.IntN(2) == 0, 1+m.rand.IntN(3)
		}
		m.today = []string{"-parallelism", fmt.Sprint(parallelism)}
		if d.onDisk {
			m.today = append(m.today, "-memory", fmt.Sprint(128+64*parallelism, "MiB"), "-disk", "4GiB")
		}
		m.t.Logf("%s %s", d.name, m.today)
		d.play(m)
		m.check()
	}
	m.stop()
}

func (m *team) mustSay(said string, patterns ...string) {
	m.t.Helper()
	for _, p := range patterns {
		if !regexp.MustCompile(p).MatchString(said) {
			m.t.Fatalf("no match for %q in:\n%s", p, said)
		}
	}
}

func (m *team) addColumn() {
	m.HasShipping = true
	m.mustSay(m.refused(), "(?i)shipping") // the release has come before its migration
	m.HasShipping = false
	m.start()
	m.exec("ALTER TABLE orders ADD shipping int4 NOT NULL DEFAULT 7", "UPDATE orders SET shipping = 0 WHERE id % 5 = 0")
	m.check()

	m.HasShipping = true
	m.deploy()
}

func (m *team) renameColumn() {
	m.exec("ALTER TABLE payments ALTER method TYPE varchar(20)")
	m.check()
	m.exec("ALTER TABLE payments RENAME method TO means")
	m.mustSay(m.fails(), "(?i)method")
	m.IsRenamed = true
	m.start()
}

func (m *team) rewriteColumn() {
	m.stop()
	m.exec("ALTER TABLE orders ALTER cents TYPE int8 USING cents * 10")
	if m.IsAuto {
		m.stumble()
	} else {
		m.stumble(m.insist()...)
	}
}

func (m *team) retypeField() {
	m.stop()
	m.exec("ALTER TABLE customers ALTER region TYPE text USING 'r' || region")
	m.HasCodes = true
	flags := m.insist()
	m.mustSay(strings.Join(flags, " "), "-drop-state")
	m.start(flags...)
}

func (m *team) dropColumn() {
	m.exec("ALTER TABLE payments DROP fee")
	m.mustSay(m.fails(), "(?i)fee")
	m.mustSay(m.refused(), "(?i)fee")
	m.HasFee = false
	m.start()
}

func (m *team) addProducts() {
	m.HasProducts = true
	m.exec("CREATE TABLE report.categories (label text PRIMARY KEY, n int8)")
	m.mustSay(m.plan(1), "Cents", "REPLICA IDENTITY") // beside the old program, which goes on
	m.catchUp()
	m.follow(m.refused())
	m.mustSay(m.refused(), "Cents") // now the source would add the table to its publication
	m.exec("ALTER TABLE report.categories ADD cents int8")
	m.stumble()
}

func (m *team) changeTax() {
	m.Tax, m.Version = 19, m.Version+1
	m.mustSay(m.plan(0), "fill.*by-regions|by-regions.*fill")
	m.stumble()
}

func (m *team) truncate() {
	m.deploy()
	m.catchUp()
	m.exec("TRUNCATE customers; INSERT INTO customers SELECT i, i % 4 FROM generate_series(0, 199) i")
	m.check()
	m.exec("TRUNCATE payments; INSERT INTO payments VALUES (1, 'cash', 1)")
}

func (m *team) rotatePartitions() {
	m.exec("CREATE TABLE payments_new PARTITION OF payments FOR VALUES FROM (1000) TO (2000)",
		"INSERT INTO payments SELECT i, 'new', i FROM generate_series(1000, 1099) i",
		"UPDATE payments SET cents = 1 WHERE id >= 1050", "INSERT INTO payments VALUES (-1000, 'old', 1)")
	m.check()
	m.exec("DROP TABLE payments_old")
	if !m.IsAuto { // which notices it within a minute
		m.command(0, "reread", "-http", m.http, "payments")
	}
}

func (m *team) loseSlot() {
	m.stop()
	m.awaitIdleSlot()
	m.exec("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots",
		"DELETE FROM orders WHERE id % 50 = 0", "UPDATE orders SET cents = cents + 100")
	if m.IsAuto {
		m.stumble()
	} else {
		m.stumble(m.insist()...)
	}
}

func (m *team) restore() {
	backup := m.server.Backup()
	m.exec("DELETE FROM orders WHERE id % 7 = 0", "INSERT INTO orders VALUES (1000, 1, 1, 1)")
	m.check()
	m.shop.close()
	m.server.Crash()
	backup.Port = m.server.Port
	backup.Start()
	m.use(backup)
	m.openShop()
	m.fails() // also with AutoReread, because a sink appends
	m.start(m.insist()...)
}

// releaseBadly returns the release before the bad one, which has written wrong targets by then.
func (m *team) releaseBadly() (good release) {
	good = m.release
	m.IsBad, m.Tax, m.Version = true, 50, m.Version+1
	m.deploy()
	m.check()
	return good
}

func (m *team) rollBack() {
	m.release = m.releaseBadly()
	m.stumble()
}

func (m *team) returnToSavepoint() {
	said := m.command(0, "savepoint", "-http", m.http, "-label", "before")
	id := regexp.MustCompile(`\d+`).FindString(said)
	m.release = m.releaseBadly()
	m.mustSay(m.refused("-from", "999999"), "999999")
	m.start(m.insist("-from", id)...)
}
