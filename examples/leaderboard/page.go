package main

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/flyball-stream/flyball/cluster"
)

//go:embed page/index.html page/page.css page/js
var files embed.FS

// PageFlags defines the flags of the command page.
type PageFlags struct {
	Listen      string  `default:"localhost:8080" help:"address of the page"`
	Rate        float64 `default:"200" want:"more than 0" help:"games a second"`
	Out         string  `help:"directory for the results; empty is a new temporary one"`
	State       string  `help:"directory for checkpoints; to resume, also keep the same -out"`
	Parallelism int     `default:"1" want:"more than 0" help:"subtasks of each step"`
}

func pageCommand() cluster.Command {
	f := new(PageFlags)
	return cluster.Command{
		Name: "page", Usage: "play games without end, and show the scores on a live page", Flags: f,
		Run: func(ctx context.Context, out io.Writer, _ []string) error { return f.serve(ctx, out) },
	}
}

// serve runs the flow and serves its page until ctx ends, or either fails.
func (f *PageFlags) serve(ctx context.Context, out io.Writer) error {
	l, err := net.Listen("tcp", f.Listen)
	if err != nil {
		return err
	}
	defer l.Close()

	ctx, stop := context.WithCancel(ctx)
	defer stop()
	job, err := cluster.Start(ctx, Leaderboard, Params{Games: -1, Rate: f.Rate, Out: f.Out}, cluster.Config{
		State: f.State, Parallelism: f.Parallelism, Logger: slog.Default(),
		Latency: time.Second, // at most four commits a second, so that people can read the figures
	})
	if err != nil {
		return err
	}

	server := &http.Server{Handler: routes(job), ReadHeaderTimeout: 5 * time.Second}
	defer server.Close() // Shutdown would wait for slow clients of the stream
	go func() {
		if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			slog.Error("the page is no longer served", "err", err)
			stop()
		}
	}()
	fmt.Fprintf(out, "the page is at http://%s/\n", l.Addr())
	return job.Wait()
}

// routes serves the page and its table. It leaves out the job's other routes, by which any visitor could stop it.
func routes(job *cluster.Job) http.Handler {
	page, _ := fs.Sub(files, "page") // the name is valid
	mux := http.NewServeMux()
	mux.Handle("GET /", http.FileServerFS(page))
	mux.Handle("GET /watch/board", job.Handler())
	return mux
}
