package semantics

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/internal/dynamic"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/client"
)

// A Zone is the time zone of a session. Zones are compared by their offsets, because each has several names.
type Zone struct {
	name    string
	times   []time.Time
	offsets []int // in seconds, for each of the times
}

const describeZone = `
SELECT current_setting('timezone'), array_agg(t), array_agg(extract(timezone FROM t)::int)
FROM generate_series(now() - interval '30 years', now() + interval '1 year', interval '1 week') t`

// DefaultZone returns the zone with which the user's sessions begin.
func DefaultZone(ctx context.Context, conn *pgx.Conn) (*Zone, error) {
	z := &Zone{}
	return z, client.DryRun(ctx, conn, func() error {
		if _, err := conn.Exec(ctx, "RESET timezone"); err != nil {
			return err
		}
		return conn.QueryRow(ctx, describeZone).Scan(&z.name, &z.times, &z.offsets)
	})
}

func (z *Zone) equals(other *time.Location) bool {
	for i, t := range z.times {
		if _, offset := t.In(other).Zone(); offset != z.offsets[i] {
			return false
		}
	}
	return true
}

// zoneDifference returns the cause and the remedy if the time zone gives a use another result, or else "".
func (c *column) zoneDifference(zone func() (*Zone, error), u dynamic.Use) (string, error) {
	isInstant, becomesInstant := c.actual.is("timestamptz"), c.declared.is("timestamptz")
	if u.Op != dynamic.InZone && (u.Op != dynamic.Read || isInstant == becomesInstant) {
		return "", nil
	}
	z, err := zone()
	switch losesZone := isInstant && !becomesInstant; {
	case err != nil:
		return "", err
	case losesZone && !z.equals(time.UTC):
		return c.cause("is read in UTC, while the database has the time zone %s; declare it as %s", z.name,
			c.actual.declaration()), nil
	case (!losesZone || u.Op == dynamic.InZone) && !z.equals(c.script.Zone):
		return fmt.Sprintf("whose database has the time zone %s, while the script has %v; for the database's "+
			"answers, begin the script with SET timezone = %s", z.name, c.script.Zone, quote(z.name)), nil
	}
	return "", nil
}
