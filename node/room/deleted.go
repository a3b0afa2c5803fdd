package room

import "maille/proto/livekit"

// EndSessionsFrom disconnects the participants who have reconnected from a deleted room into this one, which they can do
// through a node that has not learned of the deletion.
func (r *Room) EndSessionsFrom(deletedSid string) {
	r.post(func() {
		for _, p := range r.local {
			if s := p.claims.Session; s != nil && s.Room == deletedSid {
				r.remove(p, livekit.DisconnectReason_ROOM_DELETED, livekit.LeaveRequest_DISCONNECT)
			}
		}
	})
}
