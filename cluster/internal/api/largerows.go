package api

import (
	"fmt"
	"sync"

	"connectrpc.com/connect"
	"github.com/dustin/go-humanize"

	"github.com/flyball-stream/flyball/actors"
)

// A client that stalls holds on to the updates that it is being sent. With ordinary rows these are small, and count in
// the memory of the client. But no row is ever split, so large ones must fit an allowance of the server.
const (
	largeRow = 4 << 10 // bytes of JSON
	// copies is how often a row is in memory during its write: encoded, as JSON, and in the buffer of the write.
	copies = 3
	// clientBytes is the part of a write that the memory of a client covers.
	clientBytes = 16 << 10
)

// largeRows counts the memory of all writes that have large rows. Any goroutine may use it.
type largeRows struct {
	mu    sync.Mutex
	bytes int
}

// A claim is the part that one stream has of [largeRows].
type claim struct {
	all   *largeRows
	bytes int
}

// cover raises the claim so that it covers some updates, unless all claims would then exceed a limit. The only claim
// may be of any size.
func (c *claim) cover(updates []actors.Update, limit func() int) error {
	text, largest := 0, 0
	for _, u := range updates {
		if u.Changes == nil || len(u.Changes.JSON) <= largeRow {
			continue
		}
		text += len(u.Changes.JSON)
		for _, change := range u.Changes.All {
			largest = max(largest, len(change.RowJSON))
		}
	}
	more := copies*text - clientBytes - c.bytes
	if largest <= largeRow || more <= 0 {
		return nil
	}

	most := limit()
	c.all.mu.Lock()
	defer c.all.mu.Unlock()
	if c.all.bytes > c.bytes && c.all.bytes+more > most {
		return connect.NewError(connect.CodeResourceExhausted, fmt.Errorf("%w: a row of %s does not fit beside the "+
			"large rows that other clients are reading; connect again later, or serve smaller rows",
			actors.ErrWatchLimit, humanize.IBytes(uint64(largest))))
	}
	c.all.bytes, c.bytes = c.all.bytes+more, c.bytes+more
	return nil
}

// release ends the claim.
func (c *claim) release() {
	if c.bytes == 0 {
		return
	}
	c.all.mu.Lock()
	defer c.all.mu.Unlock()
	c.all.bytes, c.bytes = c.all.bytes-c.bytes, 0
}
