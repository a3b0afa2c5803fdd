package telemetry

import (
	"time"

	"maille/node/room"
	"maille/node/telemetry/metrics"
	"maille/relay"
	"maille/relay/link"
	"maille/relay/track"
)

// leaderlessGrace delays the warning about a missing leader. A new server can forget its leader for one round trip,
// because hashicorp/raft does not count the AppendEntries that an empty log rejects as contact.
const leaderlessGrace = 500 * time.Millisecond

// watchLeader counts and logs Raft leader changes until Close is called.
func (s *Service) watchLeader() {
	last, hadLeader := "", false
	var overdue <-chan time.Time
	for {
		changes := s.mesh.Raft().Changes()
		now := s.mesh.Raft().Leader()
		switch {
		case now == "" && hadLeader:
			overdue = time.After(leaderlessGrace)
		case now != "" && (now != last || !hadLeader):
			overdue = nil
			s.cfg.Log.Info("raft leader", "leader", now)
		}
		if hadLeader = now != ""; hadLeader && now != last {
			last = now
			s.leaderChanges.Add(1)
		}
		select {
		case <-changes:
		case <-overdue:
			s.cfg.Log.Warn("raft has no leader; existing rooms continue, new ones have to wait")
		case <-s.ctx.Done():
			return
		}
	}
}

// gather reads the counters of all rooms and links, and adds them to the totals.
func (s *Service) gather() metrics.Rooms {
	var sum metrics.Rooms
	var flows []metrics.Flow
	for _, r := range s.cfg.Rooms() {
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
	for _, session := range s.mesh.Sessions() {
		flows = append(flows, linkFlows(session)...)
	}
	v := s.mesh.Members()
	s.mu.Lock()
	s.ledger.Settle(flows, func(peer string) bool { _, ok := v.Node(peer); return ok })
	s.mu.Unlock()
	s.rooms.Store(&sum)
	s.gatheredAt.Store(time.Now().UnixNano())
	return sum
}

// stuckTimeout is how long gather may take before the node is considered stuck. gather waits for each room's event
// loop, which responds much faster than this even on a busy machine.
const stuckTimeout = 20 * time.Second

// Stuck reports whether gather has been waiting for longer than stuckTimeout, which means that a room is blocked.
func (s *Service) Stuck() bool {
	at := s.gatheredAt.Load()
	return at != 0 && time.Since(time.Unix(0, at)) > stuckTimeout
}

// roomFlows returns the counters of a room's tracks, and adds the room's track counts to sum.
func roomFlows(sum *metrics.Rooms, h room.Held) []metrics.Flow {
	var flows []metrics.Flow
	for _, p := range h.Published {
		st, kind := p.Track.Stats(), p.Track.Kind().String()
		sum.Published.Add(kind, 1)
		from := p.Peer.PublicationStats(p.Track.ID())
		c := metrics.Counts{Asked: from.Asked, Drops: from.Drops}
		for _, e := range st.Encodings {
			c.Packets, c.Bytes, c.Lost = c.Packets+e.Packets, c.Bytes+e.Bytes, c.Lost+e.Lost
		}
		flows = append(flows, metrics.Flow{Of: p.Track, Key: metrics.Key{Where: metrics.Publication, Kind: kind}, Counts: c}, fanout(p.Track, st))
	}
	for _, t := range h.Relayed {
		sum.Relayed.Add(t.Kind().String(), 1)
		flows = append(flows, fanout(t, t.Stats()))
	}
	for _, p := range h.Clients {
		for i, t := range p.Traffic() {
			if t.Subscriptions == 0 && t.Packets+t.Resent+t.Nacked+t.Keyframes == 0 && len(t.Drops) == 0 {
				continue
			}
			kind := relay.Kind(i).String()
			sum.Subscribed.Add(kind, t.Subscriptions)
			flows = append(flows, metrics.Flow{Of: p, Key: metrics.Key{Where: metrics.Subscription, Kind: kind}, Counts: metrics.Counts{
				Packets: t.Packets, Bytes: t.Bytes, Repaired: t.Resent, Asked: t.Nacked, Keyframes: t.Keyframes, Drops: t.Drops,
			}})
		}
	}
	return flows
}

func dataFlows(r *room.Room, h room.Held) []metrics.Flow {
	flows := []metrics.Flow{{Of: r, Key: metrics.Key{Where: metrics.Data}, Counts: metrics.Counts{Drops: r.DataDrops()}}}
	for _, p := range h.Clients {
		st := p.DataStats()
		flows = append(flows, metrics.Flow{Of: p, Key: metrics.Key{Where: metrics.Data}, Counts: metrics.Counts{Drops: map[string]uint64{
			"congested": st.Dropped, "rate": st.Refused,
		}}})
	}
	return flows
}

func fanout(t *track.Track, st track.Stats) metrics.Flow {
	return metrics.Flow{Of: t, Key: metrics.Key{Where: metrics.Fanout, Kind: t.Kind().String()}, Counts: metrics.Counts{Drops: st.Drops}}
}

func linkFlows(s *link.Session) []metrics.Flow {
	st := s.Stats()
	flows := []metrics.Flow{{
		Of: s, Key: metrics.Key{Where: metrics.LinkSession, Peer: s.Peer()}, Counts: metrics.Counts{Packets: st.Sent.Packets, Drops: st.Drops},
	}}
	st.Drops["lossy_data"] = st.OffersLost
	for _, t := range st.Streams {
		where := metrics.LinkIn
		if t.Outgoing {
			where = metrics.LinkOut
		}
		flows = append(flows, metrics.Flow{
			Of: stream{s, t.Track}, Key: metrics.Key{Where: where, Peer: s.Peer()},
			Counts: metrics.Counts{Packets: t.Packets, Bytes: t.Bytes, Lost: t.Lost, Repaired: t.Repaired},
		})
	}
	return flows
}

// stream is the ledger's identifier for one track on one link session.
type stream struct {
	s     *link.Session
	track string
}

// Totals returns the packet counters since the node started. The values may be up to loadInterval old.
func (s *Service) Totals() map[metrics.Key]metrics.Counts {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ledger.Totals()
}

// links returns the state of the link to every other node. The value is nil for a node without a link session.
func (s *Service) links() map[string]*link.Stats {
	out := make(map[string]*link.Stats)
	for _, peer := range s.mesh.OtherNodes() {
		out[peer] = nil
		if session := s.mesh.Session(peer); session != nil {
			out[peer] = new(session.Stats())
		}
	}
	return out
}

func (s *Service) raft() metrics.Raft {
	r := s.mesh.Raft()
	return metrics.Raft{
		Leader: r.IsLeader(), Quorum: r.Quorum(), Leaderless: r.Leaderless(), Changes: s.leaderChanges.Load(), Applied: r.Applied(),
		Failed: r.Failed() != nil, Voter: s.mesh.IsVoter(),
	}
}

func (s *Service) openRooms() metrics.OpenRooms {
	st := s.mesh.State()
	out := metrics.OpenRooms{Cluster: st.NumRooms()}
	for r := range st.Rooms() {
		if len(r.Serving[s.cfg.Config.Region].GetNodes()) > 0 {
			out.Region++
		}
	}
	return out
}

func (s *Service) gossip() metrics.Gossip {
	out := metrics.Gossip{Members: make(map[string]int)}
	for _, n := range s.mesh.Members().Nodes {
		out.Members[n.State.String()]++
	}
	st := s.mesh.Gossip().Stats()
	out.Refused = map[string]uint64{
		"not_admitted": st.Refused, "malformed": st.Malformed, "queue_full": st.Dropped, "too_many_streams": st.Turned,
	}
	return out
}
