package node

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"maille/node/obs"
	"maille/node/room"
	"maille/node/sip"
	"maille/placement/consensus"
	"maille/proto/livekit"
	"maille/relay/link"
	"maille/relay/track"
)

// meters gathers the values of a node's metrics every loadInterval. A scrape reads the values
// gathered last, so that it never waits for a room.
type meters struct {
	n          *Node
	metrics    *obs.Metrics
	rooms      atomic.Pointer[obs.Rooms]
	leaders    atomic.Uint64 // changes of the Raft leader
	gatheredAt atomic.Int64  // Unix nanoseconds; 0 before the first time

	mu     sync.Mutex // guards ledger
	ledger obs.Ledger
}

// openMeters runs before openPlacement and openClients, which use the meters.
func (n *Node) openMeters() error {
	m := &meters{n: n}
	m.rooms.Store(new(obs.Rooms))
	sources := obs.Sources{
		Rooms: func() obs.Rooms { return *m.rooms.Load() },
		Links: m.links, Refused: n.links.Refused, Unsent: n.links.Unsent, Totals: m.totals, Raft: m.raft, Gossip: m.gossip,
		Sessions: func() int { return n.signal.Sessions() }, Guards: n.refused.Snapshot,
		Webhooks: n.webhooks.Stats, Audit: n.audit.Stats,
	}
	if n.opts.Spans != nil {
		sources.Traces = n.traces.Stats
	}
	if n.turn != nil {
		sources.TURN = n.turn.Stats
	}
	if n.cfg.SIP.Port != 0 || n.cfg.SIP.TLS != 0 {
		sources.Phone = func() sip.Stats { return n.phone.Stats() } // opened before the first scrape
	}
	m.metrics = obs.New(obs.Config{Node: n.self.Name, Region: n.self.Region, Version: n.self.Version, Sources: sources})
	n.meters = m
	return nil
}

// Metrics returns the handler of /metrics, for programs that embed a node.
func (n *Node) Metrics() http.Handler { return n.meters.metrics.Handler() }

// watchLeaders counts and logs changes of the Raft leader until ctx ends.
func (m *meters) watchLeaders(ctx context.Context) {
	last, hadLeader := "", false
	for {
		changes := m.n.raft.Changes()
		now := m.n.raft.Leader()
		switch {
		case now == "" && hadLeader:
			m.n.log.Warn("raft has no leader; existing rooms continue, new ones have to wait")
		case now != "" && (now != last || !hadLeader):
			m.n.log.Info("raft leader", "leader", now)
		}
		if hadLeader = now != ""; hadLeader && now != last {
			last = now
			m.leaders.Add(1)
		}
		select {
		case <-changes:
		case <-ctx.Done():
			return
		}
	}
}

// gather reads the counters of all rooms and links, and adds them to the totals.
func (m *meters) gather() obs.Rooms {
	var sum obs.Rooms
	var flows []obs.Flow
	for _, r := range m.n.rooms.all() {
		h := r.Held()
		sum.Rooms++
		sum.Participants += h.Participants
		flows = append(flows, roomFlows(&sum, h)...)
		flows = append(flows, dataFlows(r, h)...)
		for _, p := range h.Clients {
			b := p.Bandwidth()
			sum.Paths.Add(b.Estimate, b.Short)
		}
	}
	for _, s := range m.n.links.Sessions() {
		flows = append(flows, linkFlows(s)...)
	}
	v := m.n.gossip.Snapshot()
	m.mu.Lock()
	m.ledger.Settle(flows, func(peer string) bool { _, ok := v.Node(peer); return ok })
	m.mu.Unlock()
	m.rooms.Store(&sum)
	m.gatheredAt.Store(m.n.now().UnixNano())
	return sum
}

// stuckAfter is how long gather may take. It waits for the goroutine of each room, which on a
// busy machine takes far less.
const stuckAfter = 20 * time.Second

// stuck reports whether gather has waited longer than stuckAfter: then a room is blocked.
func (m *meters) stuck() bool {
	at := m.gatheredAt.Load()
	return at != 0 && m.n.now().Sub(time.Unix(0, at)) > stuckAfter
}

