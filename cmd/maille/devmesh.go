package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"maille/cmd/maille/demo"
	"maille/mesh/identity"
	"maille/node"
	"maille/node/auth"
	"maille/node/config"
	"maille/node/telemetry/traces/export"
	"maille/relay/fault"
)

// downTime is how long a node stays down after a user stops it from the meeting page.
const downTime = 5 * time.Second

// minNodesToStop is the smallest mesh that keeps a majority when one node stops.
const minNodesToStop = 3

// devMesh is the set of nodes that maille dev runs.
type devMesh struct {
	common  config.Config
	regions []string
	dir     string
	log     *slog.Logger

	ca       *identity.CA
	operator *identity.Identity
	demo     *demo.Demo
	nodes    []*devNode
	stopped  atomic.Bool // whether one of the nodes is stopped
	wg       sync.WaitGroup
}

// devNode is the node of one region. Once serve is running, its goroutine owns the devNode.
type devNode struct {
	*node.Node
	number int
	net    *demo.Network
	crash  chan struct{}
}

// open creates a certificate authority in memory and opens a node for each region.
func (m *devMesh) open() (err error) {
	if m.ca, err = identity.NewCA("dev", 0); err != nil {
		return err
	}
	if m.operator, err = m.ca.IssueSpec(identity.CertSpec{Name: "dev", Role: identity.Operator}); err != nil {
		return err
	}
	o := demo.Options{Token: m.guestToken, Stop: m.stop}
	for i, region := range m.regions {
		cfg := devNodeConfig(m.common, i, m.regions, m.dir)
		o.Nodes = append(o.Nodes, demo.Node{Region: region, URL: cfg.SignalURL()})
	}
	m.demo = demo.New(o)
	for i := range m.regions {
		n := &devNode{number: i, crash: make(chan struct{}, 1)}
		if err := m.start(n); err != nil {
			return err
		}
		m.nodes = append(m.nodes, n)
	}
	return nil
}

// start opens a node, either for the first time or after a crash.
func (m *devMesh) start(n *devNode) error {
	cfg := devNodeConfig(m.common, n.number, m.regions, m.dir)
	if err := os.MkdirAll(cfg.DataDir, 0o700); err != nil {
		return err
	}
	id, err := m.ca.Issue(cfg.Name, cfg.Region, []string{"127.0.0.1"}, 0)
	if err != nil {
		return fmt.Errorf("region %q: %w", cfg.Region, err)
	}
	spans, err := export.FromEnvironment(context.Background())
	if err != nil {
		return err
	}
	network := demo.NewNetwork(cfg.Ports.MediaUDP)
	opened, err := node.New(node.Options{
		Config: cfg, Identity: id, Operator: m.operator, Log: m.log, Spans: spans, Net: network, Demo: m.demo,
		CPU: func() float64 { return 0 }, // the nodes share a process, so CPU load must not affect placement
	})
	if err != nil {
		return explainDevPort(err)
	}
	n.Node, n.net = opened, network
	return nil
}

func (m *devMesh) initialNodes() []*node.Node {
	var nodes []*node.Node
	for _, n := range m.nodes {
		nodes = append(nodes, n.Node)
	}
	return nodes
}

// run runs all nodes until ctx is done. If a node exits early, its error is sent on the returned channel.
func (m *devMesh) run(ctx context.Context) <-chan error {
	errs := make(chan error, len(m.nodes))
	for _, n := range m.nodes {
		fault.Critical(&m.wg, func() { errs <- m.serve(ctx, n) })
	}
	return errs
}

// serve runs a node and restarts it after each crash.
func (m *devMesh) serve(ctx context.Context, n *devNode) error {
	for {
		run, cancel := context.WithCancel(ctx)
		done := make(chan error, 1)
		fault.Critical(&m.wg, func() { done <- n.Run(run) })
		select {
		case err := <-done:
			cancel()
			return err
		case <-n.crash:
		}
		n.net.Cut()
		cancel()
		<-done
		_ = n.Close() // fails because the sockets are already closed
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(downTime):
		}
		if err := m.start(n); err != nil {
			return fmt.Errorf("restart %s: %w", n.Region(), err)
		}
		m.stopped.Store(false)
	}
}

// stop returns a function that crashes the node of a region.
func (m *devMesh) stop(region string) (crash func(), err error) {
	i := slices.Index(m.regions, region)
	switch {
	case i < 0:
		return nil, errors.New("no such region")
	case len(m.regions) < minNodesToStop:
		return nil, fmt.Errorf("stopping one of %d nodes would lose the quorum; run maille dev with %d regions", len(m.regions), minNodesToStop)
	case !m.stopped.CompareAndSwap(false, true):
		return nil, errors.New("a node is already stopped; wait until it has restarted")
	}
	return func() { m.nodes[i].crash <- struct{}{} }, nil
}

// close stops the guests and then the nodes. The context passed to run must already be cancelled.
func (m *devMesh) close() {
	if m.demo != nil {
		m.demo.Close()
	}
	m.wg.Wait()
	var wg sync.WaitGroup
	for _, n := range m.nodes {
		fault.Critical(&wg, func() { _ = n.Close() })
	}
	wg.Wait()
}

func (m *devMesh) guestToken(room string) (string, error) {
	return auth.Mint(auth.DevKey, m.common.APIKeys()[auth.DevKey], &auth.Claims{
		Identity: demo.GuestIdentity, Name: "Camille (demo)", Video: &auth.Grants{RoomJoin: true, Room: room},
	}, auth.DefaultTTL)
}
