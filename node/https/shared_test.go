package https

import (
	"context"
	"crypto/x509"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"maille/mesh/view"
	"maille/node/cluster/clustertest"
	"maille/node/config"
	"maille/node/https/certificate/certtest"
	"maille/node/store/storetest"
)

// sharingMesh is a cluster whose nodes have the same host name, and their CA. The CA validates on every node.
type sharingMesh struct {
	*clustertest.Network
	t *testing.T

	mu     sync.Mutex // guards the fields below
	nodes  map[string]*sharingNode
	orders []string // the node that placed each order
	fail   func(node string) *failure
}

type sharingNode struct {
	mesh       *sharingMesh
	name       string
	renewal    *renewal
	challenges *challenges
	stop       func()
}

const testLifetime = 3 * time.Hour

func (n *sharingNode) order(ctx context.Context, name string, _ *x509.Certificate) ([]byte, *failure) {
	challenge := acme.Challenge{Identifier: acme.Identifier{Value: name}, KeyAuthorization: "token.thumbprint"}
	_ = n.challenges.Present(ctx, challenge)
	defer n.challenges.CleanUp(ctx, challenge)
	m := n.mesh
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, other := range m.nodes {
		if _, err := other.challenges.get(name); err != nil {
			m.t.Errorf("%s: %v", other.name, err)
		}
	}
	m.orders = append(m.orders, n.name)
	return certtest.PEM(m.t, testLifetime, name), m.fail(n.name)
}

func (*sharingNode) renewalInfo(context.Context, *x509.Certificate) (acme.RenewalInfo, error) {
	return acme.RenewalInfo{}, acme.ErrUnsupported
}

// start starts nodes together. stored is the certificate on their disks, or nil.
func (m *sharingMesh) start(stored []byte, names ...string) {
	ready := make(chan struct{})
	defer close(ready)
	for _, name := range names {
		d, closeStore := nodeDeps(m.t, m.Network, name, config.Config{})
		n, disk := &sharingNode{mesh: m, name: name, challenges: newChallenges(d)}, storage(filepath.Join(m.t.TempDir(), "ca"))
		n.challenges.accept(domain)
		if stored != nil {
			check(m.t, disk.saveCertificate(domain, stored))
		}
		n.renewal = newRenewal(domain, n, disk, openTables(d), discard)
		ctx, cancel := context.WithCancel(context.Background())
		var running sync.WaitGroup
		running.Go(func() { <-ready; n.renewal.maintain(ctx) })
		n.stop = func() { cancel(); running.Wait(); closeStore() }
		m.t.Cleanup(n.stop)
		m.locked(func() { m.nodes[name] = n })
	}
}

func (m *sharingMesh) locked(fn func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	fn()
}

// killLast stops the node that placed the last order.
func (m *sharingMesh) killLast() {
	var n *sharingNode
	m.locked(func() { n = m.nodes[m.orders[len(m.orders)-1]]; delete(m.nodes, n.name) })
	m.Stop(n.name)
	n.stop()
}

// expect waits, and then checks the number of orders, and that all nodes serve and have stored one valid certificate.
func (m *sharingMesh) expect(wait time.Duration, orders int) {
	m.t.Helper()
	time.Sleep(wait)
	m.mu.Lock()
	defer m.mu.Unlock()
	leaves := make(map[string]bool)
	for _, n := range m.nodes {
		if p := n.renewal.status().problem(time.Now()); p != nil {
			m.t.Fatalf("%s: %s; orders by %v", n.name, p.Text, m.orders)
		}
		stored, err := n.renewal.storage.loadCertificate(domain)
		check(m.t, err)
		leaves[string(stored.Leaf.Raw)], leaves[string(n.renewal.get().Leaf.Raw)] = true, true
	}
	if len(leaves) != 1 || len(m.orders) != orders {
		m.t.Errorf("%d certificates after orders by %v, want %d orders", len(leaves), m.orders, orders)
	}
}

