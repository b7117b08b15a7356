package keep

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/cluster/cmd/flyball-sql/internal/imports"
	"github.com/flyball-stream/flyball/dataflow/sql/outline"
)

// A divergence is an operation of a view whose result may differ from the database's.
type divergence struct {
	Text    string // names the position, the operation, the collation or setting, and a remedy
	IsOrder bool   // the only difference is that text is ordered by its bytes
}

// userSettings has the SET LOCAL statements that give a transaction of Flyball's session the settings of the user's
// sessions. It lacks standard_conforming_strings, which would change how the server reads our own statements.
const userSettings = `SET LOCAL timezone TO DEFAULT; SET LOCAL datestyle TO DEFAULT; SET LOCAL intervalstyle TO DEFAULT;
SET LOCAL extra_float_digits TO DEFAULT; SET LOCAL bytea_output TO DEFAULT; SET LOCAL array_nulls TO DEFAULT;
SET LOCAL xmloption TO DEFAULT`

// findDivergences returns the divergences of the view that a closure was declared for. It locks no table of the user.
func (d *database) findDivergences(ctx context.Context, c *imports.Closure) ([]divergence, error) {
	dependences, err := dependencesOf(c)
	if err != nil || len(dependences) == 0 {
		return nil, err
	}
	var all []divergence
	err = d.atomically(ctx, func() error {
		p, err := d.newProber(ctx, c)
		if err != nil {
			return err
		}
		for _, x := range dependences {
			culprit, err := p.culprit(ctx, x)
			if err != nil {
				return fmt.Errorf("%s: compare %s with the database's: %w", x.At, x.Operation, err)
			}
			text := fmt.Sprintf("%s: %s depends on %s, which %s; %s", x.At, x.Operation, culprit, x.Cause, x.Remedy)
			if found := (divergence{text, x.IsOrder}); culprit != "" && !slices.Contains(all, found) {
				all = append(all, found)
			}
		}
		return nil
	})
	return all, err
}

// dependencesOf returns the dependences of a closure's last view, which is the one that it was declared for.
func dependencesOf(c *imports.Closure) ([]outline.Dependence, error) {
	view := c.Names[c.Views[len(c.Views)-1].OID]
	s, err := outline.Parse("its table", c.Text+"SELECT * FROM "+view.String()+";")
	if err != nil {
		return nil, err
	}
	all, err := s.Dependences()
	for _, f := range c.Functions {
		if strings.Contains(f.Definition, `\`) { // the server parses a body at each call
			const name = "standard_conforming_strings"
			all = append(all, outline.Dependence{
				At: "function " + f.Name, Operation: "a backslash", Setting: name,
				Probes: []outline.Probe{{Test: "(SELECT reset_val = 'on' FROM pg_settings WHERE name = a)", A: name}},
				Cause:  "makes it an escape in all strings", Remedy: "write chr(92), or set it to on",
			})
		}
	}
	return all, err
}

// A prober puts probes to the database, in a transaction with the user's settings.
type prober struct {
	db         *database
	collations map[outline.Collation]uint32 // of the stored columns
	unplaced   []uint32                     // collations that any text may have
	answers    map[question]bool
}

type question struct {
	outline.Probe
	collation string // in SQL
}

func (d *database) newProber(ctx context.Context, c *imports.Closure) (*prober, error) {
	p := &prober{
		db: d, collations: map[outline.Collation]uint32{}, unplaced: c.Collations, answers: map[question]bool{},
	}
	const query = `SELECT attrelid, attname, attcollation FROM pg_attribute
		WHERE attrelid = ANY ($1) AND attcollation NOT IN (0, $2)`
	var table, oid uint32
	var key outline.Collation
	rows, _ := d.Query(ctx, query, relationsOf(c), imports.DefaultCollation) // rows has the error
	_, err := pgx.ForEachRow(rows, []any{&table, &key.Column.Name, &oid}, func() error {
		key.Column.Table = c.Names[table].Key().Name
		p.collations[key] = oid
		return nil
	})
	if err != nil {
		return nil, err
	}
	return p, d.exec(ctx, userSettings+"; SAVEPOINT probes")
}

// culprit returns words for the collation or setting under which a probe of a dependence fails, or else "".
func (p *prober) culprit(ctx context.Context, x outline.Dependence) (string, error) {
	collations, err := p.collationsOf(ctx, x)
	if err != nil {
		return "", err
	}
	for _, collation := range collations {
		for _, probe := range x.Probes {
			if holds, err := p.ask(ctx, question{probe, collation}); err != nil {
				return "", err
			} else if !holds {
				return p.describe(ctx, x.Setting, collation)
			}
		}
	}
	return "", nil
}

const defaultCollation = `"default"`

// collationsOf returns the collations that an operation may have, in SQL.
func (p *prober) collationsOf(ctx context.Context, x outline.Dependence) (names []string, err error) {
	var oids []uint32
	for _, c := range x.Collations {
		if c.Name != "" {
			names = append(names, identifier(c.Name))
		} else if oid, ok := p.collations[c]; ok {
			oids = append(oids, oid)
		}
	}
	if names == nil && oids == nil {
		names = []string{defaultCollation}
	}
	if x.Setting == "" && !x.IsExplicit {
		oids = append(oids, p.unplaced...)
	}
	if oids == nil {
		return names, nil
	}
	more, err := p.db.texts(ctx, "SELECT unnest($1::oid[])::regcollation::text", oids)
	return append(names, more...), err
}

// Codes of the errors of probes.
const (
	untranslatable   = "22P05" // a character that the database's encoding lacks
	unsupportedProbe = "0A000" // a pattern under a nondeterministic collation
)

// ask reports whether a probe holds. One with a text that the database cannot store does.
func (p *prober) ask(ctx context.Context, q question) (holds bool, err error) {
	if holds, ok := p.answers[q]; ok {
		return holds, nil
	}
	query := "SELECT " + q.Test + " FROM (SELECT $1::text COLLATE " + q.collation + ", $2::text) texts (a, b)"
	err = p.db.QueryRow(ctx, query, q.A, q.B).Scan(&holds)
	if code := serverError(err).Code; code == untranslatable || code == unsupportedProbe {
		holds, err = code == untranslatable, p.db.exec(ctx, "ROLLBACK TO probes")
	}
	p.answers[q] = holds
	return holds, err
}

// describeDefault reads the catalog as JSON, because the names of its columns depend on the version.
const describeDefault = `
SELECT format('the database''s collation (%s)', coalesce(j->>'datlocale', j->>'daticulocale',
	CASE WHEN datcollate = datctype THEN datcollate::text ELSE datcollate || ' and ' || datctype END))
FROM pg_database d, to_jsonb(d) j WHERE datname = current_database()`

// describe returns words for a setting, or if that is empty, for a collation.
func (p *prober) describe(ctx context.Context, setting, collation string) (text string, err error) {
	switch {
	case setting != "":
		const query = "SELECT format('the setting %s = %L', name, reset_val) FROM pg_settings WHERE name = $1"
		err = p.db.QueryRow(ctx, query, setting).Scan(&text)
	case collation == defaultCollation:
		err = p.db.QueryRow(ctx, describeDefault).Scan(&text)
	default:
		text = "the collation " + collation
	}
	return text, err
}
