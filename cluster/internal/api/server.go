package api

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/flyball-stream/flyball/cluster/internal/access"
	"github.com/flyball-stream/flyball/cluster/link"
	"github.com/flyball-stream/flyball/proto/node/v1/nodev1connect"
)

// Config configures a Server.
type Config struct {
	Process Process
	Cluster Cluster // nil for a program that runs alone
	// Histories may be nil.
	Histories Histories
	// Tiers measures the places of a node. It is nil for a program that runs alone.
	Tiers nodev1connect.TierServiceHandler
	// Name is that of the node, or of the flow that runs alone.
	Name string
	// Address is where the server listens, for the command lines on its pages.
	Address string
	// Release is the version of the program.
	Release string
	// Guard decides which requests of clients are served.
	Guard access.Guard
	// Internal serves the requests of other nodes for which the server has no route. Clients never reach it.
	Internal http.Handler
	// Context ends when a node stops, and with it all requests. It may be nil.
	Context context.Context
	// IsEmbedded says that a service has started the flow. The service has no commands of Flyball, and serves its own
	// metrics.
	IsEmbedded bool
	// Annotate appends a note to remedies and refusals, which name flags. It may be nil.
	Annotate func(string) string
	// Log gets the errors of connections. It may be nil.
	Log *slog.Logger
}

// A Server answers the requests of clients and of other nodes. Any goroutine may call its methods.
type Server struct {
	Config
	clients, nodes *http.Server
	forNodes       http.Handler    // without deadlines
	program        *programMetrics // nil if IsEmbedded

	closings  *closings
	largeRows largeRows
}

// New returns a server that does not listen yet.
func New(c Config) *Server {
	c.Context, c.Log = cmp.Or(c.Context, context.Background()), cmp.Or(c.Log, slog.New(slog.DiscardHandler))
	if c.Tiers == nil {
		c.Tiers = nodev1connect.UnimplementedTierServiceHandler{}
	}
	c.Guard.Annotate = c.Annotate
	if c.Annotate == nil {
		c.Annotate = func(text string) string { return text }
	}
	s := &Server{Config: c, closings: newClosings()}
	if !c.IsEmbedded {
		s.program = newProgramMetrics(prometheus.DefaultGatherer, c.Log)
	}
	routes := s.routes()
	public := http.MaxBytesHandler(http.NewCrossOriginProtection().Handler(withEscapedKeys(routes)), MaxRequest)

	s.clients = s.newHTTPServer(withHeaders(c.Guard.Handler(public)))
	s.clients.ReadHeaderTimeout, s.clients.IdleTimeout = 5*time.Second, time.Minute
	s.clients.Protocols = new(http.Protocols)
	s.clients.Protocols.SetHTTP1(true)
	s.clients.Protocols.SetHTTP2(true)
	s.clients.Protocols.SetUnencryptedHTTP2(true) // gRPC needs it

	s.forNodes = http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if _, pattern := routes.Handler(req); pattern == "" && c.Internal != nil {
			c.Internal.ServeHTTP(w, req)
			return
		}
		public.ServeHTTP(w, req)
	})
	s.nodes = s.newHTTPServer(s.forNodes)
	s.nodes.ReadHeaderTimeout, s.nodes.IdleTimeout = 4*NodeIdleTime, 4*NodeIdleTime
	s.nodes.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		return withCaller(ctx, link.Caller(c))
	}
	return s
}

// withHeaders tells browsers to load nothing from other origins, and to let no other page frame ours. Addresses may
// have keys, so other origins get no referrer.
func withHeaders(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		w.Header().Set("Content-Security-Policy", "default-src 'self'; frame-ancestors 'none'")
		w.Header().Set("X-Content-Type-Options", "nosniff")
		w.Header().Set("Referrer-Policy", "same-origin")
		h.ServeHTTP(w, req)
	})
}

// NodeIdleTime is how long a node may keep an unused connection to another one. The server waits much longer, so it
// never closes a connection just as a request is sent on it.
const NodeIdleTime = 30 * time.Second

func (s *Server) newHTTPServer(h http.Handler) *http.Server {
	level := slog.LevelWarn
	if s.Cluster != nil { // its port is open to a network, where broken connections are normal
		level = slog.LevelDebug
	}
	return &http.Server{
		Handler: withDeadlines(h), MaxHeaderBytes: 16 << 10, ErrorLog: slog.NewLogLogger(s.Log.Handler(), level),
		BaseContext: func(net.Listener) context.Context { return s.Context },
	}
}

// ServeHTTP answers a request of a client.
func (s *Server) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	s.clients.Handler.ServeHTTP(w, req)
}

// Serve answers the clients that connect to a listener. It returns nil after Shutdown or Close.
func (s *Server) Serve(l net.Listener) error { return served(s.clients.Serve(l)) }

// ServeNodes is Serve for the listener of a service of package link, which has authenticated the other nodes.
func (s *Server) ServeNodes(l net.Listener) error { return served(s.nodes.Serve(l)) }

func served(err error) error {
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return err
}

// Shutdown ends streams after a last message, and waits for other requests until ctx ends. Then it closes the server.
func (s *Server) Shutdown(ctx context.Context) error {
	s.closings.begin()
	_ = s.clients.Shutdown(ctx) // Close interrupts requests that still run, such as a long profile
	return s.Close()
}

// Close closes all listeners and connections.
func (s *Server) Close() error {
	s.closings.begin()
	return errors.Join(s.clients.Close(), s.nodes.Close())
}

type callerKey struct{}

func withCaller(ctx context.Context, node string) context.Context {
	return context.WithValue(ctx, callerKey{}, node)
}

// Caller returns the name of the node that has sent a request, or "" if a client has.
func Caller(ctx context.Context) string {
	name, _ := ctx.Value(callerKey{}).(string)
	return name
}
