// Package schemas reads schemas from a registry and registers them, for formats whose values begin
// with the ID of a schema.
package schemas

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/registry"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

const (
	// retryTime is how long a request is repeated before the attempt fails. A reader that waits for a schema holds
	// up checkpoints, so a long outage is left to the restarts of the flow.
	retryTime = 8 * time.Second
	// stallTime is how long a node may be silent before the next one is asked.
	stallTime = 5 * time.Second
	// requestTime limits one request to a node that is slow but not silent.
	requestTime = 30 * time.Second
)

// A Client sends requests of one format to a registry. Several goroutines may use it at the same
// time.
type Client struct {
	Subject registry.Subject

	retryTime time.Duration // replaces the constant in tests
	isTrial   bool          // schemas are not registered; set only while no attempt runs

	mu      sync.Mutex
	attempt context.Context
	outage  *remote.Outage
	login   *remote.Login // succeeds when the format has started
	nodes   []*sr.Client  // one for each address; nil before the first request or attempt
	first   int           // index of the node that has answered last
	// missing has the times at which the registry has last denied IDs. Without it, each record with such an ID would
	// cost several requests.
	missing map[int]time.Time
}

// A call sends requests to one node of the registry.
type call func(context.Context, *sr.Client) error

// start binds the client to an attempt, and checks that the registry can be reached.
func (c *Client) start(ctx context.Context, s operator.Site) error {
	c.mu.Lock()
	err := c.connect(ctx, s)
	c.mu.Unlock()
	if err != nil {
		return err
	}

	return c.request(fmt.Sprintf("find subject %q", c.Subject.Name), 0, func(ctx context.Context, n *sr.Client) error {
		_, err := n.SubjectVersions(ctx, c.Subject.Name)
		if isNotFound(err) {
			return nil // the subject may have another name, or be created later
		}
		return err
	})
}

// noteStarted makes all later failures to log in an outage. An earlier answer does not, because a user who may read
// schemas but not register them must be refused at once.
func (c *Client) noteStarted() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.login.Succeed()
}

// request calls do until a node has answered. It returns errNotFound if all nodes deny that they have what it asks
// for, and still do so after the given number of further rounds. Other errors name the action.
func (c *Client) request(action string, rounds int, do call) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.nodes == nil {
		if err := c.connect(context.Background(), operator.Site{}); err != nil {
			return err
		}
	}

	what := "schema registry " + c.Subject.Server.String()
	defer c.outage.Begin(what)()
	retrying, cancel := context.WithTimeout(c.attempt, cmp.Or(c.retryTime, retryTime))
	defer cancel()

	err := c.outage.Retry(c.attempt, func() error { return c.askNodes(action, do) }, func(err error) string {
		if err == errNotFound && rounds > 0 {
			rounds--
			return what
		}
		if operator.IsUnavailable(err) && retrying.Err() == nil {
			return what
		}
		return ""
	})
	if err != nil && c.attempt.Err() != nil {
		return operator.Unavailable(c.attempt.Err()) // the error does not concern the record
	}
	return err
}

// askNodes calls do with one node after the other, until it succeeds or the registry refuses the request itself.
//
// A node that is behind the others denies schemas that exist. So errNotFound needs the answer of every node that is
// configured rightly; while one of them is unavailable, the result is its error.
func (c *Client) askNodes(action string, do call) error {
	var unreachable, missing, wrong error
	for i := range c.nodes {
		at := (c.first + i) % len(c.nodes)
		err := do(c.attempt, c.nodes[at])
		if err == nil {
			c.first = at
			return nil
		}

		named := serverError(action, c.Subject.Server.URL[at], c.login, err)
		switch {
		case isNotFound(err):
			missing = errNotFound
		case isRefusal(err):
			return named
		case operator.IsUnavailable(named):
			unreachable = cmp.Or(unreachable, named)
		default:
			wrong = cmp.Or(wrong, named)
		}
	}
	return cmp.Or(unreachable, missing, wrong)
}

// connect creates the clients of an attempt. They connect with their first request.
func (c *Client) connect(attempt context.Context, at operator.Site) error {
	s := c.Subject.Server
	if err := checkAddresses(s); err != nil {
		return operator.Permanent(fmt.Errorf("schema registry: %w", err))
	}
	_, passwordErr := s.Password.Value()
	config, err := remote.TLS{CA: s.CA}.Config()
	if err = cmp.Or(passwordErr, err); err != nil {
		return operator.Denied(fmt.Errorf("schema registry: %w", err))
	}
	web := &http.Client{Transport: remote.Transport(config, stallTime), Timeout: requestTime}
	context.AfterFunc(attempt, web.CloseIdleConnections)

	nodes := make([]*sr.Client, len(s.URL))
	for i, address := range s.URL {
		nodes[i], err = sr.NewClient(sr.URLs(address), sr.HTTPClient(web), sr.UserAgent("flyball"),
			sr.PreReq(func(r *http.Request) error { return authorize(r, s) }))
		if err != nil {
			return operator.Permanent(fmt.Errorf("schema registry: %w", err))
		}
	}
	c.attempt, c.outage, c.login, c.nodes = attempt, remote.NewOutage(at.Wait), new(remote.Login), nodes
	return nil
}

// checkAddresses returns an error if the addresses cannot be used.
func checkAddresses(s registry.Server) error {
	if len(s.URL) == 0 {
		return errors.New("no address is given")
	}
	for _, address := range s.URL {
		u, err := url.Parse(address)
		if err != nil {
			return errors.New("an address is not a URL; use one such as http://registry:8081")
		}
		if u.User != nil {
			return errors.New("an address contains a user or password; give them separately, as user and password")
		}
	}
	return nil
}

// authorize adds the credentials to a request.
func authorize(r *http.Request, s registry.Server) error {
	password, err := s.Password.Value() // it may have changed since the last request
	switch {
	case err != nil:
		return operator.Permanent(err)
	case s.User != "":
		r.SetBasicAuth(s.User, password)
	case password != "":
		r.Header.Set("Authorization", "Bearer "+password)
	}
	return nil
}
