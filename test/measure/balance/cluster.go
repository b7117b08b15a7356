package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/cluster/link"
	"github.com/flyball-stream/flyball/cluster/node"
	"github.com/flyball-stream/flyball/dataflow/plan"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

var nodeNames = []string{"a", "b", "c", "d"}

// A network connects nodes.
type network struct {
	listen func(network, address string) (net.Listener, error)
	dial   func(ctx context.Context, network, address string) (net.Conn, error)
}

var loopback = network{net.Listen, new(net.Dialer).DialContext}

// A cluster has the nodes of a trial.
type cluster struct {
	network   network
	client    *http.Client
	nodes     []*node.Node
	addresses sync.Map     // where a node listens, by the address that the others dial
	traffic   atomic.Int64 // bytes between the nodes, in both directions
}

// start starts the nodes and submits the job. The caller closes the cluster, also after an error.
func (c *cluster) start(ctx context.Context, dir string, w *workshop) error {
	c.client = &http.Client{Transport: &http.Transport{DialContext: c.network.dial}}
	for _, name := range nodeNames {
		cfg := node.Config{
			Link: link.Config{Name: name, Address: "127.0.0.1:0", Dial: c.dial, Listen: c.network.listen},
			Dir:  filepath.Join(dir, name), Cluster: node.ClusterConfig{Copies: 1},
			BuildFlow: func(_ *nodev1.Job, log *slog.Logger) (*plan.Graph, actors.Config, error) {
				g, err := w.flow(name).Build(&struct{}{})
				return g, w.config(log), err
			},
		}
		for _, other := range nodeNames {
			if other != name {
				cfg.Cluster.Peers = append(cfg.Cluster.Peers, other+":1")
			}
		}
		n, err := node.New(cfg)
		if err != nil {
			return err
		}
		c.nodes = append(c.nodes, n)
		c.addresses.Store(name+":1", n.Addr().String())
	}

	if err := c.awaitReady(ctx); err != nil {
		return err
	}
	answer, err := c.nodes[0].SubmitJob(ctx, &nodev1.SubmitJobRequest{Job: &nodev1.Job{Flow: "posts"}})
	if err == nil && len(answer.Job.Nodes) != len(nodeNames) {
		err = fmt.Errorf("the job runs only on the nodes %q", answer.Job.Nodes)
	}
	return err
}

func (c *cluster) awaitReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for _, n := range c.nodes {
		for err := n.Ready(); err != nil; err = n.Ready() {
			if ctx.Err() != nil {
				return fmt.Errorf("node %s is not ready: %w", n.Link.Name, err)
			}
			env.Wait(ctx, 50*time.Millisecond)
		}
	}
	return nil
}

// dial connects to a node of the cluster, and counts the bytes of the connection.
func (c *cluster) dial(ctx context.Context, network, address string) (net.Conn, error) {
	listens, ok := c.addresses.Load(address)
	if !ok {
		return nil, fmt.Errorf("node %s has not started", address)
	}
	conn, err := c.network.dial(ctx, network, listens.(string))
	if err != nil {
		return nil, err
	}
	return countedConn{conn, &c.traffic}, nil
}

type countedConn struct {
	net.Conn
	bytes *atomic.Int64
}

func (c countedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.bytes.Add(int64(n))
	return n, err
}

func (c countedConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.bytes.Add(int64(n))
	return n, err
}

// job returns the record of the job.
func (c *cluster) job(ctx context.Context) (*nodev1.Job, error) {
	answer, err := c.nodes[0].GetJob(ctx, &nodev1.GetJobRequest{Name: "posts"})
	return answer.GetJob(), err
}

// page returns a page of the job from the node that leads it, so that the page adds no traffic between nodes.
func (c *cluster) page(ctx context.Context, leader, name string) ([]byte, error) {
	address, _ := c.addresses.Load(leader + ":1")
	url := fmt.Sprintf("http://%s/jobs/posts/%s", address, name)
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	answer, err := c.client.Do(req)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err == nil && answer.StatusCode != http.StatusOK {
		err = fmt.Errorf("get the page %q of the job: %s: %.200s", name, answer.Status, body)
	}
	return body, err
}

// drain ends the input of the job, and waits until the job has processed all that it has read.
func (c *cluster) drain(ctx context.Context) error {
	_, err := c.nodes[0].StopJob(ctx, &nodev1.StopJobRequest{Name: "posts", How: nodev1.StopJobRequest_HOW_DRAIN})
	for err == nil {
		var job *nodev1.Job
		if job, err = c.job(ctx); err == nil && job.State != nodev1.Job_STATE_RUNNING {
			return nil
		}
		env.Wait(ctx, lookPeriod)
	}
	return fmt.Errorf("drain the job: %w", err)
}

// close cancels the job, whose backlog may be long, and closes the nodes.
func (c *cluster) close(ctx context.Context) (err error) {
	c.client.CloseIdleConnections()
	if len(c.nodes) == len(nodeNames) {
		ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
		defer cancel()
		// If that fails, the nodes stop the job when they close.
		_, _ = c.nodes[0].StopJob(ctx, &nodev1.StopJobRequest{Name: "posts", How: nodev1.StopJobRequest_HOW_CANCEL})
	}
	for _, n := range c.nodes {
		err = errors.Join(err, n.Close())
	}
	return err
}
