package integration

import (
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"maille/bench/fasttest"
	"maille/bench/sim"
	"maille/bench/sim/wanmodel"
	"maille/mesh/view"
	"maille/node"
	"maille/node/admin/summary"
	"maille/node/config"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
)

var wanSeeds = flag.String("wan-seeds", fasttest.IfFull("1-4", "1-1"), "the seeds of TestUntidyNetworks")

// The test of the same name in relay/link runs large topologies. This one adds what only complete nodes have: clients,
// rooms with a region limit, the status, and calls between nodes.
func TestUntidyNetworks(t *testing.T) {
	fasttest.RunSeeds(t, *wanSeeds, func(t *testing.T, seed uint64) {
		plan := wanmodel.Draw(seed, 3, 2)
		var names []string
		for _, n := range plan.Nodes {
			names = append(names, strings.Replace(n.Name, "-", "/", 1))
		}
		host := func(n wanmodel.Node) string { return "node-" + n.Name }
		network := wanmodel.Network{Network: sim.New(seed), Host: host}
		network.Resolution(2 * time.Millisecond)
		plan.Connect(network)
		c := StartOn(t, network.Network, 0, func(o *node.Options) {
			o.Config.RoomRegions = config.RoomRegions{"limited": {plan.Speaker.Site, plan.Listener.Site}}
		}, names...)
		c.Single = true
		m := &modelMesh{Cluster: c, from: plan.Speaker.Name, to: plan.Listener.Name}
		time.Sleep(5 * time.Second) // see Spread
		if plan.EndedLimit {
			m.meet("limited")
			c.Part()
			time.Sleep(time.Minute)
		}
		speaker, listener := m.meet("standup")
		m.listener, m.voice = listener, speaker.PublishAudio(20).Info.Sid
		const cameras = 12  // a link sheds each as a whole
		for range cameras { // the only encoding has a quarter of the given size
			m.cameras = append(m.cameras, speaker.PublishVideo(1, wanmodel.VideoRate/cameras, 4*1160).Info.Sid)
		}
		time.Sleep(5 * time.Second)
		plan.Run(t, network, m)
	})
}

// modelMesh implements wanmodel.Mesh.
type modelMesh struct {
	*Cluster
	from, to string // nodes
	listener *Client
	voice    string
	cameras  []string
}

// meet drains the other nodes during the joins, because placement would choose among those of a site.
func (m *modelMesh) meet(room string) (speaker, listener *Client) {
	var others []*Member
	for name, member := range m.Nodes {
		if name != m.from && name != m.to {
			others = append(others, member)
		}
	}
	m.setState(others, view.Draining)
	defer m.setState(others, view.Serving)
	speaker, listener = m.Join(m.from, room, "speaker"), m.Join(m.to, room, "listener")
	if got := livekit.NodeOf(listener.Join().Participant); got != m.to {
		m.t.Fatalf("the listener is on %s, want %s", got, m.to)
	}
	return speaker, listener
}

func (m *modelMesh) Video() (packets uint64) {
	for _, sid := range m.cameras {
		packets += m.listener.Packets(sid)
	}
	return packets
}

func (m *modelMesh) AudioGap() time.Duration {
	m.listener.More(m.voice, 1)
	return time.Duration(m.listener.Track(m.voice).Longest.Swap(0))
}

func (m *modelMesh) link(node, peer string) *adminpb.LinkStatus {
	for _, l := range m.Cluster.Status(node).Links {
		if l.Node == node && l.Peer == peer {
			return l
		}
	}
	return new(adminpb.LinkStatus)
}

func (m *modelMesh) Status() wanmodel.Status {
	out, in := m.link(m.from, m.to), m.link(m.to, m.from)
	return wanmodel.Status{
		Detour: out.Detour != "", Congested: summary.LinkProblem(out) == summary.LinkCongested,
		Loss: out.Loss, RTT: time.Duration(out.RttMs * 1e6),
		Reordering: time.Duration(in.ReorderingMs * 1e6), Duplicates: in.Duplicates,
	}
}

func (m *modelMesh) Fallbacks() (out []string) {
	for _, p := range m.Cluster.Status(m.from).Problems {
		if len(p.Link) > 0 {
			out = append(out, p.Text)
		}
	}
	if limit := m.link(m.from, m.to).EstimateBps; limit > 0 {
		out = append(out, fmt.Sprintf("the link is limited to %.0f bit/s", limit))
	}
	if len(out) == 0 && !m.callsOverTCP() {
		out = append(out, "calls pass through the link")
	}
	return out
}

// callsOverTCP makes a call that is far larger than the other TCP traffic between the two nodes.
func (m *modelMesh) callsOverTCP() bool {
	const size = 30_000
	sent := func() sim.Stats { return m.Net.Stats("node-"+m.from, "node-"+m.to) }
	before := sent().StreamBytes
	m.adminOf(m.from, "standup").do("RoomService/UpdateParticipant", &livekit.UpdateParticipantRequest{
		Room: "standup", Identity: "listener", Metadata: strings.Repeat("x", size),
	}, new(livekit.ParticipantInfo))
	return sent().StreamBytes-before >= size
}
