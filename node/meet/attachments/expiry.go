package attachments

import (
	"slices"
	"time"

	"maille/node/meet/credentials"
	meetpb "maille/proto/meet"
)

const (
	// SweepInterval is how often each node must call Sweep.
	SweepInterval = 5 * time.Second
	// idleTimeout ends a partial copy that nobody writes or reads. It is much longer than a failover.
	idleTimeout = 5 * time.Minute
	// ageLimit is that of chat messages. It also applies on a node that never learns that the meeting is over.
	ageLimit = credentials.PassLife
)

// meetingState is what this node knows about a meeting now.
type meetingState struct {
	meeting *meetpb.Meeting // nil if it was deleted
	rooms   []string        // the SIDs of its open rooms
	quorum  bool
}

// outlived reports whether the meeting in which a file was sent is over. A node that was partitioned can find the next
// meeting running under the same link, but its rooms have other SIDs.
func (m meetingState) outlived(a *meetpb.Attachment) bool {
	switch {
	case m.meeting == nil || m.meeting.Round > a.Round:
		return true
	case len(a.Rooms) == 0: // Raft records a room that has opened without a quorum late
		return m.quorum && len(m.rooms) == 0
	}
	return !slices.ContainsFunc(a.Rooms, func(sid string) bool { return slices.Contains(m.rooms, sid) })
}

// expired takes the time since the copy was last used, and the cluster's time.
func expired(a *meetpb.Attachment, idle time.Duration, now time.Time) bool {
	return now.Sub(time.UnixMilli(a.CreatedMs)) > ageLimit || !a.Deleted && a.Stored < a.Size && idle > idleTimeout
}

func (s *Service) openRooms(meeting string) (sids []string) {
	for _, name := range s.api.RoomsOf(meeting) {
		if room := s.opts.Raft.State().Room(name); room != nil {
			sids = append(sids, room.Sid)
		}
	}
	return sids
}

// Sweep deletes the copies that have expired, or whose meeting is over. It must find a meeting over twice, because
// this node may be behind the one that has sent the file. Calls must not be concurrent.
func (s *Service) Sweep() {
	s.surveys.forget()
	lapsed, now := make(map[string]bool), s.api.Now()
	for _, id := range s.disk.meetingIDs() {
		m := meetingState{s.api.Directory.Get(id), s.openRooms(id), s.opts.Raft.Quorum()}
		s.logFailure(s.disk.drop(id, func(r *replica) bool {
			if m.outlived(r.Attachment) {
				lapsed[r.Id] = true
			} else {
				r.Rooms = m.rooms
			}
			return lapsed[r.Id] && s.lapsed[r.Id] || expired(r.Attachment, time.Since(r.used), now)
		}))
	}
	s.lapsed = lapsed
}
