package postgres

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"time"
	"unsafe"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/client"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/lookup"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/schema"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// An Index is a table or view in which [Lookup] finds rows by a unique key.
type Index struct {
	// Database may be a standby.
	Database Database
	// Table is the name as in SQL.
	Table string
	// Key is the column for the keys, unless they are structs. The default is that of the primary key.
	Key string
	// CacheFor is how long a row is used again before it is read anew. By default it is read for each batch. A key
	// without a row is always asked for again.
	CacheFor time.Duration
	// CacheBytes limits the cache of each process. The default is 16 MiB. A memory goal may lower it.
	CacheBytes int64
}

// A Match is a record with the row that [Lookup] has found for it.
type Match[T, V any] struct {
	Record T
	Row    V // zero unless Found is true
	Found  bool
}

// Lookup finds the row for the key of each record, with one query for up to 512 records. Records keep their order and
// their event times. V is a struct with a field for each column that it needs. K is as in [WriteTable].
//
// A row is as the database has it at the time of the query, so a record that is processed again after a restart may get
// another one. For results that can be repeated, read the table as a source and join it.
//
// While the server is unavailable, the flow waits. A row that does not fit V fails the flow. The options are those of
// [dataflow.CallBatch]. Each process has up to four connections for the step.
func Lookup[V, T any, K comparable](
	s dataflow.Stream[T], name string, in Index, key func(T) K, opts ...dataflow.CallOption,
) dataflow.Stream[Match[T, V]] {
	s.Graph().Need(name, "key function", key)
	c := newLookupClient(s.Graph(), name, in, reflect.TypeFor[K](), reflect.TypeFor[V]())
	find := func(ctx context.Context, records []T) ([]Match[T, V], error) {
		keys, matches := make([]K, len(records)), make([]Match[T, V], len(records))
		for i, r := range records {
			keys[i], matches[i].Record = key(r), r
		}
		return matches, c.find(ctx, len(keys), func(i int) unsafe.Pointer { return unsafe.Pointer(&keys[i]) },
			func(i int) unsafe.Pointer {
				matches[i].Found = true
				return unsafe.Pointer(&matches[i].Row)
			})
	}
	matches, _ := dataflow.CallBatch(s, name, lookupBatch, find, c.options(opts)...)
	return matches
}

const (
	lookupBatch       = 512
	lookupConnections = 4
	lookupCache       = 16 << 20
	// lookupTimeout is the time after which a query is taken for lost, and sent again.
	lookupTimeout = 30 * time.Second
)

// A lookupClient is shared by the subtasks of a step in one process.
type lookupClient struct {
	index Index
	key   *schema.Key
	row   reflect.Type

	// Start sets the other fields.
	site     operator.Site
	query    *lookup.Query
	cache    *lookup.Cache
	sessions *sessions
}

var _ interface {
	operator.Buffered
	operator.Starter
} = (*lookupClient)(nil)

//go:noinline
func newLookupClient(g *dataflow.Graph, name string, in Index, key, row reflect.Type) *lookupClient {
	k, keyErr := keyOf(key, in.Key)
	_, rowErr := schema.Fields(row)
	warnOfOmitted(g, name, key, row)
	err := errors.Join(checkTableName(in.Database, in.Table), keyErr, rowErr)
	if in.CacheFor < 0 || in.CacheBytes < 0 || in.CacheBytes > 0 && in.CacheFor == 0 {
		err = errors.Join(err, errors.New("a cache needs a CacheFor above 0, and CacheBytes may not be negative"))
	}
	if err != nil {
		g.Fail(name, err)
	}
	return &lookupClient{index: in, key: k, row: row}
}

// options puts the defaults before the user's options. A call lasts as long as the server is unavailable.
//
//go:noinline
func (c *lookupClient) options(opts []dataflow.CallOption) []dataflow.CallOption {
	const forever = 100 * 365 * 24 * time.Hour
	return append([]dataflow.CallOption{
		dataflow.Concurrency(lookupConnections), dataflow.Timeout(forever),
		dataflow.Option(func(s *plan.Step) { s.Client = c }),
	}, opts...)
}

func (c *lookupClient) Buffers(int) (least, most int64) {
	if c.index.CacheFor == 0 {
		return 0, 0
	}
	most = cmp.Or(c.index.CacheBytes, lookupCache)
	return min(most, 1<<20), most
}

func (c *lookupClient) Start(ctx context.Context, site operator.Site) error {
	db := c.index.Database
	_, most := c.Buffers(0)
	cache := lookup.NewCache(c.index.CacheFor, cmp.Or(site.Buffers, most))
	site.Gauge("cache_bytes", func() float64 { return float64(cache.Bytes()) })
	c.site, c.cache = site, cache
	c.sessions = newSessions(ctx, db, db.anyHost(new(remote.Login)), remote.NewOutageFor(site.WaitFor), lookupConnections)
	return c.sessions.inspect(ctx, func(conn *pgx.Conn) error {
		return client.Do(ctx, conn, func() (err error) {
			c.query, err = lookup.NewQuery(ctx, conn, c.index.Table, c.key, c.row)
			return err
		})
	})
}

// find looks up n keys. It calls found for each one that has a row, and stores the row at the result.
func (c *lookupClient) find(ctx context.Context, n int, key, found func(i int) unsafe.Pointer) error {
	var missing []string
	waiting := map[string][]int{} // the indexes of each missing key
	var text []byte
	var isValid bool
	now, hits := time.Now(), 0
	for i := range n {
		if text, isValid = c.query.AppendKey(text[:0], key(i)); !isValid {
			continue
		}
		if row := c.cache.Get(text, now); row != nil {
			hits++
			if err := c.query.Decode(text, row, found(i)); err != nil {
				return err
			}
			continue
		}
		k := string(text)
		if waiting[k] == nil {
			missing = append(missing, k)
		}
		waiting[k] = append(waiting[k], i)
	}
	c.site.Count("cache_hits", int64(hits))

	rows, err := c.fetch(ctx, missing)
	for j := 0; j < len(rows) && err == nil; j++ {
		if rows[j] == nil {
			continue
		}
		c.cache.Put(missing[j], rows[j], now)
		for _, i := range waiting[missing[j]] {
			err = cmp.Or(err, c.query.Decode([]byte(missing[j]), rows[j], found(i)))
		}
	}
	return err
}

// fetch returns the row of each key, or nil.
func (c *lookupClient) fetch(ctx context.Context, keys []string) ([]lookup.Row, error) {
	if len(keys) == 0 {
		return nil, nil
	}
	c.site.Count("queries", 1)
	rows := make([]lookup.Row, len(keys))
	return rows, c.sessions.do(ctx, func(conn *pgx.Conn) error {
		ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
		defer cancel()
		return c.query.Fetch(ctx, conn, keys, rows)
	})
}
