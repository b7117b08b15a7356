package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"time"

	"connectrpc.com/connect"
	"github.com/urfave/cli/v3"
	"google.golang.org/protobuf/proto"

	apiserver "github.com/flyball-stream/flyball/cluster/internal/api"
	"github.com/flyball-stream/flyball/cluster/internal/errno"
	"github.com/flyball-stream/flyball/cluster/internal/redact"
	"github.com/flyball-stream/flyball/cluster/link"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// An api is a client of all services of a node.
type api = apiserver.Client

// A connection sends the requests of a command to the nodes of a cluster, or to a program that runs a flow without a
// cluster. Its exported fields are flags.
type connection struct {
	To     []string `default:"127.0.0.1:7400" help:"addresses of nodes; the first that answers is asked"`
	Output string   `flag:"o" default:"text" want:"text or json"`
	CA     string   `flag:"ca" help:"PEM file of the authorities that have signed the nodes' certificates"`
	Cert   string   `help:"PEM file of a client certificate"`
	Key    string   `help:"PEM file of its key"`
	Token  string   `help:"token of the nodes or of -http: the token itself, env:NAME or @FILE"`

	http  *http.Client // nil before the first request
	token string       // the value of Token
	urls  []string     // of the nodes; the one that has answered last is the first

	isProbed bool // postponeSilent has ordered the URLs

	alone bool   // the other end is a program that runs without a cluster and has no default port
	mount string // the path in the address of such a program, until findMount has tried it
}

// dialTime is how long a machine may take to accept a connection before the next node is asked.
const dialTime = 3 * time.Second

// open checks the flags, and sets the HTTP client and the URLs. It connects with no node yet.
func (c *connection) open() (err error) {
	transport, secure := &http.Transport{DialContext: (&net.Dialer{Timeout: dialTime}).DialContext}, "http"
	switch {
	case len(c.To) == 0:
		return usagef("-to: name a node")
	case c.CA == "" && (c.Cert != "" || c.Key != ""):
		return usagef("-cert, -key: they need -ca, too")
	}
	if err := checkKeyPair(c.Cert, c.Key); err != nil {
		return err
	}
	if c.token, err = readToken("-token", c.Token); err != nil {
		return err
	}
	if c.CA != "" {
		tls, err := (&link.Files{Certificate: c.Cert, Key: c.Key, Authorities: c.CA}).Read()
		if err != nil {
			return err
		}
		transport.TLSClientConfig, secure = tls, "https"
	}
	port := nodePort
	if c.alone {
		port = ""
	}
	for _, address := range c.To {
		scheme, hostPort, err := parseAddress(address, port)
		if err != nil {
			return &usageError{err}
		}
		c.urls = append(c.urls, cmp.Or(scheme, secure)+"://"+hostPort)
		if c.alone {
			c.mount = pathOf(address)
		}
	}
	c.http = &http.Client{Transport: transport}
	return nil
}

// checkKeyPair returns an error if a certificate or its key is missing.
func checkKeyPair(cert, key string) error {
	switch {
	case cert != "" && key == "":
		return usagef("-cert %s: name the file of its key, too, -key FILE", cert)
	case cert == "" && key != "":
		return usagef("-key %s: name the file of its certificate, too, -cert FILE", key)
	}
	return nil
}

// bearer is an interceptor that adds the token to requests.
func (c *connection) bearer(next connect.UnaryFunc) connect.UnaryFunc {
	return func(ctx context.Context, r connect.AnyRequest) (connect.AnyResponse, error) {
		if c.token != "" {
			r.Header().Set("Authorization", "Bearer "+c.token)
		}
		return next(ctx, r)
	}
}

// errInterrupted says that a node has stopped before it has answered.
var errInterrupted = errors.New("the node has stopped")

// isConnectionLost reports whether a node or its connection has ended after the node may have received the request and
// fulfilled it.
func isConnectionLost(err error) bool {
	return errors.Is(err, io.ErrUnexpectedEOF) || errno.Is(err, syscall.ECONNRESET) || errno.Is(err, syscall.EPIPE) ||
		errors.Is(err, errInterrupted)
}

// hasHeader reports whether a node has marked its error with a header.
func hasHeader(err error, name string) bool {
	e, ok := errors.AsType[*connect.Error](err)
	return ok && e.Meta().Get(name) != ""
}

