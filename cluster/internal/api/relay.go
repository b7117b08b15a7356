package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

const (
	// relaySilence is the time without a message after which the leader of a job counts as lost.
	relaySilence = 3 * actors.Heartbeat
	relayRoom    = 16 << 20
)

// A relay is the stream of a table from the node that leads its job. It reads only as fast as its client, so that node
// limits the number of clients and their backlog.
type relay struct {
	from   *connect.ServerStreamForClient[nodev1.WatchTableResponse]
	cancel context.CancelFunc
}

// Relay opens the stream of a table at another node. The stream outlasts ctx.
func Relay(c Client, ctx context.Context, q *nodev1.WatchTableRequest) (TableStream, error) {
	lifetime, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, cancel)
	from, err := c.WatchTable(lifetime, q)
	if err != nil {
		cancel()
		return nil, cmp.Or(ctx.Err(), err)
	}
	r := relay{from, cancel}
	if isOpen := from.Receive(); stop() && isOpen {
		return r, nil
	}
	defer r.Close()
	if connect.CodeOf(from.Err()) == connect.CodeUnimplemented {
		return nil, connect.NewError(connect.CodeUnimplemented, fmt.Errorf("job %s runs a release of Flyball that "+
			"cannot watch tables; upgrade its nodes", q.Name))
	}
	return nil, cmp.Or(ctx.Err(), r.failure())
}

// Next implements [TableStream].
func (r relay) Next(ctx context.Context) (updates []actors.Update, err error) {
	defer context.AfterFunc(ctx, r.cancel)()
	defer env.AfterFunc(relaySilence, r.cancel)()
	if !r.from.Receive() {
		return nil, r.failure()
	}
	for _, m := range r.from.Msg().Updates {
		u := actors.Update{Start: m.Start, Commit: m.Commit}
		if len(m.Changes) > 0 {
			all := make([]actors.RowChange, len(m.Changes))
			for i, c := range m.Changes {
				all[i].KeyText, all[i].RowJSON, all[i].IsDeleted = c.Key, c.Json, c.Deleted
			}
			u.Changes = actors.NewChanges(all)
		}
		updates = append(updates, u)
	}
	return updates, nil
}

// Room implements [TableStream]. It is fixed, because a node without tasks of the job has no memory bound for it.
func (relay) Room() int { return relayRoom }

// Refuse implements [TableStream]. Only the leader has the job's counters.
func (relay) Refuse(error) {}

// failure returns why the stream has ended.
func (r relay) failure() error {
	err := r.from.Err()
	if connect.IsWireError(err) {
		return connect.NewError(connect.CodeOf(err), Plain(err))
	}
	return connect.NewError(connect.CodeUnavailable, fmt.Errorf("the leader of the job does not answer: %w; connect "+
		"again", Plain(cmp.Or(err, errors.New("it has ended the stream")))))
}

// Close implements [TableStream].
func (r relay) Close() {
	r.cancel() // first, so that Close does not read on
	_ = r.from.Close()
}