func TestSharedName(t *testing.T) {
	succeed := func(string) *failure { return nil }
	for name, run := range map[string]func(*sharingMesh){
		"one order for all, renewed by a survivor": func(m *sharingMesh) {
			m.start(nil, "a", "b", "c")
			m.expect(5*time.Second, 1)
			m.start(nil, "d")
			m.expect(5*time.Second, 1)
			m.killLast()
			m.expect(testLifetime, 2)
		},
		"a single server's certificate is reused": func(m *sharingMesh) {
			m.start(certtest.PEM(m.t, testLifetime, domain), "b")
			m.expect(time.Second, 0)
			m.start(nil, "a", "c")
			m.expect(time.Minute, 0)
		},
		"a node returns with an old certificate": func(m *sharingMesh) {
			old := certtest.PEM(m.t, testLifetime, domain)
			m.start(old, "b", "c")
			m.expect(testLifetime-time.Minute, 1)
			m.start(old, "a")
			m.expect(time.Hour, 1)
		},
		"without a quorum": func(m *sharingMesh) {
			m.SetQuorum(false)
			m.start(nil, "a", "b", "c")
			m.expect(time.Minute, 1)
			m.expect(testLifetime, 2)
		},
		"the CA refuses one node's account": func(m *sharingMesh) {
			m.fail = func(node string) *failure {
				if node == "a" {
					return &failure{counted: true, ownAccount: true}
				}
				return nil
			}
			m.start(nil, "a")
			time.Sleep(45 * time.Second)
			m.start(nil, "b")
			m.expect(5*time.Second, 2)
		},
		"refusals are not multiplied, and the lease ends with its holder": func(m *sharingMesh) {
			m.fail = func(string) *failure { return &failure{counted: true} }
			m.start(nil, "a", "b", "c")
			time.Sleep(7 * time.Minute) // attempts at 0, 2 and 6 minutes
			m.locked(func() { m.fail = succeed })
			m.killLast()
			m.expect(time.Minute, 4)
		},
		"only one node reaches the CA": func(m *sharingMesh) {
			m.fail = func(node string) *failure {
				if node == "b" {
					return nil
				}
				m.orders = m.orders[:len(m.orders)-1]
				return &failure{reason: "unreachable"}
			}
			m.start(nil, "a")
			time.Sleep(45 * time.Second)
			m.start(nil, "b")
			m.expect(5*time.Second, 1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				run(&sharingMesh{Network: storetest.Network(t), t: t, nodes: make(map[string]*sharingNode), fail: succeed})
			})
		})
	}
}

func TestEntryProblem(t *testing.T) {
	own, plain := view.Node{Signal: "wss://" + domain}, view.Node{Signal: "ws://192.0.2.20:7880"}
	for name, c := range map[string]struct {
		cfg     config.Config
		leaf    *x509.Certificate
		members []view.Node
		want    string
	}{
		"one server":      {members: []view.Node{own}, cfg: config.Config{Advertise: domain}},
		"grown":           {members: []view.Node{own, plain}, leaf: &x509.Certificate{DNSNames: []string{domain}}, want: "single point of entry"},
		"shared":          {members: []view.Node{own, own, plain}},
		"sibling left":    {members: []view.Node{own, {Signal: own.Signal, State: view.Left}, plain}, want: "single point of entry"},
		"load balancer":   {members: []view.Node{own, plain}, cfg: config.Config{PublicURL: "wss://paris.example.org"}},
		"wildcard":        {members: []view.Node{own, plain}, leaf: &x509.Certificate{DNSNames: []string{"*.example.org"}}},
		"name as address": {members: []view.Node{own, own}, cfg: config.Config{Advertise: domain}, want: "set advertise"},
	} {
		c.cfg.HTTPS = config.HTTPS{Domain: domain, Port: 443}
		if p := entryProblem(c.cfg, c.leaf, c.members); (p == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(p.GetText(), p.GetNext()), c.want) {
			t.Errorf("%s: got %v, want %q", name, p, c.want)
		}
	}
}

// A node resumes after a pause, and finishes an order that another node has repeated since.
func TestLateOrderLeavesItsSuccessorAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &sharingMesh{Network: storetest.Network(t), t: t, nodes: map[string]*sharingNode{}}
		older := certtest.PEM(t, testLifetime, domain)
		time.Sleep(time.Minute)
		newer := certtest.PEM(t, testLifetime, domain)
		m.start(newer, "a", "b")
		time.Sleep(2 * republishInterval)
		late, successor := m.nodes["a"], m.nodes["b"]
		first := acme.Challenge{Identifier: acme.Identifier{Value: domain}, KeyAuthorization: "first.thumbprint"}
		second := first
		second.KeyAuthorization = "second.thumbprint"
		check(t, late.challenges.Present(t.Context(), first))
		check(t, successor.challenges.Present(t.Context(), second))
		check(t, late.challenges.CleanUp(t.Context(), first))
		for name, n := range m.nodes {
			if _, err := n.challenges.get(domain); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
		check(t, successor.challenges.CleanUp(t.Context(), second))
		if _, err := late.challenges.get(domain); err == nil {
			t.Error("the answer outlasts its order")
		}

		id, leases := late.renewal.shared.id, late.renewal.shared.leases
		check(t, successor.renewal.shared.leases.For(id).Renew(time.Hour))
		time.Sleep(time.Second)
		check(t, leases.For(id).Renew(time.Hour))
		check(t, late.renewal.shared.publish(older, time.Hour))
		m.expect(time.Second, 0)
		shared, err := decode(domain, late.renewal.shared.certificate())
		check(t, err)
		if holder := leases.For(id).Holder(); holder != "b" || !shared.Leaf.Equal(successor.renewal.get().Leaf) {
			t.Errorf("the lease is with %q, and the store has a certificate of %v", holder, shared.Leaf.NotBefore)
		}
	})
}
