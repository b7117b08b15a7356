package api

import (
	"context"
	"fmt"
	"slices"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/actors"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// A TableStream has the updates of a served table for one client, as an [actors.Watcher] does.
type TableStream interface {
	Next(context.Context) ([]actors.Update, error)
	// Room returns the bytes that the writes of large rows may take.
	Room() int
	// Refuse counts the stream as one that has met a limit.
	Refuse(why error)
	Close()
}

// WatchTable opens the stream of a table of a job. It ignores q.Once. The stream outlasts ctx.
func WatchTable(ctx context.Context, j TableReader, q *nodev1.WatchTableRequest) (TableStream, error) {
	w, err := j.Watch(ctx, q.Table, q.Key)
	if err != nil {
		return nil, tableError(err)
	}
	return localStream{w, q.Table}, nil
}

// A localStream comes from a job that this process leads.
type localStream struct {
	*actors.Watcher
	table string
}

// Next implements [TableStream].
func (s localStream) Next(ctx context.Context) ([]actors.Update, error) {
	updates, err := s.Watcher.Next(ctx)
	for _, u := range updates {
		if u.Changes != nil && u.Changes.Err != nil {
			err = u.Changes.Err
		}
	}
	if err != nil {
		return nil, tableError(fmt.Errorf("watch table %q: %w", s.table, err))
	}
	return updates, nil
}

// watchTable sends the stream of a request until that ends. The first call of send has no updates, and says that the
// stream is open. Later ones without updates are heartbeats.
func (s services) watchTable(ctx context.Context, q *nodev1.WatchTableRequest, send func([]actors.Update) error) error {
	stream, err := s.Process.WatchTable(ctx, q)
	if err != nil {
		return s.errorOfWatch(ctx, err)
	}
	defer stream.Close()
	waiting, cancel := s.server.closings.during(ctx)
	defer cancel()
	memory := claim{all: &s.server.largeRows}
	defer memory.release()

	for updates := []actors.Update(nil); err == nil; {
		mark := slices.IndexFunc(updates, hasCommit)
		if q.Once && mark >= 0 {
			return send(updates[:mark+1])
		}
		if err := send(updates); err != nil {
			return err
		}
		if mark >= 0 || len(updates) == 0 { // a listing keeps its claim, so that newer ones cannot make it fail
			memory.release()
		}
		if updates, err = stream.Next(waiting); err != nil {
			break
		}
		if err = memory.cover(updates, stream.Room); err != nil {
			stream.Refuse(Plain(err))
		}
	}
	if waiting.Err() != nil {
		err = publicErrorf(connect.CodeUnavailable, "the server is stopping; connect again if the flow goes on")
	}
	return s.errorOfWatch(ctx, err)
}

// errorOfWatch returns the error that a watcher gets. A viewer learns at least that another stream may succeed.
func (s services) errorOfWatch(ctx context.Context, err error) error {
	code := connect.CodeOf(err)
	if isViewer(ctx) && (code == connect.CodeUnavailable || code == connect.CodeFailedPrecondition) {
		err = publicErrorf(code, "the job does not run, restarts, or has no complete rows yet; connect again later (%s)",
			hiddenReason)
	}
	return s.errorOfTable(ctx, err)
}

func hasCommit(u actors.Update) bool { return u.Commit != 0 }

// WatchTable sends the rows of a table and their changes.
func (s services) WatchTable(
	ctx context.Context, q *nodev1.WatchTableRequest, stream *connect.ServerStream[nodev1.WatchTableResponse],
) error {
	return s.watchTable(ctx, q, func(updates []actors.Update) error { return stream.Send(responseOf(updates)) })
}

// responseOf returns a message that shares the texts of some updates.
func responseOf(updates []actors.Update) *nodev1.WatchTableResponse {
	a := &nodev1.WatchTableResponse{}
	for _, u := range updates {
		m := &nodev1.TableUpdate{Start: u.Start, Commit: u.Commit}
		if u.Changes != nil {
			for _, c := range u.Changes.All {
				m.Changes = append(m.Changes, &nodev1.RowChange{Key: c.KeyText, Json: c.RowJSON, Deleted: c.IsDeleted})
			}
		}
		a.Updates = append(a.Updates, m)
	}
	return a
}
