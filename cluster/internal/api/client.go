package api

import (
	"bufio"
	"bytes"
	"io"
	"net/http"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/proto/node/v1/nodev1connect"
	"github.com/flyball-stream/flyball/proto/node/v1alpha/nodev1alphaconnect"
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
	nodev1connect.TableWatchClient
	nodev1connect.ConsoleServiceClient
	nodev1connect.InspectServiceClient
	nodev1alphaconnect.SourceServiceClient
	nodev1alphaconnect.ExportServiceClient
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
		nodev1connect.NewTableWatchClient(c, url, options...),
		nodev1connect.NewConsoleServiceClient(c, url, options...),
		nodev1connect.NewInspectServiceClient(c, url, options...),
		nodev1alphaconnect.NewSourceServiceClient(c, url, options...),
		nodev1alphaconnect.NewExportServiceClient(c, url, options...),
	}
}

// nodeHost is the host in the URLs of all other nodes. Their names may be invalid in a URL, and a transport leads to
// one node only.
const nodeHost = "node"

// NodeClient returns a client of the node to which a transport leads.
func NodeClient(t http.RoundTripper) Client {
	return NewClient(&http.Client{Transport: t}, "http://"+nodeHost)
}

// AnswerBuffered answers a request of another node that has come whole, in the form of HTTP/1.1, and returns the whole
// response. Nodes of earlier releases ask that way. Streams are refused.
func (s *Server) AnswerBuffered(node string, request []byte) []byte {
	a := response{header: http.Header{}, status: http.StatusOK}
	if r, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(request))); err != nil {
		a.status = http.StatusBadRequest
	} else {
		s.forNodes.ServeHTTP(&a, r.WithContext(withCaller(s.Context, node)))
	}

	var b bytes.Buffer
	_ = (&http.Response{ // a buffer accepts every write
		StatusCode: a.status, ProtoMajor: 1, ProtoMinor: 1, Header: a.header,
		ContentLength: int64(a.body.Len()), Body: io.NopCloser(&a.body),
	}).Write(&b)
	return b.Bytes()
}

// response is an [http.ResponseWriter] that keeps the response in memory. It is no [http.Flusher], so package connect
// begins no stream on it.
type response struct {
	header http.Header
	status int
	body   bytes.Buffer
}

func (r *response) Header() http.Header { return r.header }

func (r *response) WriteHeader(status int) { r.status = status }

func (r *response) Write(b []byte) (int, error) { return r.body.Write(b) }