// isRefusal reports whether a node would refuse the request again.
func isRefusal(err error) bool {
	switch connect.CodeOf(err) {
	case connect.CodeNotFound, connect.CodeInvalidArgument, connect.CodeUnauthenticated, connect.CodePermissionDenied,
		connect.CodeUnimplemented:
		return err != nil
	}
	return false
}

// askError is the error of a request without the codes and URLs of the transport.
type askError struct {
	plain error
	raw   error // with codes, and with the errors of nodes that were asked before
}

func (e *askError) Error() string { return e.plain.Error() }
func (e *askError) Unwrap() error { return e.raw }

// isRepeatable reports whether a request changes nothing if it has been carried out before. Another node may be asked
// if its answer is lost.
func isRepeatable(q any) bool {
	switch q.(type) {
	case *nodev1.ListJobsRequest, *nodev1.GetJobRequest, *nodev1.ListNodesRequest, *nodev1.ReadLogsRequest,
		*nodev1.ExplainJobRequest, *nodev1.ListCheckpointsRequest, *nodev1.RescaleJobRequest,
		*nodev1.DrainNodeRequest, *nodev1.ApplyJobRequest,
		*nodev1.ListInspectableRequest, *nodev1.TapRequest, *nodev1.ListDroppedRequest, *nodev1.GetStateRequest,
		*nodev1.ListStateKeysRequest:
		return true
	case *nodev1.ReadHistoryRequest, *nodev1.ListEventsRequest, *nodev1.ListCheckpointRunsRequest,
		*nodev1.GetOverviewRequest, *nodev1.GetClusterRequest:
		return true
	}
	return false
}

// ask sends a request to the first node that answers, beginning with the one that has answered last.
func ask[Q, A any](
	ctx context.Context, c *connection, method func(api, context.Context, Q) (A, error), q Q,
) (a A, err error) {
	if c.http == nil {
		if err := c.open(); err != nil {
			return a, err
		}
	}

	var errs []error
	hasAnswered := false
	token := connect.WithInterceptors(connect.UnaryInterceptorFunc(c.bearer))
	if c.mount != "" {
		c.findMount(ctx, token)
	}
	if !c.isProbed {
		c.postponeSilent(ctx, token)
	}
	for i, url := range c.urls {
		client := apiserver.NewClient(c.http, url, token)
		a, err = method(client, ctx, q)
		_, address, _ := strings.Cut(url, "://")
		if hasHeader(err, apiserver.InterruptedHeader) {
			err = errors.Join(err, errInterrupted)
		}
		switch code := connect.CodeOf(err); {
		case err == nil:
			c.urls = slices.Concat(c.urls[i:], c.urls[:i])
			return a, nil
		case ctx.Err() != nil:
			return a, err
		case hasHeader(err, apiserver.AloneHeader):
			return a, fmt.Errorf("ask %s: %w", address, &askError{apiserver.Plain(err), err})
		case code == connect.CodeUnimplemented && (connect.IsWireError(err) || isServer(ctx, client)):
			return a, fmt.Errorf("%s runs a release of Flyball that cannot do this; upgrade it", address)
		case code == connect.CodeUnimplemented:
			return a, fmt.Errorf("%s answers %w; is it a %s?", address, apiserver.Plain(err), c.otherEnd())
		case code != connect.CodeUnavailable && !(isConnectionLost(err) && isRepeatable(q)):
			// The node has refused the request, or may have carried it out, so no other node is asked.
			return a, &askError{apiserver.Plain(err), errors.Join(append([]error{err}, errs...)...)}
		}
		hasAnswered = hasAnswered || connect.IsWireError(err)
		err = &askError{apiserver.Plain(err), err}
		errs = append(errs, fmt.Errorf("ask the %s at %s: %w", c.otherEnd(), address, err))
	}
	err = errors.Join(errs...)
	if c.alone && !hasAnswered {
		err = fmt.Errorf("%w; check that it runs with -http", err)
	}
	return a, err
}

