package media

import (
	"google.golang.org/protobuf/proto"

	"maille/node/limits/rejection"
	"maille/node/room/roster"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// Limits on the entries and size of a SubscriptionPermission, which is sent to every node of the room.
const (
	maxPermissions     = 1000
	maxPermissionBytes = 64 << 10
)

// withinLimits returns the leading entries of a permission that fit the limits. The protocol has no way to refuse a
// permission, and keeping the previous one would let those subscribe whom the publisher has just excluded.
func withinLimits(s *livekit.SubscriptionPermission) (kept *livekit.SubscriptionPermission, complete bool) {
	if s == nil {
		return nil, true
	}
	kept = &livekit.SubscriptionPermission{AllParticipants: s.AllParticipants}
	entries, size := 0, 0
	for _, t := range s.TrackPermissions {
		entries, size = entries+1+len(t.GetTrackSids()), size+proto.Size(t)
		if entries > maxPermissions || size > maxPermissionBytes {
			return kept, false
		}
		kept.TrackPermissions = append(kept.TrackPermissions, t)
	}
	return kept, true
}

// Permit sets who may subscribe. It immediately stops sending tracks to nodes that are no longer entitled to them,
// without waiting for those nodes to learn of the new permission.
func (p *Publisher) Permit(s *livekit.SubscriptionPermission) {
	s, complete := withinLimits(s)
	if !complete {
		p.tracks.node.Refuse(rejection.Name)
		p.tracks.log.Debug("subscription permission truncated: too large", "identity", p.p.Info().Identity)
	}
	p.Permission = s
	m := &roster.Member{Member: &roompb.Member{Permission: s}}
	for _, pub := range p.published {
		for _, v := range pub.variants {
			id := v.track.ID()
			p.tracks.setLocal(id, local{v.track, m.Restricted()})
			for node := range p.tracks.exchange.Nodes() {
				if !p.tracks.entitled(node, m, pub.info.Sid) {
					p.tracks.node.Revoke(node, id)
				}
			}
		}
	}
	p.p.Changed()
}

func (p *Publisher) restricted() bool { return p.Permission != nil && !p.Permission.AllParticipants }
