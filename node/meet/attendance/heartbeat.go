package attendance

import (
	"context"
	"path"
	"slices"
	"time"

	"maille/node/meet/credentials"
	"maille/node/meet/directory"
	"maille/node/meet/occupants"
	"maille/node/store"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
)

// A server that crashes reports its participants' departures late or never. Its last heartbeat dates them.

// heartbeatKind is keyed by the meeting and Service.run. Only a crash leaves an entry behind.
var heartbeatKind = store.Kind{
	Name: "attendance heartbeats", Prefix: "meet/seen/", MaxEntries: 100_000, MaxBytes: 32 << 20, Life: day,
}

const (
	// heartbeatInterval is the precision of such a departure. The list is in minutes.
	heartbeatInterval = 30 * time.Second
	// changeInterval limits the heartbeats while a crowd arrives.
	changeInterval = 2 * time.Second
	// lateAfter is well above heartbeatInterval plus the time in which other nodes report a lost node's sessions.
	lateAfter = 2 * time.Minute
)

// Beat is called at least every few seconds with the participants that this node has in a meeting.
func (s *Service) Beat(id string, local []*livekit.ParticipantInfo) error {
	next := &meetpb.Heartbeat{SeenS: s.api.Now().Unix()}
	for _, p := range local {
		if p.Attributes[credentials.ListedAttribute] != "" {
			next.Sids = append(next.Sids, p.Sid)
		}
	}
	slices.Sort(next.Sids)
	key := id + "/" + s.run
	last, _ := s.heartbeats.Get(key)
	switch age := time.Duration(next.SeenS-last.GetSeenS()) * time.Second; {
	case len(next.Sids) == 0:
		s.heartbeats.Delete(key)
	case age >= heartbeatInterval, age >= changeInterval && !slices.Equal(next.Sids, last.GetSids()):
		return s.heartbeats.PutFor(key, next, s.retention())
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

// departure dates the end of a session that is reported now.
func (s *Service) departure(id, sid string) int64 {
	now, seenS := s.api.Now(), int64(0)
	for _, row := range s.heartbeats.List(id + "/") {
		if _, found := slices.BinarySearch(row.Value.Sids, sid); found {
			seenS = max(seenS, row.Value.SeenS)
		}
	}
	if seenS != 0 && now.Sub(time.Unix(seenS, 0)) > lateAfter {
		return seenS
	}
	return now.Unix()
}

// completed fills in the departure of the sessions that are neither reported as ended nor in the room.
func (s *Service) completed(ctx context.Context, id string, rows []visitRow) []visitRow {
	if !slices.ContainsFunc(rows, func(row visitRow) bool { return row.Value.LeftS == 0 }) {
		return rows
	}
	present, err := s.rooms.All(ctx, directory.RoomName(id))
	if occupants.UnlessGone(err) != nil { // the departures stay unknown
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
