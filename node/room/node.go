package room

import (
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/room/media"
	"maille/node/room/roster"
	"maille/node/rtc"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	roompb "maille/proto/room"
	"maille/relay"
	"maille/relay/track"
)

// The node may call the functions in this file from any goroutine.

// Report returns the state of the room on this node, for the placement service.
func (r *Room) Report() *meshpb.RoomReport {
	out := &meshpb.RoomReport{Room: r.name, Epoch: r.Epoch()}
	_ = r.call(func() {
		out.Participants, out.Machines = uint32(len(r.local)+len(r.forwarded)), uint32(r.countAgentsAndEgress())
		out.Visited, out.Recorded = r.visited, len(r.recorders.byIdentity) > 0
		if !r.emptySince.IsZero() {
			out.EmptyForMs = r.env.Now().Sub(r.emptySince).Milliseconds()
		}
	})
	return out
}

func (r *Room) Record() (record *meshpb.Room) {
	_ = r.call(func() { record = r.exchange.Record() })
	return record
}

func (r *Room) Serve(node string, id relay.TrackID) (*track.Track, error) {
	if !r.env.admits(node) {
		return nil, errOutsideRegions
	}
	return r.tracks.Serve(node, id, r.call)
}

func (r *Room) DataDrops() map[string]uint64 { return r.data.Drops() }

// Held is a snapshot of a room's tracks and connections on this node. The caller reads their counters outside the
// room's loop.
type Held struct {
	Participants int
	Published    []media.Published
	Relayed      []*track.Track
	Clients      []*rtc.Peer // the clients' peer connections
}

func (r *Room) Held() (h Held) {
	_ = r.call(func() {
		h.Participants, h.Relayed = len(r.local), r.tracks.Remote()
		for _, p := range r.local {
			h.Clients = append(h.Clients, p.sub)
			if !p.single() {
				h.Clients = append(h.Clients, p.pub)
			}
			h.Published = append(h.Published, p.publisher.Published()...)
		}
	})
	return h
}

func (r *Room) Show() *adminpb.NodeRoom {
	out := &adminpb.NodeRoom{Node: r.env.Self(), Region: r.env.Region()}
	const bits = 8
	_ = r.call(func() {
		for _, p := range r.local {
			path, keys := p.sub.Bandwidth(), p.keyExchange()
			out.Participants = append(out.Participants, &adminpb.ParticipantStatus{
				EstimateBps: path.Estimate * bits, Short: path.Short, DtlsVersion: keys.Version, KeyExchange: keys.Group,
				Identity: p.identity, Sid: p.info.Sid, Name: shortName(p.info), State: strings.ToLower(p.info.State.String()),
				Published: uint32(len(p.publisher.Published())), Subscribed: uint32(p.subscriber.Count()),
			})
		}
		for _, f := range r.forwarded {
			out.Participants = append(out.Participants, &adminpb.ParticipantStatus{
				Identity: f.info.Identity, Sid: f.info.Sid, Name: shortName(f.info), State: strings.ToLower(f.info.State.String()),
				Published: uint32(len(f.publisher.Published())),
			})
		}
		out.Tracks = r.tracks.Show()
	})
	slices.SortFunc(out.Participants, func(a, b *adminpb.ParticipantStatus) int { return strings.Compare(a.Identity, b.Identity) })
	return out
}

// shortName truncates a participant's name, which a token can make so long that Show would not fit in a gRPC message.
func shortName(info *livekit.ParticipantInfo) string {
	return strings.ToValidUTF8(info.Name[:min(len(info.Name), media.MaxName)], "")
}

func (r *Room) Receive(node string, msg []byte) {
	if m := r.decode(node, msg); m != nil {
		r.post(func() { r.exchange.Receive(node, m) })
	}
}

// ReceiveLossy handles a message from the lossy channel. It drops the message if the inbox is full.
func (r *Room) ReceiveLossy(node string, msg []byte) {
	m := r.decode(node, msg)
	switch {
	case m == nil:
	case !r.exchange.Serves(node):
		r.exchange.Drops.UnknownSender.Add(1)
	case m.GetTrackData() != nil:
		if r.exchange.Concerns(m) {
			_ = r.unit.Do(func() { r.data.RemotePacket(m.GetTrackData()) }) // on the link's goroutine, which other rooms share
		}
	default:
		select {
		case r.inbox <- func() { r.exchange.ReceiveLossy(node, m) }:
		default:
			r.exchange.Drops.Unreachable.Add(1)
		}
	}
}

