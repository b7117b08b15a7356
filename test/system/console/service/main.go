// Command service is an HTTP service with a flow inside, for the tests of the console. That is at /admin/flows/, for
// the user admin with the password in ADMIN_PASSWORD.
package main

import (
	"context"
	"crypto/subtle"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/flyball-stream/flyball/cluster"
)

func main() {
	address := flag.String("listen", "localhost:8080", "address of the service")
	state := flag.String("state", "state", "directory for the state of the flow")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := serve(ctx, *address, *state, os.Getenv("ADMIN_PASSWORD")); err != nil {
		slog.Error("the service has failed", "err", err)
		os.Exit(1)
	}
}

// serve answers requests until ctx ends or the flow does.
func serve(ctx context.Context, address, state, password string) error {
	if password == "" {
		return errors.New("set the variable ADMIN_PASSWORD")
	}
	l, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	defer l.Close()

	job, err := cluster.Start(ctx, Visits, Params{Rate: 100}, cluster.Config{
		State: state, Interval: time.Second, Logger: slog.Default(), Registerer: prometheus.DefaultRegisterer,
	})
	if err != nil {
		return err
	}
	mux := http.NewServeMux()
	mux.Handle("/admin/flows/", login(password, job.Handler()))
	mux.Handle("GET /metrics", promhttp.Handler())
	mux.HandleFunc("GET /visits/{page}", func(w http.ResponseWriter, req *http.Request) {
		var visits int64
		if _, err := job.Row(req.Context(), "visits", req.PathValue("page"), &visits); err != nil {
			http.Error(w, "try again later", http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintln(w, visits)
	})

	server := &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second}
	go func() { slog.Info("no longer serving", "why", server.Serve(l)) }()
	slog.Info("serving", "url", "http://"+l.Addr().String()+"/")
	err = job.Wait()

	last, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	_ = server.Shutdown(last) // the exit ends the requests that remain
	return err
}

// login passes on the requests of the user admin.
func login(password string, h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		user, given, _ := req.BasicAuth()
		if user != "admin" || subtle.ConstantTimeCompare([]byte(given), []byte(password)) != 1 {
			w.Header().Set("WWW-Authenticate", `Basic realm="service"`)
			http.Error(w, "log in as admin", http.StatusUnauthorized)
			return
		}
		h.ServeHTTP(w, req)
	})
}
