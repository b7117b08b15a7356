package catalog

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// CheckUpdates returns an error if the server would refuse the updates of a table, because it is published and has no
// replica identity.
func CheckUpdates(ctx context.Context, conn *pgx.Conn, name string) error {
	t, err := DescribeTable(ctx, conn, name)
	if err != nil {
		return err
	}
	var lacking []uint32
	for _, l := range t.Leaves {
		if l.IsLogged && l.Identity != 'f' && len(l.Key) == 0 {
			lacking = append(lacking, l.OID)
		}
	}
	var publication string
	err = conn.QueryRow(ctx, withSchemas(conn, findPublication), lacking).Scan(&publication)
	if err != nil || publication == "" {
		return err
	}
	return refuse("table %s has no replica identity, so its updates fail in publication %s; give it a primary key%s",
		t.SQL, publication, t.orWholeRows())
}
