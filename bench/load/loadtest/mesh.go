package loadtest

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"maille/bench/load"
	"maille/bench/load/wan"
	"maille/mesh/identity"
	"maille/node/config"
)

const (
	clusterName = "bench"
	// maxVoters is the maximum number of Raft voters. Bootstrapping the cluster does not need to wait for more nodes
	// than this.
	maxVoters = 5
	// readyTimeout is long enough for a busy machine. On an idle machine, nodes are ready in 2 s.
	readyTimeout = 60 * time.Second
	pollInterval = 100 * time.Millisecond
	// stopTimeout is how long to wait for nodes to exit after SIGTERM.
	stopTimeout = 10 * time.Second
)

// mesh manages the nodes of a run.
type mesh struct {
	binary    string
	dir, logs string
	net       *wan.Network
	ca        *identity.CA
	key       load.Key
	gossip    []byte
	// turnCertificate is in PEM, or nil if the nodes run no TURN server.
	turnCertificate []byte

	mu        sync.Mutex // guards the fields below
	nodes     []*member
	older     string     // binary that the nodes start with, if different from binary
	small     []string   // regions whose nodes have small disks
	restartMu sync.Mutex // held during a restart
	cores     float64    // cores in use by all nodes at the latest sample
	// This process's CPU time, mostly for the WAN emulation, after the ramp and at the latest sample.
	ownBefore, ownAfter time.Duration
}

func newMesh(binary, dir, logs string, n *wan.Network) (*mesh, error) {
	ca, err := identity.NewCA(clusterName, 0)
	if err != nil {
		return nil, err
	}
	m := &mesh{binary: binary, dir: dir, logs: logs, net: n, ca: ca, gossip: make([]byte, 32)}
	if _, err := rand.Read(m.gossip); err != nil {
		return nil, err
	}
	m.key = load.Key{ID: "APIbench", Secret: rand.Text() + rand.Text()}
	return m, nil
}

// start starts the nodes of all regions, and waits until they have elected a leader and established their links.
func (m *mesh) start(ctx context.Context, regions []Region) error {
	var all []*member
	for _, r := range regions {
		for range r.NodeCount() {
			all = append(all, m.newMember(r.Name))
		}
	}
	for _, n := range all {
		if err := m.launch(n, min(len(all), maxVoters), m.seeds(n)); err != nil {
			return err
		}
	}
	return m.awaitAll(ctx)
}

// awaitAll waits until there is a leader and every running node is ready and linked to all the others.
func (m *mesh) awaitAll(ctx context.Context) error {
	return m.await(ctx, "a Raft leader and all links between the nodes", func() bool {
		var all []*member
		for _, n := range m.all() {
			if n.alive() {
				all = append(all, n)
			}
		}
		leader := false
		for _, n := range all {
			r, err := scrape(ctx, n.http, n.admin)
			if err != nil || !n.ready(ctx) {
				return false
			}
			leader = leader || r.leader
			up := 0
			for _, l := range r.links {
				if l.up {
					up++
				}
			}
			if up < len(all)-1 {
				return false
			}
		}
		return leader
	})
}

// newMember adds a node to a region without starting it.
func (m *mesh) newMember(region string) *member {
	m.mu.Lock()
	defer m.mu.Unlock()
	i := 0
	for _, n := range m.nodes {
		if n.region.Name() == region {
			i++
		}
	}
	r := m.net.Region(region)
	n := &member{
		name: fmt.Sprintf("%s-%d", region, i+1), region: r, ip: r.ServerIP(i), admin: fmt.Sprintf("127.0.0.1:%d", adminPort+i), exited: make(chan struct{}),
		http:   &http.Client{Transport: &http.Transport{DialContext: r.Dial, DisableKeepAlives: true}},
		binary: cmp.Or(m.older, m.binary), small: slices.Contains(m.small, region),
	}
	m.nodes = append(m.nodes, n)
	return n
}

// seeds returns the gossip addresses of the other nodes.
func (m *mesh) seeds(self *member) (out []string) {
	for _, n := range m.all() {
		if n != self {
			out = append(out, fmt.Sprintf("%s:%d", n.ip, config.Default().Ports.Gossip))
		}
	}
	return out
}

func (m *mesh) all() []*member {
	m.mu.Lock()
	defer m.mu.Unlock()
	return append([]*member(nil), m.nodes...)
}

// await polls until done returns true.
func (m *mesh) await(ctx context.Context, what string, done func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for !done() {
		for _, n := range m.all() {
			if why := n.crashed(); why != "" {
				return errors.New(why)
			}
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			if errors.Is(ctx.Err(), context.Canceled) {
				return ctx.Err()
			}
			return fmt.Errorf("timed out after %v waiting for %s; the node logs are in %s", readyTimeout, what, m.logs)
		}
	}
	return nil
}

// add starts an additional node.
func (m *mesh) add(region string) (*member, error) {
	n := m.newMember(region)
	return n, m.launch(n, 0, m.seeds(n))
}

// choose returns the target of a fault: the node with the most participants, restricted to region if it is not empty.
func (m *mesh) choose(ctx context.Context, region string) (*member, error) {
	var best *member
	maxParticipants := -1
	for _, n := range m.all() {
		if !n.alive() || region != "" && n.region.Name() != region {
			continue
		}
		r, err := scrape(ctx, n.http, n.admin)
		if err == nil && r.participants > maxParticipants {
			best, maxParticipants = n, r.participants
		}
	}
	if best == nil {
		return nil, fmt.Errorf("no running node in %s", cmp.Or(region, "any region"))
	}
	return best, nil
}

// leader returns the Raft leader.
func (m *mesh) leader(ctx context.Context) (*member, error) {
	for _, n := range m.all() {
		if !n.alive() {
			continue
		}
		if r, err := scrape(ctx, n.http, n.admin); err == nil && r.leader {
			return n, nil
		}
	}
	return nil, errors.New("there is no leader")
}

// close stops all nodes and waits for them to exit. If the run was aborted, the nodes are killed instead of drained.
func (m *mesh) close(aborted bool) {
	signal := syscall.SIGTERM
	if aborted {
		signal = syscall.SIGKILL
	}
	for _, n := range m.all() {
		if n.cmd != nil && n.cmd.Process != nil {
			n.stop(signal)
		}
	}
	limit := time.After(stopTimeout)
	for _, n := range m.all() {
		if n.cmd == nil || n.cmd.Process == nil {
			continue
		}
		select {
		case <-n.exited:
		case <-limit:
			for _, n := range m.all() {
				if n.cmd != nil && n.cmd.Process != nil {
					_ = n.cmd.Process.Kill()
				}
			}
			<-n.exited
		}
	}
}

// crashed matches the reason for a Go program's crash, which precedes the stack traces.
var crashed = regexp.MustCompile(`(?m)^(panic|fatal error): .*`)

// exitReason returns the reason for a process's exit from its log: the crash message if there is one, otherwise the
// last line.
func exitReason(file string) string {
	b, err := os.ReadFile(file)
	if err != nil {
		return err.Error()
	}
	text := strings.TrimSpace(string(b))
	line := text[strings.LastIndexByte(text, '\n')+1:]
	if crash := crashed.FindString(text); crash != "" {
		line = crash
	}
	return line[:min(len(line), 500)]
}
