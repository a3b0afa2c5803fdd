package link

import (
	"flag"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"time"

	"maille/bench/fasttest"
	"maille/bench/sim/wanmodel"
	"maille/relay"
	"maille/relay/link/detour"
	"maille/relay/track"
	"maille/relay/wire"
)

var wanSeeds = flag.String("wan-seeds", fasttest.IfFull("1-20", "1-2"), "the seeds of TestUntidyNetworks")

func TestUntidyNetworks(t *testing.T) {
	skipIfSlow(t)
	fasttest.RunSeeds(t, *wanSeeds, playUntidyNetwork)
}

// In seed 413, the only wide route has just stopped filtering. In 473, the direct route carries 95% of the video.
func TestUntidyNetworksRareCases(t *testing.T) {
	skipIfSlow(t)
	fasttest.RunSeeds(t, "413-413", playUntidyNetwork)
	fasttest.RunSeeds(t, "473-473", playUntidyNetwork)
}

// Only the links of the speaker and the listener exist, because no route between them uses another.
func playUntidyNetwork(t *testing.T, seed uint64) {
	plan, ca := wanmodel.Draw(seed, 5, 6), newTestCA(t)
	m := &modelMesh{nodes: make(map[wanmodel.Node]*node), pair: pair{network: newNetwork(t, seed)}}
	defer m.Close()
	m.Resolution(ms)
	for i, n := range plan.Nodes {
		ip := fmt.Sprint("10.0.0.", i+1)
		m.nodes[n] = startNode(t, m.network, ca.issue(t, n.Name), n.Name, ip, func(c *Config) {
			if n == plan.Speaker || n == plan.Listener {
				c.Log = slog.New(slog.NewTextHandler(t.Output(), nil)).With("node", n.Name)
			}
		})
		defer m.nodes[n].stop()
	}
	m.a, m.b = m.nodes[plan.Speaker], m.nodes[plan.Listener]
	host := func(n wanmodel.Node) string { return m.nodes[n].host.ip }
	network := wanmodel.Network{Network: m.Network, Host: host}
	plan.Connect(network)
	for _, from := range m.nodes {
		for n, to := range m.nodes {
			from.Describe(n.Name, detour.Node{Region: n.Site})
			if m.linked(from, to) {
				from.Peer(n.Name, to.host.ip+":7883")
			}
		}
	}
	settle(time.Second)
	if sites := []string{plan.Speaker.Site, plan.Listener.Site}; plan.EndedLimit {
		m.a.Admit(m.b.name, sites)
		m.b.Admit(m.a.name, sites)
		settle(30 * time.Second)
	}
	defer m.talk()()
	settle(2 * time.Second)
	plan.Run(t, network, m)
}

// modelMesh implements wanmodel.Mesh. Node a speaks to node b.
type modelMesh struct {
	pair
	nodes map[wanmodel.Node]*node

	mu      sync.Mutex // guards the fields below
	video   uint64
	heardAt time.Time
	gap     time.Duration
}

func (m *modelMesh) linked(x, y *node) bool {
	return x != y && (x == m.a || x == m.b || y == m.a || y == m.b)
}

// talk sends a voice and four cameras, whose three encodings have 25 packets per second each.
func (m *modelMesh) talk() (stop func()) {
	var origins, copies []*track.Track
	for i, kind := range []relay.Kind{relay.Audio, relay.Video, relay.Video, relay.Video, relay.Video} {
		origin, here := m.track(relay.TrackID(fmt.Sprint("TR_", i)), kind)
		here.Attach(sinkFunc(func(*relay.Packet) { m.count(kind) }), relay.AllLayers)
		origins, copies = append(origins, origin), append(copies, here)
	}
	pull := func(s *Session) {
		for _, here := range copies {
			if s.Peer() == m.a.name {
				s.Pull(TrackRef{Room: "r", ID: here.ID()}, here)
			}
		}
	}
	locked(&m.b.mu, func() { m.b.onUp = pull })
	pull(m.b.Session(m.a.name))
	done := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		for tick := 0; ; tick++ {
			if tick%2 == 0 {
				origins[0].Push(fill(uint16(tick/2), 80))
			}
			for encoding := range uint8(3) {
				p := fill(uint16(tick/4), 0)
				p.Payload, p.Encoding, p.Spatial = p.Buffer()[:1170], encoding, encoding
				origins[1+tick%4].Push(p)
			}
			select {
			case <-done:
				return
			case <-time.After(10 * ms):
			}
		}
	})
	return func() {
		close(done)
		wg.Wait()
		for _, each := range append(origins, copies...) {
			each.Close()
		}
	}
}

func (m *modelMesh) count(kind relay.Kind) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if kind == relay.Video {
		m.video++
	} else {
		m.gap, m.heardAt = max(m.gap, time.Since(m.heardAt)), time.Now()
	}
}

func (m *modelMesh) Video() (packets uint64) {
	locked(&m.mu, func() { packets = m.video })
	return packets
}

func (m *modelMesh) AudioGap() (gap time.Duration) {
	locked(&m.mu, func() { gap, m.gap = max(m.gap, time.Since(m.heardAt)), 0 })
	return gap
}

func (m *modelMesh) Status() wanmodel.Status {
	sender, receiver := m.a.Session(m.b.name), m.b.Session(m.a.name)
	if sender == nil || receiver == nil {
		return wanmodel.Status{}
	}
	out, in := sender.Stats(), receiver.Stats()
	return wanmodel.Status{
		Detour: !m.a.Route(m.b.name).Direct(), Congested: out.Cap > 0 && out.Demand > out.Cap,
		Loss: out.Loss, RTT: out.RTT,
		Reordering: in.Reordering, Duplicates: in.Duplicates,
	}
}

func (m *modelMesh) Fallbacks() (out []string) {
	for _, from := range m.nodes {
		for _, to := range m.nodes {
			if what := fallbackOf(from, to.name); m.linked(from, to) && what != "" {
				out = append(out, fmt.Sprintf("%s>%s %s", from.name, to.name, what))
			}
		}
	}
	return out
}

func fallbackOf(from *node, to string) string {
	switch s := from.Session(to); {
	case s == nil || s.lanes.open[0].Load() == nil:
		return "lacks a connection"
	case !from.Route(to).Direct():
		return fmt.Sprint(from.Route(to))
	case s.sent.RateCap() > 0:
		return fmt.Sprintf("is limited to %.0f bytes/s", s.sent.RateCap())
	case s.sent.SteadySize() < wire.MaxDatagram:
		return "sends small datagrams"
	case s.parity.ratio() > 0:
		return "sends parity"
	}
	return ""
}
