package keep

import (
	"fmt"
	"hash/crc32"
	"regexp"
	"strings"

	"github.com/flyball-stream/flyball/cluster/cmd/flyball-sql/internal/imports"
)

// feed returns the name of the job's source, by which its slot is found.
func (j *job) feed() string { return fmt.Sprintf("db-%08x", j.ID) }

// slots returns a pattern for the job's slots and publications. The connector ends their names with a hash of its step.
func (j *job) slots() string {
	return fmt.Sprintf("^flyball_[a-z0-9]+_%08x$", crc32.ChecksumIEEE([]byte(j.feed()+"/feed")))
}

// sourceOptions returns the options of the tables that the job reads.
func (j *job) sourceOptions(imports.Table) map[string]string {
	o := map[string]string{"url": "env:" + urlVariable, "feed": j.feed(), "fixed_keys": "false", "auto_reread": "true"}
	if j.Publication != "" {
		o["publication"] = j.Publication
	}
	return o
}

var notPlain = regexp.MustCompile(`\W+`)

// step returns a name for the view's table in scripts, which stays when the table is renamed.
func (v *view) step() string {
	plain := notPlain.ReplaceAllString(strings.TrimPrefix(v.Name, "public."), "_")
	return fmt.Sprintf("%.40s_%08x", plain, crc32.ChecksumIEEE([]byte(v.Name)))
}

// sink returns the statement that writes a query to a table.
func sink(step, table, options, query string) string {
	return fmt.Sprintf("\nCREATE TABLE %s WITH (connector = 'postgres', url = 'env:%s',\n  table = %s, %s)\n  AS %s;\n",
		identifier(step), urlVariable, literal(table), options, query)
}

// ledgerOption returns the option of the job's sinks for the place of their ledger.
func (j *job) ledgerOption() string {
	if j.Ledger == "" {
		return ""
	}
	return ", ledger = " + literal(j.Ledger)
}

// sink returns the statement that writes the table of a view. Release 0.6.0 would take its progress for that of all
// tables, but it refuses the option yield, and so writes a script of its own.
func (j *job) sink(v *view) string {
	table, input := v.written(), v.input()
	return sink(v.step(), identifier(table.Schema, table.Name),
		"others = 'delete', create = 'index', yield = true"+j.ledgerOption(), "SELECT * FROM "+input.SQL())
}

// progressStep returns the name by which the ledger tells the job's states from others.
func (j *job) progressStep() string { return fmt.Sprintf("progress_%08x", j.ID) }

// write returns the script for the declarations of the job's views and of the marks.
func (j *job) write(declarations string) string {
	const shared = "others = 'keep', create = 'nothing'"
	script := declarations
	for _, v := range j.active() {
		script += j.sink(v)
	}
	progress := fmt.Sprintf("SELECT %s::text AS job, %d AS version, max(id) AS mark, max(at) AS as_of "+
		"FROM flyball_keep.marks", literal(j.Name), j.Version)
	if readsClock(declarations) {
		progress += " WHERE at <= now()" // the job's clock may be behind the server's
		script += sink("flyball_clocks", "flyball_keep.clocks", "key = 'job', "+shared, "SELECT "+
			literal(j.Name)+"::text AS job, max(now()) AS clock FROM flyball_keep.marks WHERE is_probe")
	}
	return script + sink(j.progressStep(), "flyball_keep.progress", "key = 'job', "+shared, progress)
}
