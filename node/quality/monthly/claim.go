package monthly

import (
	"time"

	"maille/node/config"
	"maille/node/quality/connevent"
	"maille/node/store"
	adminpb "maille/proto/admin"
)

// A label's participants can join one meeting on several nodes. Each node that finds no claim for the room and the label
// writes one. The store keeps the latest of concurrent writes, and only its writer counts the meeting.

// claimKind holds the claims under "ROOM_SID/LABEL". They outlast a working day's meeting.
var claimKind = store.Kind{
	Name: "meetings counted for usage labels", Prefix: "usage-claim/", MaxEntries: 200_000, MaxBytes: 32 << 20, Life: 12 * time.Hour,
}

// roomClaimLimit is shared by all rooms of one name. It covers ten meetings that all labels attend.
const roomClaimLimit = 1000

// claimQuota keeps one room or application from filling the table. The reserve suits a meeting that all labels attend.
var claimQuota = store.RoomQuota{
	Limit:   store.Amount{Entries: roomClaimLimit, Bytes: 512 << 10},
	Reserve: store.Amount{Entries: config.MaxUsageLabels + 1, Bytes: 64 << 10},
}

// settleDelay is how long a concurrent claim may take to arrive from another node.
const settleDelay = 5 * time.Second

// claim is one that this node has written.
type claim struct {
	id, label string
	at        time.Time
}

func (s *Service) claim(e connevent.Event) {
	room, label := e.Join.Room, e.Join.Claims.Label
	id := e.RoomSid + "/" + label
	if _, taken := s.claims.Encoded(id); taken {
		return
	}
	entry := &adminpb.UsageClaim{Room: room, Run: s.run}
	if s.claims.Check(room, id, entry) != nil || s.claims.Put(id, entry) != nil {
		return // maille status reports a full quota
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unsettled = append(s.unsettled, claim{id, label, e.At})
}

// settle counts the claims until a time that this node has won. It must be called with mu held.
func (s *Service) settle(until time.Time) {
	for ; len(s.unsettled) > 0 && !s.unsettled[0].at.After(until); s.unsettled = s.unsettled[1:] {
		c := s.unsettled[0]
		if winner, _ := s.claims.Get(c.id); winner.GetRun() == s.run {
			s.ledger.edit(monthOf(c.at)).label(c.label).Meetings++
			s.metrics.meetings.WithLabelValues(c.label).Inc()
		}
	}
}
