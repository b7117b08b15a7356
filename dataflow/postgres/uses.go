package postgres

import (
	"errors"
	"fmt"
	"sync"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/semantics"
)

// checkUses refuses a new script that would compute with a column by the rules of another type. All other differences
// are warnings.
func (v *survey) checkUses(all []*binding, t operator.Trial) error {
	if t.Restored != 0 && t.Warn == nil {
		return nil
	}
	differences, err := v.differences(all)
	if err != nil {
		return err
	}
	var refusals []error
	for _, d := range differences {
		if d.IsOfType && t.Restored == 0 {
			refusals = append(refusals, errors.New(d.Text))
		} else if t.Warn != nil && !(d.IsOfCollation && t.SkipsCollations) {
			t.Warn(d.Text)
		}
	}
	return operator.Permanent(errors.Join(refusals...))
}

// warnOfUses logs the differences that the start has let pass, or that a migration has brought.
func (r *reader) warnOfUses(all []*binding) {
	differences, err := r.differences(all)
	if err != nil && r.session.ctx.Err() == nil {
		r.site.Log.Warn("could not check whether the database would give other answers than the script", "err", err)
	}
	for _, d := range differences {
		r.site.Log.Warn(d.Text)
	}
}

// differences compares a script's uses of the columns of some tables against the catalog.
func (v *survey) differences(all []*binding) (found []semantics.Difference, _ error) {
	ctx, conn := v.session.ctx, v.session.conn
	db := semantics.Database{
		Conn: conn, Zone: sync.OnceValues(func() (*semantics.Zone, error) { return semantics.DefaultZone(ctx, conn) }),
	}
	for _, b := range all {
		for _, c := range b.row {
			if c.field.Dynamic == nil {
				continue
			}
			more, err := db.Compare(ctx, b.table.Table, c.Column, c.field.Dynamic)
			if err != nil {
				return nil, fmt.Errorf("compare column %s of %s with the script: %w", c.SQL, b.table.SQL, err)
			}
			found = append(found, more...)
		}
	}
	return found, nil
}
