package postgres

import (
	"context"
	"net/url"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/blobs"
)

// Blobs is a [blob.Opener] for URLs like postgres://app@db/shop. A program passes it in the field Blobs of
// cluster.Config or cluster.Options, to keep its checkpoints, its commits and the lease of its replicas in that
// database. Blobs makes no request.
//
// The URL is one that psql takes. The further parameter prefix separates the jobs that share a database, and is by
// default the name of the job.
//
// The first write creates the tables flyball_blobs and flyball_leases in the first schema of the search path, without
// privileges for any other role. The store works behind a pooler in transaction mode.
func Blobs(u *url.URL) (blob.Store, error) {
	server, query := *u, u.Query()
	prefix := query.Get("prefix")
	query.Del("prefix")
	server.RawQuery = strings.ReplaceAll(query.Encode(), "+", "%20")
	if _, err := blobsConfig(&server); err != nil {
		return nil, err
	}
	return blobs.New(prefix, func(ctx context.Context) (*pgx.Conn, error) {
		config, err := blobsConfig(&server) // a file of passwords or certificates may have changed
		if err != nil {
			return nil, err
		}
		return pgx.ConnectConfig(ctx, config)
	}, markLasting), nil
}

// blobsConfig returns the configuration of a connection that has no settings and no prepared statements, which a pooler
// would refuse or lose.
func blobsConfig(u *url.URL) (*pgx.ConnConfig, error) {
	config, err := parseConfig(u.String(), u.Scheme+"://"+u.Host+u.Path)
	if err != nil {
		return nil, err
	}
	config.RuntimeParams["client_encoding"] = "UTF8"
	config.DefaultQueryExecMode = pgx.QueryExecModeCacheDescribe
	config.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsPrimary
	return config, nil
}
