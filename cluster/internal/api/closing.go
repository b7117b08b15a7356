package api

import (
	"context"
	"net/http"
	"sync"
)

// closings ends streams when their server shuts down, which would otherwise wait for them forever. That server may be
// the one of a service that has mounted the handler. Any goroutine may use it.
type closings struct {
	own   context.Context // ends when Shutdown begins
	begin context.CancelFunc

	mu       sync.Mutex
	byServer map[*http.Server]context.Context
}

func newClosings() *closings {
	c := &closings{byServer: map[*http.Server]context.Context{}}
	c.own, c.begin = context.WithCancel(context.Background())
	return c
}

// during returns a context that ends with a request, or when its server begins to shut down.
func (c *closings) during(request context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(request)
	stop := context.AfterFunc(c.of(request), cancel)
	return ctx, func() {
		stop()
		cancel()
	}
}

// of returns the context that ends when the server of a request begins to shut down.
func (c *closings) of(request context.Context) context.Context {
	server, ok := request.Value(http.ServerContextKey).(*http.Server)
	if !ok {
		return c.own
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byServer[server] == nil {
		ctx, cancel := context.WithCancel(c.own)
		server.RegisterOnShutdown(cancel)
		c.byServer[server] = ctx
	}
	return c.byServer[server]
}