func (r *Room) decode(node string, msg []byte) *roompb.RoomMessage {
	m := new(roompb.RoomMessage)
	if err := proto.Unmarshal(msg, m); err != nil {
		r.log.Warn("malformed room message", "peer", node, "err", err)
		return nil
	}
	return m
}

// peers implements exchange.Room.
type peers struct{ *Room }

func (r peers) Members() (out []*roompb.Member) {
	for _, p := range r.local {
		// An unannounced join may be one that the entry node has abandoned, and must not displace its retry. During a
		// takeover, the previous node still reports the participant.
		if p.present && p.takeover == nil {
			out = append(out, p.member().Member)
		}
	}
	for _, f := range r.forwarded {
		out = append(out, f.member().Member)
	}
	for _, rec := range r.recorders.byIdentity {
		out = append(out, rec.member.Member)
	}
	return out
}

func (r peers) Changed(node string, changes []roster.Change) {
	r.apply(changes)
	r.Sessions.reconcile()
	r.capacity.evictLateJoiners(changes)
	// If the other node had taken over one of this node's sessions, clients have seen that node's version numbers. The
	// next version announced here must be higher.
	for id, p := range r.local {
		if m := r.roster.Claim(node, id); m != nil && m.Info.Sid == p.info.Sid && m.Version >= p.version {
			p.version = m.Version
			r.announce(p)
		}
	}
}

func (r peers) Deliver(d *roompb.Data) { r.data.Deliver(d) }
func (r peers) Greet(node string)      { r.data.Greet(node) }
func (r peers) Renewed(node string)    { r.data.Renewed(node) }

func (r peers) Forget(node string) {
	r.speakers.ranking.Forget(node)
	r.ratings.qualities.Forget(node)
	r.health.update(node, nil)
}

// Merged sends clients the room's new sid and refreshes their tokens, because a token can only resume a session in the
// room instance for which it was issued.
func (r peers) Merged() {
	r.updates.sendRoomUpdate(true)
	for _, p := range r.local {
		p.token.refresh()
	}
}

func (r peers) Message(node string, m *roompb.RoomMessage) {
	switch b := m.Body.(type) {
	case *roompb.RoomMessage_Levels:
		r.speakers.receiveLevels(node, b.Levels)
	case *roompb.RoomMessage_Qualities:
		r.health.update(node, b.Qualities.GetHealth())
		r.ratings.receiveQualities(node, b.Qualities)
	case *roompb.RoomMessage_Order:
		r.execute(b.Order)
	case *roompb.RoomMessage_DataSync:
		r.data.Sync(node, b.DataSync)
	case *roompb.RoomMessage_DataDemand:
		r.data.Demand(node, b.DataDemand)
	case *roompb.RoomMessage_TrackData:
		r.data.RemotePacket(b.TrackData)
	case *roompb.RoomMessage_BlobRequest:
		r.data.BlobRequest(node, b.BlobRequest)
	case *roompb.RoomMessage_BlobAnswer:
		r.data.BlobAnswer(b.BlobAnswer)
	}
}

// Participants returns the room's participants, which must not be modified. It fails if a node has not reported its
// participants yet.
func (r *Room) Participants() (out []*livekit.ParticipantInfo, err error) {
	err = r.callErr(func() error {
		if silent := r.exchange.Silent(); len(silent) > 0 && r.env.Now().Sub(*r.opened.Load()) < peerSyncTimeout {
			return &IncompleteError{Room: r.name, Nodes: silent}
		}
		for _, m := range r.roster.Members() {
			out = append(out, m.Info)
		}
		return r.ifComplete(nil)
	})
	return out, err
}

// isAgentOrEgress reports whether a participant is an agent or a recorder. A room that contains only such participants
// counts as empty.
func isAgentOrEgress(info *livekit.ParticipantInfo) bool {
	return info.Kind == livekit.ParticipantInfo_AGENT || info.Kind == livekit.ParticipantInfo_EGRESS
}

// noteOccupied records that a participant other than an agent or a recorder has joined on this node.
func (r *Room) noteOccupied() {
	if !r.visited {
		r.env.Visited(r.Epoch())
	}
	r.emptySince, r.visited = time.Time{}, true
}

// noteEmpty records the time at which only agents and recorders remain on this node.
func (r *Room) noteEmpty() {
	if r.emptySince.IsZero() && len(r.local) == r.countAgentsAndEgress() && len(r.forwarded) == 0 {
		r.emptySince = r.env.Now()
	}
}

func (r *Room) countAgentsAndEgress() (n int) {
	for _, p := range r.local {
		if isAgentOrEgress(p.info) {
			n++
		}
	}
	return n
}
