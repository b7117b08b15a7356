package command

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"time"

	"github.com/flyball-stream/flyball/cluster/internal/access"
	apiserver "github.com/flyball-stream/flyball/cluster/internal/api"
	"github.com/flyball-stream/flyball/cluster/internal/runner"
)

// listen starts the API server if -http is set. The function that it returns stops the server.
func (a *app) listen(r *runner.Runner, guard access.Guard) (closeServer func(), err error) {
	tables := r.Plan.Graph.ServedTables()
	if a.settings.HTTP == "" {
		for _, name := range tables {
			a.warn(fmt.Sprintf("nobody can read table %q, because the run listens at no address; give it one, such as "+
				"-http localhost:8080", name))
		}
		return func() {}, nil
	}
	l, err := net.Listen("tcp", a.settings.HTTP)
	if err != nil {
		return nil, fmt.Errorf("serve metrics and status (-http): %w", err)
	}

	say := func(format string, args ...any) { a.tell(runner.Message{Text: fmt.Sprintf(format, args...)}) }
	server, done := r.NewServer(apiserver.Config{Guard: guard, Address: browsable(l.Addr())}), make(chan struct{})
	go func() {
		defer close(done)
		if err := server.Serve(l); err != nil {
			say("the status server stopped: %v", err)
		}
	}()
	say("console and status at http://%s/", server.Address)
	for _, name := range tables {
		say("table %s at http://%s/tables/%s/KEY", name, l.Addr(), url.PathEscape(name))
		if r.Plan.Graph.Step(name).IsListable {
			say("its rows and changes at http://%s/watch/%s", l.Addr(), url.PathEscape(name))
		}
	}
	a.warn(r.StaleTables()...)
	if guard.IsOpen() && !access.IsLoopback(l.Addr().String()) {
		stop := "stop the flow and "
		if guard.ReadOnly {
			stop = ""
		}
		a.warn(fmt.Sprintf("anyone who reaches %s can %sread its metrics and keys; give it a token "+
			"(-token env:NAME), or listen at localhost (-http)", a.settings.HTTP, stop))
	}

	return func() {
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		defer cancel()
		_ = server.Shutdown(ctx) // the run is over either way
		<-done
	}, nil
}

// browsable returns the address of a listener for a client on the same machine, which cannot ask all addresses.
func browsable(a net.Addr) string {
	if tcp, ok := a.(*net.TCPAddr); ok && tcp.IP.IsUnspecified() {
		return fmt.Sprint("localhost:", tcp.Port)
	}
	return a.String()
}
