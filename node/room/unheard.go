package room

import (
	"maps"

	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// unheardTicks is how long a node must be without a link before clients are told. A redial or a takeover is quicker.
const unheardTicks = 4

// unheardNode is one of the room's nodes that has participants, but no link.
type unheardNode struct {
	ticks  int
	told   int               // the number of its participants that were reported as lost
	before *roompb.Qualities // its own last report
}

// reportUnheard tells the clients whom they cannot hear, as a lost connection of those participants.
func (rs *ratings) reportUnheard() {
	r := rs.room
	cut := func(node string) bool {
		return r.roster.Count(node) > 0 && !r.env.Linked(node) && !r.tracks.Relayed(node)
	}
	maps.DeleteFunc(rs.unheard, func(node string, u *unheardNode) bool {
		if cut(node) {
			return false
		}
		if u.told > 0 && u.before != nil && r.roster.Count(node) > 0 {
			rs.receiveQualities(node, u.before)
		}
		return true
	})
	for node := range r.exchange.Nodes() {
		if !cut(node) {
			continue
		}
		if rs.unheard[node] == nil {
			rs.unheard[node] = &unheardNode{before: rs.qualities.Of(node)}
		}
		u := rs.unheard[node]
		if u.ticks++; u.ticks < unheardTicks {
			continue
		}
		if lost := rs.lostQualities(node); len(lost.Qualities) != u.told {
			u.told = len(lost.Qualities)
			rs.receiveQualities(node, lost)
		}
	}
}

func (rs *ratings) lostQualities(node string) *roompb.Qualities {
	out := new(roompb.Qualities)
	for _, m := range rs.room.roster.Members() {
		if m.Node == node && !m.Info.GetPermission().GetHidden() {
			out.Qualities = append(out.Qualities, &livekit.ConnectionQualityInfo{
				ParticipantSid: m.Info.Sid, Quality: livekit.ConnectionQuality_LOST, Score: 1,
			})
		}
	}
	return out
}
