package integration

import (
	"context"
	"net"
	"sync"
	"sync/atomic"

	"maille/bench/sim"
	"maille/mesh/identity"
	"maille/node"
	"maille/node/config"
)

// Launcher configures the nodes of a cluster in virtual time. Cluster and the fault simulation both use it.
type Launcher struct {
	// Cluster is the name for which CA was created.
	Cluster string
	CA      *identity.CA
	// Seeds holds gossip addresses. A node ignores its own.
	Seeds []string
	// Founders is the number of nodes that bootstrap the cluster. It may be 0 for a node that joins later.
	Founders int
	// NewDir returns a new, empty directory.
	NewDir func() string
}

// Options returns the options of a node, except for its API keys, its Net and its Log.
func (l Launcher) Options(name string, host *sim.Host) (node.Options, error) {
	cfg, ip := config.Default(), host.IP().String()
	cfg.Name, cfg.Region, cfg.Cluster = name, host.Region(), l.Cluster
	cfg.Bind, cfg.Advertise = ip, ip
	cfg.DataDir, cfg.CertsDir = l.NewDir(), l.NewDir()
	cfg.GossipKeys = [][]byte{[]byte(gossipKey)}
	cfg.BootstrapExpect = min(l.Founders, 5)
	for _, seed := range l.Seeds {
		if seed != ip+":7946" {
			cfg.Seeds = append(cfg.Seeds, seed)
		}
	}
	id, err := l.CA.Issue(name, cfg.Region, nil, 0)
	return node.Options{Config: cfg, Identity: id, HostIPs: []net.IP{host.IP()}}, err
}

// Launch runs a node until stop is called. failed receives the error of Node.Run, if there is one.
func Launch(o node.Options, failed func(error)) (n *node.Node, stop func() error, err error) {
	n, err = node.New(o)
	if err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() {
		if err := n.Run(ctx); err != nil {
			failed(err)
		}
	})
	return n, func() error {
		cancel()
		wg.Wait()
		return n.Close()
	}, nil
}

// ProcessNet is the network as seen by a node's process. A killed node keeps running inside the test and must not be
// able to reconnect, or it would remain the Raft leader.
type ProcessNet struct {
	*sim.Host
	Killed *atomic.Bool
}

// DialContext implements mesh.Net.
func (p ProcessNet) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	if p.Killed.Load() {
		return nil, net.ErrClosed
	}
	return p.Host.DialContext(ctx, network, addr)
}
