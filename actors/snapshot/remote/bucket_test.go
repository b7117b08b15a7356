package remote

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/blob/blobtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// A database is a store on a server that may have a synchronous standby.
type database struct {
	blob.Store
	isSynchronous bool
}

func (d database) Given([]string, int64) blob.Store { return d }

func (d database) Server(context.Context) (operator.Primary, error) {
	return operator.Primary{HasStandbys: true, IsSynchronous: d.isSynchronous}, nil
}

// TestWritesHang has a database that answers only reads, as it does while its synchronous standby is away.
func TestWritesHang(t *testing.T) {
	for _, isSynchronous := range []bool{false, true} {
		virtual.Test(t, func(t *testing.T) {
			store := blobtest.NewMemory()
			b := New(database{store, isSynchronous}, "postgres://db/shop", slog.New(slog.DiscardHandler))
			must[*Survey](t)(b.Survey(t.Context()))
			store.Before(func(ctx context.Context, _ blobtest.Op, _ string) error {
				<-ctx.Done()
				return ctx.Err()
			})

			failed := make(chan error)
			go func() { failed <- b.put(t.Context(), "a", nil) }()
			time.Sleep(silentTime + time.Second)
			for _, err := range []error{b.Status().Err, <-failed} {
				text := fmt.Sprint(err)
				if err == nil || strings.Contains(text, "synchronous standby") != isSynchronous ||
					strings.Contains(text, "check the address") {
					t.Errorf("synchronous %v: got %v", isSynchronous, err)
				}
			}

			store.Before(nil) // the standby is back
			check(t, b.put(t.Context(), "a", nil))
			check(t, b.Status().Err)
		})
	}
}
