package placement

import (
	"context"
	"time"

	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// keepOpenTimeout limits how long KeepOpen delays a join. It allows for a 300 ms RTT and a lost packet.
const keepOpenTimeout = time.Second

// KeepOpen must be called before a participant joins a room on this node. The leader extrapolates this node's last
// report, so it could close an empty room that is about to time out with the participant in it. For such a room,
// KeepOpen tells the leader about the join. For any other room it returns immediately.
func (s *Service) KeepOpen(ctx context.Context, room string) {
	s.mu.Lock()
	expiring := s.expiring[room]
	s.mu.Unlock()
	if !expiring {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, keepOpenTimeout)
	defer cancel()
	// Without a leader nothing closes the room, and a new leader waits for a new report.
	_, _ = s.tryLeader(ctx, "", func(ctx context.Context, to route) error {
		_, err := s.askLeader(ctx, to, Request{Room: room, Entry: s.cfg.Self, Existing: true})
		return err
	})
}

// expiringRooms returns the rooms that the leader could close on the strength of these reports.
func expiringRooms(st *state.State, reports []*meshpb.RoomReport) map[string]bool {
	out := map[string]bool{}
	for _, r := range reports {
		room := st.Room(r.GetRoom())
		if room == nil || r.GetParticipants() > r.GetMachines() {
			continue
		}
		timeout := departureTimeout(room)
		if !r.GetVisited() { // the room may have had participants on another node
			timeout = min(timeout, emptyTimeout(room))
		}
		if time.Duration(r.GetEmptyForMs())*time.Millisecond+reportTTL >= timeout {
			out[r.GetRoom()] = true
		}
	}
	return out
}
