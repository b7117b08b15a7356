package keep

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"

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

// declareTrial declares the input of a view with a separate feed, which has no rivals, and sets its digest. The user
// need not own the tables if the job has published them already.
func (d *database) declareTrial(ctx context.Context, j *job, v *view) (*imports.Closure, error) {
	trial := &job{Publication: j.Publication}
	c, err := imports.Declare(ctx, d.Conn, trial.sourceOptions, "", v.input())
	if err != nil {
		return nil, err
	}
	digest := fmt.Sprintf("%.16x", sha256.Sum256([]byte(c.Text)))
	v.isRedefined, v.Digest = v.isRedefined || digest != v.Digest, digest
	own, err := d.texts(ctx, findPublication, j.slots(), relationsOf(c))
	if err != nil || len(own) == 0 {
		return c, err
	}
	trial.Publication = own[0]
	return imports.Declare(ctx, d.Conn, trial.sourceOptions, "", v.input())
}

// checkSources makes the checks of a first start on the server and on the tables that a script reads.
func (d *database) checkSources(
	ctx context.Context, j *job, c *imports.Closure, g *plan.Graph,
) (warnings []string, err error) {
	for _, w := range g.Warnings {
		warnings = append(warnings, w.Text)
	}
	warn := func(text string) { warnings = append(warnings, text) }
	for _, s := range g.Steps {
		if source, ok := operator.As[operator.Checker](s.End()); ok && s.Source != nil {
			trial := operator.Trial{Flow: g.Flow, Step: s.Name, Warn: warn, SkipsCollations: true}
			err = errors.Join(err, source.Check(ctx, trial))
		}
	}
	if err != nil {
		err = d.explainRefusal(ctx, j, c, err)
	}
	return warnings, err
}

// A setupError says that the server or the user allows no replication.
type setupError struct{ error }

// An accessError says that the user lacks privileges for a view, whatever else it says.
type accessError struct{ error }

func (e accessError) Unwrap() error { return e.error }

// describeAccess tells whether the server and the user allow logical replication, and whether the user may read and
// publish the tables among the relations $1. Publication $2 may have them already.
const describeAccess = `
SELECT current_setting('wal_level') = 'logical' AND current_setting('max_wal_senders') <> '0'
		AND (rolsuper OR rolreplication OR pg_has_role(to_regrole('rds_replication'), 'MEMBER') IS TRUE),
	NOT EXISTS (SELECT FROM pg_class c WHERE oid = ANY ($1) AND relkind IN ('r', 'p') AND NOT (
		has_table_privilege(oid, 'SELECT') AND has_schema_privilege(relnamespace, 'USAGE') AND NOT row_security_active(oid)
		AND (pg_has_role(relowner, 'USAGE') AND has_database_privilege(current_database(), 'CREATE') AND $2 = ''
			OR ` + isPublished + `)))
FROM pg_roles WHERE rolname = current_user`

// isPublished is true for a table c that publication $2 has.
const isPublished = `EXISTS (SELECT FROM pg_publication p WHERE pubname = $2 AND (puballtables
	OR EXISTS (SELECT FROM pg_publication_rel WHERE prpubid = p.oid AND prrelid = c.oid)))`

// lacksIdentity is true for a table c whose updates fail while it is published.
const lacksIdentity = `relkind IN ('r', 'p') AND relreplident <> 'f' AND NOT EXISTS (
	SELECT FROM pg_index WHERE indrelid = c.oid AND indimmediate
		AND CASE relreplident WHEN 'd' THEN indisprimary WHEN 'i' THEN indisreplident END
)`

// listFlaws has the reasons why no user can follow the tables among the relations $1.
const listFlaws = `
SELECT format(flaw, c.oid::regclass) FROM pg_class c, LATERAL (VALUES
	(` + lacksIdentity + `, 'table %s needs a primary key; or run: ALTER TABLE %1$s REPLICA IDENTITY FULL'),
	(relkind = 'r' AND relpersistence <> 'p', 'table %s is not in the WAL; run: ALTER TABLE %1$s SET LOGGED'),
	(relkind = 'r' AND EXISTS (SELECT FROM pg_inherits WHERE inhparent = c.oid), 'table %s has children by inheritance')
) f (applies, flaw) WHERE c.oid = ANY ($1) AND applies`

// explainRefusal makes a source's refusal a [setupError] or an [accessError] if it is one. The source may then not have
// looked at the tables.
func (d *database) explainRefusal(ctx context.Context, j *job, c *imports.Closure, refusal error) error {
	var mayReplicate, mayFollow bool
	err := d.QueryRow(ctx, describeAccess, relationsOf(c), j.Publication).Scan(&mayReplicate, &mayFollow)
	switch {
	case err != nil || mayReplicate && mayFollow:
		return errors.Join(refusal, err)
	case mayReplicate:
		refusal = accessError{refusal}
	default:
		refusal = setupError{refusal}
	}
	flaws, err := d.texts(ctx, listFlaws, relationsOf(c))
	for _, text := range flaws {
		err = errors.Join(err, errors.New(text))
	}
	return errors.Join(refusal, err)
}

// withoutSetup returns those of some joined errors that no administrator's script mends.
func withoutSetup(err error) (rest error) {
	switch err := err.(type) {
	case setupError, accessError:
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
// change only its own publication, which matches $2, or publication $3 if the user owns that. The run would change the
// first, but only after it has restored its state.
const withdrawTables = `
SELECT format('ALTER PUBLICATION %I DROP TABLE ONLY %s', pubname, c.oid::regclass)
FROM pg_publication p JOIN pg_publication_rel ON prpubid = p.oid JOIN pg_class c ON c.oid = prrelid
WHERE (pubname ~ $2 OR pubname = $3 AND pg_get_userbyid(pubowner) = current_user)
	AND c.oid IN (SELECT unnest(relations) FROM flyball_keep.views WHERE job = $1 AND is_suspended)
	AND has_schema_privilege(relnamespace, 'USAGE') AND ` + lacksIdentity
