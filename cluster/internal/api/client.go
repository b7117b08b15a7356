package api

import (
	"net/http"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/proto/node/v1/nodev1connect"
)

// A Client calls all services of a server.
type Client struct {
	nodev1connect.NodeServiceClient
	nodev1connect.AdminServiceClient
	nodev1connect.ScaleServiceClient
	nodev1connect.TuneServiceClient
	nodev1connect.DeployServiceClient
	nodev1connect.HistoryServiceClient
	nodev1connect.StatusServiceClient
	nodev1connect.TierServiceClient
	nodev1connect.TableServiceClient
	nodev1connect.ConsoleServiceClient
	nodev1connect.InspectServiceClient
}

// NewClient returns a client of the server at a URL.
func NewClient(c *http.Client, url string, options ...connect.ClientOption) Client {
	return Client{
		nodev1connect.NewNodeServiceClient(c, url, options...),
		nodev1connect.NewAdminServiceClient(c, url, options...),
		nodev1connect.NewScaleServiceClient(c, url, options...),
		nodev1connect.NewTuneServiceClient(c, url, options...),
		nodev1connect.NewDeployServiceClient(c, url, options...),
		nodev1connect.NewHistoryServiceClient(c, url, options...),
		nodev1connect.NewStatusServiceClient(c, url, options...),
		nodev1connect.NewTierServiceClient(c, url, options...),
		nodev1connect.NewTableServiceClient(c, url, options...),
		nodev1connect.NewConsoleServiceClient(c, url, options...),
		nodev1connect.NewInspectServiceClient(c, url, options...),
	}
}

// nodeHost is the host in the URLs of all other nodes. Their names may be invalid in a URL, and a transport leads to
// one node only.
const nodeHost = "node"

// NodeClient returns a client of the node to which a transport leads.
func NodeClient(t http.RoundTripper) Client {
	return NewClient(&http.Client{Transport: t}, "http://"+nodeHost)
}
