package attendance

import (
	"context"
	"path"
	"slices"
	"time"

	"maille/node/meet/directory"
	"maille/node/meet/webapi"
	"maille/node/store"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
)

// A single server without webhooks never reports the departures that its crash has caused. Its last heartbeat dates
// them.

// heartbeatKind is keyed by the meeting, Service.run and the group. Only a crash leaves an entry behind.
var heartbeatKind = store.Kind{
	Name: "attendance heartbeats", Prefix: "meet/seen/", MaxEntries: 100_000, MaxBytes: 32 << 20, Life: day,
}

const (
	// heartbeatInterval is the precision of such a departure. The list is in minutes.
	heartbeatInterval = 30 * time.Second
	// changeInterval limits the heartbeats while a crowd arrives.
	changeInterval = 2 * time.Second
)

// Beat is called at least every few seconds with the participants that this node has in a meeting's room.
func (s *Service) Beat(id, room string, local []webapi.Occupant) error {
	next := &meetpb.Heartbeat{SeenS: s.api.Now().Unix()}
	for _, p := range local {
		if p.Attributes[livekit.AttendanceAttribute] != "" {
			next.Sids = append(next.Sids, p.Sid)
		}
	}
	slices.Sort(next.Sids)
	key := id + "/" + s.run + directory.GroupOf(room)
	last, _ := s.heartbeats.Get(key)
	switch age := time.Duration(next.SeenS-last.GetSeenS()) * time.Second; {
	case len(next.Sids) == 0:
		s.heartbeats.Delete(key)
	case age >= heartbeatInterval, age >= changeInterval && !slices.Equal(next.Sids, last.GetSids()):
		return s.heartbeats.PutFor(key, next, s.opts.Retention)
	}
	return nil
}

// lastSeen returns the last heartbeat of each session in a meeting, in Unix seconds.
func (s *Service) lastSeen(id string) map[string]int64 {
	seen := make(map[string]int64)
	for _, row := range s.heartbeats.List(id + "/") {
		for _, sid := range row.Value.Sids {
			seen[sid] = max(seen[sid], row.Value.SeenS)
		}
	}
	return seen
}

// completed fills in the departure of the sessions that are neither reported as ended nor in the room.
func (s *Service) completed(ctx context.Context, id string, rows []visitRow) []visitRow {
	if !slices.ContainsFunc(rows, func(row visitRow) bool { return row.Value.LeftS == 0 }) {
		return rows
	}
	present, err := s.rooms.All(ctx, s.api.RoomsOf(id)...)
	if webapi.UnlessGone(err) != nil { // the departures stay unknown
		return rows
	}
	seen := s.lastSeen(id)
	for _, p := range present {
		delete(seen, p.Sid)
	}
	for _, row := range rows {
		if seenS := seen[path.Base(row.ID)]; row.Value.LeftS == 0 && seenS != 0 {
			row.Value.LeftS = max(seenS, row.Value.JoinedS)
		}
	}
	return rows
}