// postponeSilent puts the nodes last that accept a connection but do not answer, such as frozen ones. A timeout on the
// request itself would not do, because some requests take minutes, and some must not be repeated.
func (c *connection) postponeSilent(ctx context.Context, token connect.ClientOption) {
	c.isProbed = true
	var refusing, silent []string
	rest := c.urls
	for ; len(rest) > 1; rest = rest[1:] {
		probing, cancel := context.WithTimeout(ctx, dialTime)
		answers := isServer(probing, apiserver.NewClient(c.http, rest[0], token))
		isSilent := probing.Err() != nil
		cancel()
		if answers {
			break
		}
		if isSilent {
			silent = append(silent, rest[0])
		} else {
			refusing = append(refusing, rest[0])
		}
	}
	c.urls = slices.Concat(refusing, rest, silent)
}

// findMount adds the path of a program's address to its URL, because a service may have the handler there. It leaves
// the path out if only the root answers: then it names a page, copied from a browser.
func (c *connection) findMount(ctx context.Context, token connect.ClientOption) {
	answers := func(url string) bool { return isServer(ctx, apiserver.NewClient(c.http, url, token)) }
	if root := c.urls[0]; answers(root+c.mount) || !answers(root) {
		c.urls[0] += c.mount
	}
	c.mount = ""
}

// isServer reports whether the other end runs any release of Flyball. One that lacks a whole service answers its
// methods with status 404, as any other web server does.
func isServer(ctx context.Context, client api) bool {
	_, err := client.ListNodes(ctx, &nodev1.ListNodesRequest{Own: true})
	return err == nil || connect.IsWireError(err)
}

// otherEnd returns "program" or "node", for errors.
func (c *connection) otherEnd() string {
	if c.alone {
		return "program"
	}
	return "node"
}

// clusterHeading is the heading of commands that need a cluster, in the help.
const clusterHeading = "Cluster"

// askCommand returns a command that sends requests to a cluster by calling do with its first argument. The call has the
// name of the command and its arguments, as in "stop [JOB]". With "[JOB]" the command can also ask a program that runs
// without a cluster. More names the flags of run that the command has, too.
func (a *app) askCommand(
	call, usage string, do func(ctx context.Context, job string) error, more ...string,
) *cli.Command {
	name, args, _ := strings.Cut(call, " ")
	heading := clusterHeading
	if args == "[JOB]" {
		heading = ""
	}
	return &cli.Command{
		Name: name, Usage: usage, ArgsUsage: args, Category: heading,
		Flags: append(flags(a.clusterFlags, ""), a.flags(more...)...),
		Action: func(ctx context.Context, cmd *cli.Command) error {
			return a.withCall(do(ctx, cmd.Args().First()))
		},
	}
}

// jobCommand is askCommand for a command whose only argument is a job, and that asks the program at -http without it.
func (a *app) jobCommand(name, usage string, do func(context.Context, *connection, string) error) *cli.Command {
	return a.askCommand(name+" [JOB]", usage, func(ctx context.Context, job string) error {
		c, err := a.connectionTo(job)
		if err != nil {
			return err
		}
		return do(ctx, c, job)
	}, "http")
}

// call returns the current command without the name of the program.
func (a *app) call() string { return strings.TrimPrefix(a.called, a.name()+" ") }

// withCall puts the name of the current command before an error. It returns nil for nil.
func (a *app) withCall(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", a.call(), err)
}

// print writes the answer of a cluster as JSON, or as text with one of the templates.
func (a *app) print(text string, answer proto.Message, err error) error {
	if err != nil {
		return err
	}
	answer = redact.Message(answer) // nodes of earlier releases do not mask passwords
	if a.cluster.Output == "json" {
		return a.encode(fieldsIn(answer))
	}
	return a.writeText(a.Stdout, text, answer)
}

// printRendered writes an answer that the server has rendered in both formats.
func (a *app) printRendered(text, json string) error {
	if a.cluster.Output == "json" {
		text = json
	}
	_, err := io.WriteString(a.Stdout, text)
	return err
}

