package blobs

import (
	"net/url"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/client"
	"github.com/flyball-stream/flyball/dataflow/remote"
	"github.com/flyball-stream/flyball/dataflow/secret"
)

// A Server says how to reach the database of a store.
type Server struct {
	URL *url.URL
	// Parse is called for each connection, because it reads files of passwords and certificates.
	Parse func(*url.URL) (*pgx.ConnConfig, error)
	// Password overrides the URL's, unless it is empty.
	Password secret.Ref
	// Classify marks the errors of the server that are permanent.
	Classify func(error) error

	reload func() (*url.URL, error) // may be nil
}

// settings let the server end the transaction of a process that hangs, which would hold up vacuum and new slots.
var settings = client.NoTimeouts.With(client.Settings{"idle_in_transaction_session_timeout": "30s"})

func (s *Server) dialer() *client.Dialer {
	return &client.Dialer{Config: s.config, Password: s.Password, Settings: settings, Login: new(remote.Login)}
}

// config takes only the credentials from a URL that has changed. Another database would lack the checkpoints.
func (s *Server) config() (*pgx.ConnConfig, error) {
	config, err := s.Parse(s.URL)
	if err != nil || s.reload == nil {
		return config, err
	}
	u, err := s.reload()
	if err != nil {
		return nil, err
	}
	latest, err := s.Parse(u)
	if err != nil {
		return nil, err
	}
	config.User, config.Password = latest.User, latest.Password
	return config, nil
}
