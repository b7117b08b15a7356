// Flyball-sql runs scripts in PostgreSQL's dialect on streams. The output of each checkpoint is the answer that
// PostgreSQL would give on the input read so far.
//
//	flyball-sql run job.sql                     run a script from the beginning
//	flyball-sql run job.sql -state ./state      run it, or resume where it stopped
//	flyball-sql run -c "SELECT * FROM 'a.csv'"  run one query
//	flyball-sql plan job.sql -state ./state     show its steps, and which state a start would keep
//	flyball-sql keep postgres://db/shop VIEW    keep a view of PostgreSQL current, as a table
//	flyball-sql node -data ./data               take part in a cluster
//	flyball-sql submit -apply job.sql           start or update the job "job" on a cluster
//
// It has the flags and the other commands of every Flyball program. The tutorial is docs/start/sql.md.
package main

import (
	"context"
	"os"
	_ "time/tzdata" // for SET timezone on machines without zones

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/cluster/cmd/flyball-sql/internal/connect"
	"github.com/flyball-stream/flyball/cluster/cmd/flyball-sql/internal/imports"
	"github.com/flyball-stream/flyball/cluster/cmd/flyball-sql/internal/keep"
	"github.com/flyball-stream/flyball/cluster/command"
	"github.com/flyball-stream/flyball/dataflow"
	_ "github.com/flyball-stream/flyball/dataflow/aws" // for iam:aws
	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/kafka/transactions"
	"github.com/flyball-stream/flyball/dataflow/objects"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/sql"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
)

func main() {
	adviseSQL()
	o := cluster.Options{
		Blobs:    map[string]blob.Opener{"s3": objects.Blobs, "postgres": postgres.Blobs},
		Commands: transactions.Commands(),
	}
	inferences := connector.Inferences{} // a command expands its script before it builds any graph
	cluster.MainWith(command.WithLanguage(o, command.Language{
		Name:  "sql", // stored in each state directory
		Usage: "run SQL on files, Kafka, PostgreSQL, object stores and HTTP, exactly once",
		Read:  readScript,
		Build: func(g *dataflow.Graph, file, text string) {
			sql.Run(g, file, text, connect.WithInferences(connect.All(os.Stdout), inferences))
		},

		Drivers:        []command.Driver{keep.Driver()},
		NeedsExpansion: imports.IsNeeded,
		Expand: func(ctx context.Context, file, text string) (string, error) {
			return imports.Expand(ctx, file, text, inferences)
		},
		WithQuery: imports.WithQuery,
	}))
}
