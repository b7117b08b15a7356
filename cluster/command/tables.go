package command

import (
	"context"
	"fmt"
	"net"
	"net/url"

	"connectrpc.com/connect"

	apiserver "github.com/flyball-stream/flyball/cluster/internal/api"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// announceTables prints the URL of each served table. The address is that of the API server, nil if there is none.
func (r *runner) announceTables(address net.Addr) {
	for _, name := range r.plan.Graph.ServedTables() {
		if address == nil {
			r.warn(fmt.Sprintf("nobody can read table %q, because the run listens at no address; give it one, such as "+
				"-http localhost:8080", name))
			continue
		}
		r.say("table %s at http://%s/tables/%s/KEY", name, address, url.PathEscape(name))
		if r.settings.Interval < 0 && r.settings.Batch == 0 {
			r.warn(fmt.Sprintf("table %q shows only what a checkpoint has committed, and the run takes none before "+
				"its end; set an interval (-interval)", name))
		}
	}
}

// GetRow returns the committed row of a key.
func (s service) GetRow(ctx context.Context, q *nodev1.GetRowRequest) (*nodev1.GetRowResponse, error) {
	if flow := s.plan.Graph.Flow; q.Name != "" && q.Name != flow {
		return nil, connect.NewError(connect.CodeNotFound, fmt.Errorf("no job %q; there is %s", q.Name, flow))
	}
	j, ok := s.job.(apiserver.RowReader)
	if !ok {
		return nil, connect.NewError(connect.CodeNotFound, fmt.Errorf("no table %q", q.Table))
	}
	return apiserver.ReadRow(ctx, j, q)
}
