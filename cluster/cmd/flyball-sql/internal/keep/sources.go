package keep

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/flyball-stream/flyball/cluster/cmd/flyball-sql/internal/imports"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// findPublication has the publication that matches $1, if it has all tables among the relations $2.
const findPublication = `
SELECT pubname::text FROM pg_publication p WHERE pubname ~ $1 AND NOT EXISTS (
	SELECT oid FROM pg_class WHERE oid = ANY ($2) AND relkind IN ('r', 'p')
	EXCEPT SELECT prrelid FROM pg_publication_rel WHERE prpubid = p.oid
)`

// declareTrial declares a view with a separate feed, which has no rivals. The user need not own the tables if the job
// has published them already.
func (d *database) declareTrial(ctx context.Context, j *job, r relation) (*imports.Closure, error) {
	trial := &job{Publication: j.Publication}
	c, err := imports.Declare(ctx, d.Conn, trial.sourceOptions, r.OID)
	if err != nil {
		return nil, err
	}
	own, err := d.texts(ctx, findPublication, j.slots(), relationsOf(c))
	if err != nil || len(own) == 0 {
		return c, err
	}
	trial.Publication = own[0]
	return imports.Declare(ctx, d.Conn, trial.sourceOptions, r.OID)
}

// checkSources makes the checks of a first start on the server and on the tables that a script reads.
func (d *database) checkSources(ctx context.Context, c *imports.Closure, g *plan.Graph) (warnings []string, err error) {
	for _, w := range g.Warnings {
		warnings = append(warnings, w.Text)
	}
	warn := func(text string) { warnings = append(warnings, text) }
	for _, s := range g.Steps {
		if source, ok := operator.As[operator.Checker](s.End()); ok && s.Source != nil {
			err = errors.Join(err, source.Check(ctx, operator.Trial{Flow: g.Flow, Step: s.Name, Warn: warn}))
		}
	}
	if err != nil {
		err = d.explainRefusal(ctx, c, err)
	}
	return warnings, err
}

// isOfCollation reports whether a warning says that the database has other rules for some text than the script.
func isOfCollation(warning string) bool { return strings.Contains(warning, ", whose collation ") }

// A setupError says that the server or the user allows no replication.
type setupError struct{ error }

// allowsReplication tells whether the server and the user allow logical replication.
const allowsReplication = `
SELECT current_setting('wal_level') = 'logical' AND current_setting('max_wal_senders') <> '0'
	AND (rolsuper OR rolreplication OR pg_has_role(to_regrole('rds_replication'), 'MEMBER') IS TRUE)
FROM pg_roles WHERE rolname = current_user`

// lacksIdentity is true for a table c whose updates fail while it is published.
const lacksIdentity = `relkind IN ('r', 'p') AND relreplident <> 'f' AND NOT EXISTS (
	SELECT FROM pg_index WHERE indrelid = c.oid AND indimmediate
		AND CASE relreplident WHEN 'd' THEN indisprimary WHEN 'i' THEN indisreplident END
)`

// explainRefusal makes a source's refusal a [setupError] if it is one. The source has then not looked at the tables.
func (d *database) explainRefusal(ctx context.Context, c *imports.Closure, refusal error) error {
	var isAllowed bool
	if err := d.QueryRow(ctx, allowsReplication).Scan(&isAllowed); err != nil || isAllowed {
		return errors.Join(refusal, err)
	}
	const query = "SELECT oid::regclass::text FROM pg_class c WHERE oid = ANY ($1) AND " + lacksIdentity
	keyless, err := d.texts(ctx, query, relationsOf(c))
	for _, table := range keyless {
		err = errors.Join(err, fmt.Errorf("table %s needs a primary key or another replica identity", table))
	}
	return errors.Join(setupError{refusal}, err)
}

// withoutSetup returns the others among some joined errors.
func withoutSetup(err error) (rest error) {
	switch err := err.(type) {
	case setupError:
		return nil
	case interface{ Unwrap() []error }:
		for _, e := range err.Unwrap() {
			rest = errors.Join(rest, withoutSetup(e))
		}
		return rest
	}
	return err
}

// withdrawTables has the statements that let the application update the tables of job $1's suspended views again. They
// change only its own publication, which matches $2. The run would do so, but only after it has restored its state.
const withdrawTables = `
SELECT format('ALTER PUBLICATION %I DROP TABLE ONLY %s', pubname, c.oid::regclass)
FROM pg_publication p JOIN pg_publication_rel ON prpubid = p.oid JOIN pg_class c ON c.oid = prrelid
WHERE pubname ~ $2 AND c.oid IN (SELECT unnest(relations) FROM flyball_keep.views WHERE job = $1 AND is_suspended)
	AND ` + lacksIdentity