// roomFlows returns the counters of a room's tracks, and adds the numbers of tracks to sum.
func roomFlows(sum *obs.Rooms, h room.Held) []obs.Flow {
	var flows []obs.Flow
	for _, p := range h.Published {
		st, kind := p.Track.Stats(), p.Track.Kind().String()
		sum.Published.Add(kind, 1)
		from := p.Peer.PublicationStats(p.Track.ID())
		c := obs.Counts{Asked: from.Asked, Drops: from.Drops}
		for _, e := range st.Encodings {
			c.Packets, c.Bytes, c.Lost = c.Packets+e.Packets, c.Bytes+e.Bytes, c.Lost+e.Lost
		}
		flows = append(flows, obs.Flow{Of: p.Track, Key: obs.Key{Where: obs.Publication, Kind: kind}, Counts: c}, fanout(p.Track, st))
	}
	for _, t := range h.Relayed {
		sum.Relayed.Add(t.Kind().String(), 1)
		flows = append(flows, fanout(t, t.Stats()))
	}
	for _, s := range h.Subscribed {
		st, kind := s.Stats(), s.Kind.String()
		sum.Subscribed.Add(kind, 1)
		flows = append(flows, obs.Flow{Of: s.Subscriber, Key: obs.Key{Where: obs.Subscription, Kind: kind}, Counts: obs.Counts{
			Packets: st.Packets, Bytes: st.Bytes, Repaired: st.Resent, Asked: st.Nacked, Keyframes: st.Keyframes, Drops: st.Drops,
		}})
	}
	return flows
}

func dataFlows(r *room.Room, h room.Held) []obs.Flow {
	flows := []obs.Flow{{Of: r, Key: obs.Key{Where: obs.Data}, Counts: obs.Counts{Drops: r.DataDrops()}}}
	for _, p := range h.Clients {
		st := p.DataStats()
		flows = append(flows, obs.Flow{Of: p, Key: obs.Key{Where: obs.Data}, Counts: obs.Counts{Drops: map[string]uint64{
			"congested": st.Dropped, "rate": st.Refused,
		}}})
	}
	return flows
}

func fanout(t *track.Track, st track.Stats) obs.Flow {
	return obs.Flow{Of: t, Key: obs.Key{Where: obs.Fanout, Kind: t.Kind().String()}, Counts: obs.Counts{Drops: st.Drops}}
}

func linkFlows(s *link.Session) []obs.Flow {
	st := s.Stats()
	flows := []obs.Flow{{
		Of: s, Key: obs.Key{Where: obs.LinkSession, Peer: s.Peer()}, Counts: obs.Counts{Packets: st.Sent.Packets, Drops: st.Drops},
	}}
	st.Drops["lossy_data"] = st.OffersLost
	for _, t := range st.Streams {
		where := obs.LinkIn
		if t.Outgoing {
			where = obs.LinkOut
		}
		flows = append(flows, obs.Flow{
			Of: stream{s, t.Track}, Key: obs.Key{Where: where, Peer: s.Peer()},
			Counts: obs.Counts{Packets: t.Packets, Bytes: t.Bytes, Lost: t.Lost, Repaired: t.Repaired},
		})
	}
	return flows
}

// stream identifies a track on a link session in the ledger.
type stream struct {
	s     *link.Session
	track string
}

func (m *meters) totals() map[obs.Key]obs.Counts {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.ledger.Totals()
}

// links returns the state of the link to every other node, nil where there is no session.
func (m *meters) links() map[string]*link.Stats {
	out := make(map[string]*link.Stats)
	for _, peer := range m.n.peers(m.n.gossip.Snapshot()) {
		out[peer] = nil
		if s := m.n.links.Session(peer); s != nil {
			out[peer] = new(s.Stats())
		}
	}
	return out
}

func (m *meters) raft() obs.Raft {
	r := m.n.raft
	return obs.Raft{
		Leader: r.IsLeader(), Quorum: r.Quorum(), Leaderless: r.Leaderless(), Changes: m.leaders.Load(), Applied: r.Applied(),
		Failed: r.Failed() != nil,
		Voter: slices.ContainsFunc(r.Servers(), func(s consensus.Server) bool {
			return s.Name == m.n.self.Name && s.Incarnation == m.n.self.Incarnation && s.Voter
		}),
	}
}

func (m *meters) gossip() obs.Gossip {
	out := obs.Gossip{Members: make(map[string]int)}
	for _, n := range m.n.gossip.Snapshot().Nodes {
		out.Members[n.State.String()]++
	}
	st := m.n.gossip.Stats()
	out.Refused = map[string]uint64{
		"not_admitted": st.Refused, "malformed": st.Malformed, "queue_full": st.Dropped, "too_many_streams": st.Turned,
	}
	return out
}

func (m *meters) refused(status int) { m.metrics.Join(obs.RefusedWith(status), 0) }

// answered counts a join by the first response to it.
func (m *meters) answered(first *livekit.SignalResponse, took time.Duration) {
	outcome := obs.Left
	switch first.GetMessage().(type) {
	case *livekit.SignalResponse_Join:
		outcome = obs.Joined
	case *livekit.SignalResponse_Reconnect:
		outcome = obs.Resumed
	case *livekit.SignalResponse_Leave:
		outcome = obs.Refused
	}
	m.metrics.Join(outcome, took)
}
