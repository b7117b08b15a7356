package postgres

import (
	"fmt"
	"net/url"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/blobs"
	"github.com/flyball-stream/flyball/dataflow/secret"
)

// Blobs is a [blob.Opener] for URLs like postgres://app@db/shop. A program passes it in the field Blobs of
// cluster.Config or cluster.Options, to keep its checkpoints, its commits and the lease of its replicas in that
// database. Blobs makes no request.
//
// The URL is one that psql takes. The further parameter prefix separates the jobs that share a database, and is by
// default the name of the job. The parameter password_ref is like the Password of a [Database], such as iam:aws.
//
// The first write creates the tables flyball_blobs and flyball_leases in the first schema of the search path, without
// privileges for any other role. The store works behind a pooler in transaction mode.
func Blobs(u *url.URL) (blob.Store, error) {
	query := u.Query()
	var password secret.Ref
	if err := password.UnmarshalText([]byte(query.Get("password_ref"))); err != nil {
		return nil, operator.Permanent(fmt.Errorf("password_ref: %w", err))
	}
	if _, err := blobsConfig(u); err != nil {
		return nil, operator.Permanent(err)
	}
	return blobs.New(query.Get("prefix"), blobs.Server{
		URL: u, Parse: blobsConfig, Password: password, Classify: markLasting,
	}), nil
}

// blobsConfig returns the configuration of a connection. It prepares no statements, whose plans would be those for the
// empty tables of a first start.
func blobsConfig(u *url.URL) (*pgx.ConnConfig, error) {
	server, query := *u, u.Query()
	query.Del("prefix")
	query.Del("password_ref")
	server.RawQuery = strings.ReplaceAll(query.Encode(), "+", "%20")
	config, err := parseConfig(server.String(), u.Scheme+"://"+u.Host+u.Path)
	if err != nil {
		return nil, err
	}
	config.DefaultQueryExecMode = pgx.QueryExecModeCacheDescribe
	config.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsPrimary
	return config, nil
}
