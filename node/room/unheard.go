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
func (r *Room) reportUnheard() {
	cut := func(node string) bool {
		return r.roster.Count(node) > 0 && !r.env.Linked(node) && !r.tracks.Relayed(node)
	}
	maps.DeleteFunc(r.unheard, func(node string, u *unheardNode) bool {
		if cut(node) {
			return false
		}
		if u.told > 0 && u.before != nil && r.roster.Count(node) > 0 {
			r.receiveQualities(node, u.before)
		}
		return true
	})
	for node := range r.exchange.Nodes() {
		if !cut(node) {
			continue
		}
		if r.unheard[node] == nil {
			r.unheard[node] = &unheardNode{before: r.qualities.Of(node)}
		}
		u := r.unheard[node]
		if u.ticks++; u.ticks < unheardTicks {
			continue
		}
		if lost := r.lostQualities(node); len(lost.Qualities) != u.told {
			u.told = len(lost.Qualities)
			r.receiveQualities(node, lost)
		}
	}
}

func (r *Room) lostQualities(node string) *roompb.Qualities {
	out := new(roompb.Qualities)
	for _, m := range r.roster.Members() {
		if m.Node == node && !m.Info.GetPermission().GetHidden() {
			out.Qualities = append(out.Qualities, &livekit.ConnectionQualityInfo{
				ParticipantSid: m.Info.Sid, Quality: livekit.ConnectionQuality_LOST, Score: 1,
			})
		}
	}
	return out
}
