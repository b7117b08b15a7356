// Package nodev1connect has the clients and the handlers of the node API. All but [TableWatchClient] are generated from
// the schemas in proto/node/v1.
package nodev1connect

import (
	"context"
	"strings"

	"connectrpc.com/connect"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// TableServiceWatchTableProcedure is the fully-qualified name of the TableService's WatchTable RPC.
const TableServiceWatchTableProcedure = "/node.v1.TableService/WatchTable"

// A TableWatchClient calls the method WatchTable of the TableService. [TableServiceClient] lacks that method, so that
// programs which implement the interface keep compiling.
type TableWatchClient struct {
	client *connect.Client[nodev1.WatchTableRequest, nodev1.WatchTableResponse]
}

// NewTableWatchClient returns a client. Its arguments are those of [NewTableServiceClient].
func NewTableWatchClient(c connect.HTTPClient, baseURL string, opts ...connect.ClientOption) TableWatchClient {
	method := nodev1.File_node_v1_table_proto.Services().ByName("TableService").Methods().ByName("WatchTable")
	return TableWatchClient{connect.NewClient[nodev1.WatchTableRequest, nodev1.WatchTableResponse](
		c, strings.TrimRight(baseURL, "/")+TableServiceWatchTableProcedure,
		connect.WithSchema(method), connect.WithClientOptions(opts...),
	)}
}

// WatchTable sends the rows of a table, and then the changes of each commit. The caller must close the stream.
func (c TableWatchClient) WatchTable(
	ctx context.Context, q *nodev1.WatchTableRequest,
) (*connect.ServerStreamForClient[nodev1.WatchTableResponse], error) {
	return c.client.CallServerStream(ctx, connect.NewRequest(q))
}