// clusterCommands returns the commands that only ask a cluster.
func (a *app) clusterCommands() []*cli.Command {
	return []*cli.Command{
		a.askCommand("jobs", "list the jobs of a cluster", func(ctx context.Context, _ string) error {
			r, err := ask(ctx, &a.cluster, api.ListJobs, &nodev1.ListJobsRequest{})
			return a.print("jobs", r, err)
		}),
		a.askCommand("job JOB", "show a job", a.showJob),
		a.logsCommand(),
		withFlags(a.askCommand("cancel JOB", "end a job at once; submitted again it resumes from its last commit",
			func(ctx context.Context, name string) error {
				how := nodev1.StopJobRequest_HOW_CANCEL
				if a.cancelFlags.Forget {
					how = nodev1.StopJobRequest_HOW_FORGET
					err := a.confirm(fmt.Sprintf("End job %s and delete its state and savepoints on all nodes?", name))
					if err != nil {
						return err
					}
				}
				return a.endJob(ctx, &a.cluster, name, how)
			}), &a.cancelFlags, &a.confirmFlags),
		a.nodesCommand(),
		a.drainCommand(),
	}
}

// nodesCommand returns the command that lists nodes, with subcommands that remove one and recover a cluster.
func (a *app) nodesCommand() *cli.Command {
	c := a.askCommand("nodes", "list the nodes of a cluster", func(ctx context.Context, _ string) error {
		r, err := ask(ctx, &a.cluster, api.ListNodes, &nodev1.ListNodesRequest{})
		return a.print("nodes", r, err)
	})
	remove := a.askCommand("remove NODE", "forget a node that is gone for good", a.removeNode)
	remove.Category = ""
	remove.Description = "Stop a node before it is removed. All nodes must run this release or a later one."
	c.Commands = []*cli.Command{remove, a.recoverCommand()}
	return c
}

func (a *app) removeNode(ctx context.Context, name string) error {
	if _, err := ask(ctx, &a.cluster, api.RemoveNode, &nodev1.RemoveNodeRequest{Name: name}); err != nil {
		return err
	}
	_, err := fmt.Fprintf(a.Stdout, "node %s is removed\n", name)
	return err
}

// endJob ends a job and shows its outcome.
func (a *app) endJob(ctx context.Context, c *connection, name string, how nodev1.StopJobRequest_How) error {
	defer a.showProgress("waiting for the end", nil)()
	r, err := ask(ctx, c, api.StopJob, &nodev1.StopJobRequest{Name: name, How: how})
	j := r.GetJob()
	if isConnectionLost(err) {
		now, getErr := ask(ctx, c, api.GetJob, &nodev1.GetJobRequest{Name: name})
		if getErr == nil && now.Job.State > nodev1.Job_STATE_WAITING { // the node has ended it before it was lost
			j, err = now.Job, nil
		}
	}
	return a.print("end", j, err)
}

// connectionTo returns the connection to the cluster if the command line names a job, and otherwise a connection to the
// program at -http.
func (a *app) connectionTo(job string) (*connection, error) {
	switch {
	case job != "":
		if a.settings.HTTP != "" && selectParams(a.settingFlags, "http")[0].set {
			a.warn(fmt.Sprintf("%q names a job of the cluster at -to, so -http has no effect; leave the name out to "+
				"ask the program at %s", job, a.settings.HTTP))
		}
		return &a.cluster, nil
	case a.settings.HTTP == "":
		return nil, usagef("name a job of a cluster, or give the address of a program that runs alone, such as " +
			"-http localhost:8080")
	}
	return &connection{To: []string{a.settings.HTTP}, Token: a.cluster.Token, alone: true}, nil
}

// savepoint takes a savepoint of a job, or of the program at -http.
func (a *app) savepoint(ctx context.Context, c *connection, job string) error {
	defer a.showProgress("waiting for the savepoint", nil)()
	r, err := ask(ctx, c, api.TakeSavepoint, &nodev1.TakeSavepointRequest{Name: job, Label: a.savepointFlags.Label})
	return a.print("savepoint", r, err)
}

// explainJob shows the reasons that limit the speed of a job.
func (a *app) explainJob(ctx context.Context, c *connection, job string) error {
	r, err := ask(ctx, c, api.ExplainJob, &nodev1.ExplainJobRequest{Name: job})
	return cmp.Or(err, a.printRendered(r.GetText(), r.GetJson()))
}

// stopJob stops a job, and waits until it is over. The flags of the job limit how long that takes.
func (a *app) stopJob(ctx context.Context, c *connection, job string) error {
	how := nodev1.StopJobRequest_HOW_STOP
	if a.stopFlags.Drain {
		how = nodev1.StopJobRequest_HOW_DRAIN
	}
	return a.endJob(ctx, c, job, how)
}
