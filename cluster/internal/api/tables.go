package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"
	"unicode/utf8"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/actors"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/proto/node/v1/nodev1connect"
)

// CheckpointHeader has the number of the checkpoint that a row was read from. A 404 has it only if the table exists.
const CheckpointHeader = "Flyball-Checkpoint"

// RowTime is how long a request for a row waits for a job that restarts or moves.
const RowTime = 5 * time.Second

// A RowReader is a job that runs in this process, such as an [actors.Job].
type RowReader interface {
	ReadRow(ctx context.Context, table, key string) (actors.Row, error)
}

// ReadRow answers a request for a row of a job.
func ReadRow(ctx context.Context, j RowReader, q *nodev1.GetRowRequest) (*nodev1.GetRowResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, RowTime)
	defer cancel()
	row, err := j.ReadRow(ctx, q.Table, q.Key)
	switch {
	case errors.Is(err, actors.ErrNoTable):
		return nil, connect.NewError(connect.CodeNotFound, err)
	case errors.Is(err, actors.ErrBadKey):
		return nil, connect.NewError(connect.CodeInvalidArgument, err)
	case errors.Is(err, actors.ErrNoAnswer):
		return nil, connect.NewError(connect.CodeUnavailable, err)
	case err != nil:
		return nil, connect.NewError(connect.CodeInternal, err)
	}
	return &nodev1.GetRowResponse{Found: row.JSON != nil, Json: string(row.JSON), Checkpoint: row.Checkpoint}, nil
}

// registerTables adds the service and the routes of tables. Rows are the user's data, so unlike other answers they
// are not searched for passwords.
func (s services) registerTables(mux *router) {
	mux.Handle(nodev1connect.NewTableServiceHandler(s, connect.WithReadMaxBytes(MaxRequest)))
	for _, route := range []string{"GET /tables/{table}", "GET /jobs/{name}/tables/{table}"} {
		mux.HandleFunc(route, s.serveRow)
		mux.HandleFunc(route+"/{key...}", s.serveRow)
	}
}

// GetRow reads a row.
func (s services) GetRow(ctx context.Context, q *nodev1.GetRowRequest) (*nodev1.GetRowResponse, error) {
	a, err := s.Process.GetRow(ctx, q)
	if connect.CodeOf(err) == connect.CodeNotFound { // it has only names of jobs and tables
		err = publicErrorf(connect.CodeNotFound, "%w", Plain(err))
	}
	if err != nil {
		return nil, s.server.convertError(ctx, err)
	}
	return a, nil
}

// serveRow serves a row as JSON.
func (s services) serveRow(w http.ResponseWriter, req *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	key, err := keyOf(req)
	if err != nil {
		writeError(w, http.StatusBadRequest, err)
		return
	}
	q := &nodev1.GetRowRequest{Name: req.PathValue("name"), Table: req.PathValue("table"), Key: key}
	if !utf8.ValidString(q.Name) || !utf8.ValidString(q.Table) || !utf8.ValidString(q.Key) {
		writeError(w, http.StatusBadRequest, errors.New("the URL is not UTF-8"))
		return
	}

	a, err := s.GetRow(req.Context(), q)
	if err == nil && !a.Found && a.Checkpoint == 0 {
		err = fmt.Errorf("table %q is not ready before the first commit; ask again", q.Table)
	}
	if err != nil {
		code := cmp.Or(rowStatuses[connect.CodeOf(err)], http.StatusServiceUnavailable)
		if code == http.StatusServiceUnavailable {
			w.Header().Set("Retry-After", "1")
		}
		writeError(w, code, err)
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

// rowStatuses has the HTTP statuses for the errors of GetRow. With any other code the row is unavailable.
var rowStatuses = map[connect.Code]int{
	connect.CodeNotFound:        http.StatusNotFound,
	connect.CodeInvalidArgument: http.StatusBadRequest,
	connect.CodeInternal:        http.StatusInternalServerError,
}
