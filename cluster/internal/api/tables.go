package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"strconv"
	"time"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/actors"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/proto/node/v1/nodev1connect"
)

// CheckpointHeader has the number of the checkpoint that a row was read from. A 404 has it only if the table exists.
const CheckpointHeader = "Flyball-Checkpoint"

// RowTime is how long a request for a row waits for a job that restarts or moves.
const RowTime = 5 * time.Second

// A TableReader is a job that runs in this process, such as an [actors.Job].
type TableReader interface {
	ReadRow(ctx context.Context, table, key string) (actors.Row, error)
	Watch(ctx context.Context, table string, key *string) (*actors.Watcher, error)
}

// ReadRow answers a request for a row of a job.
func ReadRow(ctx context.Context, j TableReader, q *nodev1.GetRowRequest) (*nodev1.GetRowResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, RowTime)
	defer cancel()
	row, err := j.ReadRow(ctx, q.Table, q.Key)
	if err != nil {
		return nil, tableError(err)
	}
	return &nodev1.GetRowResponse{Found: row.JSON != nil, Json: string(row.JSON), Checkpoint: row.Checkpoint}, nil
}

// tableError gives an error of a job's table its code.
func tableError(err error) error {
	code := connect.CodeInternal
	switch {
	case errors.Is(err, actors.ErrNoTable):
		code = connect.CodeNotFound
	case errors.Is(err, actors.ErrBadKey):
		code = connect.CodeInvalidArgument
	case errors.Is(err, actors.ErrNoAnswer):
		code = connect.CodeUnavailable
	case errors.Is(err, actors.ErrNotListable):
		code = connect.CodePermissionDenied
	case errors.Is(err, actors.ErrWatchLimit):
		code = connect.CodeResourceExhausted
	}
	return connect.NewError(code, err)
}

// registerTables adds the service and the routes of tables. Rows are the user's data, so unlike other answers they
// are not searched for passwords.
func (s services) registerTables(mux *router) {
	mux.Handle(nodev1connect.NewTableServiceHandler(s, connect.WithReadMaxBytes(MaxRequest)))
	const watch = nodev1connect.TableServiceWatchTableProcedure
	// To compress each message for each client would cost more than all else.
	mux.Handle(watch, connect.NewServerStreamHandlerSimple(watch, s.WatchTable, connect.WithReadMaxBytes(MaxRequest),
		connect.WithCompressMinBytes(math.MaxInt)))
	for _, job := range []string{"GET ", "GET /jobs/{name}"} {
		for _, key := range []string{"", "/{key...}"} {
			mux.HandleFunc(job+"/tables/{table}"+key, s.serveRow)
			mux.HandleFunc(job+"/watch/{table}"+key, s.serveEvents)
		}
	}
}

// GetRow reads a row.
func (s services) GetRow(ctx context.Context, q *nodev1.GetRowRequest) (*nodev1.GetRowResponse, error) {
	a, err := s.Process.GetRow(ctx, q)
	if err != nil {
		return nil, s.errorOfTable(ctx, err)
	}
	return a, nil
}

// errorOfTable returns the error that a client of a table gets.
func (s services) errorOfTable(ctx context.Context, err error) error {
	switch code := connect.CodeOf(err); code {
	case connect.CodeNotFound, connect.CodePermissionDenied, connect.CodeResourceExhausted:
		err = publicErrorf(code, "%w", Plain(err)) // it has only limits, and names of jobs and tables
	}
	return s.server.convertError(ctx, err)
}

// serveRow serves a row as JSON.
func (s services) serveRow(w http.ResponseWriter, req *http.Request) {
	target, err := targetOf(req)
	if err == nil && target.Key == nil {
		err = errOneKey
	}
	w.Header().Set("Cache-Control", "no-store")
	if err != nil {
		writeError(w, http.StatusBadRequest, err)
		return
	}

	q := &nodev1.GetRowRequest{Name: target.Name, Table: target.Table, Key: *target.Key}
	a, err := s.GetRow(req.Context(), q)
	if err == nil && !a.Found && a.Checkpoint == 0 {
		err = fmt.Errorf("table %q is not ready before the first commit; ask again", q.Table)
	}
	if err != nil {
		writeTableError(w, err)
		return
	}

	w.Header().Set(CheckpointHeader, strconv.FormatUint(a.Checkpoint, 10))
	if !a.Found {
		writeError(w, http.StatusNotFound, fmt.Errorf("table %q has no row for the key %.100q in commit %d",
			q.Table, q.Key, a.Checkpoint))
		return
	}
	write(w, http.StatusOK, "application/json", a.Json+"\n")
}

// writeTableError answers a request for a table with an error.
func writeTableError(w http.ResponseWriter, err error) {
	code := cmp.Or(tableStatuses[connect.CodeOf(err)], http.StatusServiceUnavailable)
	if code == http.StatusServiceUnavailable || code == http.StatusTooManyRequests {
		w.Header().Set("Retry-After", "1")
	}
	writeError(w, code, err)
}

// tableStatuses has the HTTP statuses for the errors of the TableService. With any other code the table is unavailable.
var tableStatuses = map[connect.Code]int{
	connect.CodeNotFound:          http.StatusNotFound,
	connect.CodeInvalidArgument:   http.StatusBadRequest,
	connect.CodePermissionDenied:  http.StatusForbidden,
	connect.CodeResourceExhausted: http.StatusTooManyRequests,
	connect.CodeInternal:          http.StatusInternalServerError,
}
