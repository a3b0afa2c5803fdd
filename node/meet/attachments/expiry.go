package attachments

import (
	"context"
	"slices"
	"sync"
	"time"

	"maille/node/meet/credentials"
	meetpb "maille/proto/meet"
)

const (
	// SweepInterval is how often each node must call Sweep.
	SweepInterval = 5 * time.Second
	// idleTimeout ends an upload that does not advance. It is much longer than a failover.
	idleTimeout = 5 * time.Minute
	// orphanTimeout is how long blocks may lack a record on any node. It is much longer than the request that writes both.
	orphanTimeout = time.Minute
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
func (m meetingState) outlived(f file) bool {
	switch {
	case m.meeting == nil || m.meeting.Round > f.Round:
		return true
	case len(f.rooms) == 0: // Raft records a room that has opened without a quorum late
		return m.quorum && len(m.rooms) == 0
	}
	return !slices.ContainsFunc(f.rooms, func(sid string) bool { return slices.Contains(m.rooms, sid) })
}

// expired takes the cluster's time.
func expired(a *meetpb.Attachment, now time.Time) bool {
	return now.Sub(time.UnixMilli(a.CreatedMs)) > ageLimit
}

func (s *Service) stateOf(meeting string) meetingState {
	return meetingState{s.api.Directory.Get(meeting), s.openRooms(meeting), s.opts.Raft.Quorum()}
}

func (s *Service) openRooms(meeting string) (sids []string) {
	for _, name := range s.api.RoomsOf(meeting) {
		if room := s.opts.Raft.State().Room(name); room != nil {
			sids = append(sids, room.Sid)
		}
	}
	return sids
}

// End leaves the files to Sweep, because each node must find for itself that their meeting is over.
func (s *Service) End(string) bool { return false }

// Sweep deletes the copies that have expired, or whose meeting is over. It must find a meeting over twice, because the
// leader may be behind the node that has sent the file. Calls must not be concurrent.
func (s *Service) Sweep() {
	s.recent.clear()
	s.scan()
	// To a node that is still applying the log, as after a restart, any meeting can look over.
	current := sync.OnceValue(func() bool { return s.api.CaughtUp() && s.opts.Store.Replayed() })
	for _, meeting := range s.index.meetingIDs() {
		m, files := s.stateOf(meeting), s.index.list(meeting)
		certain := slices.ContainsFunc(files, m.outlived) && current() && !s.mayContinue(m, files[0])
		if certain {
			m = s.stateOf(meeting)
		}
		for _, f := range files {
			lapsed := m.outlived(f) && (certain || m.meeting.GetRound() > f.Round)
			if lapsed && f.lapsed || expired(f.Attachment, s.api.Now()) {
				s.drop(f.Attachment)
				continue
			}
			s.index.update(f.Attachment, func(f *file) {
				if f.lapsed = lapsed; !m.outlived(*f) {
					f.follow(m.rooms)
				}
			})
		}
	}
	s.index.forgetIdle(time.Now())
}

// mayContinue reports whether a file's meeting, whose rooms look closed, may be running behind a partition.
func (s *Service) mayContinue(m meetingState, f file) bool {
	if m.meeting == nil || len(m.rooms) > 0 {
		return false
	}
	alive := func(node string) bool { return s.opts.Cluster.Health(node).Linked() }
	return s.api.Awaited(slices.DeleteFunc(s.opts.Blobs.NodesIn(s.regionsOf(f.Attachment)), alive)) > 0
}

// drop removes all that this node has of a file. The next scan finds what a failure has left.
func (s *Service) drop(a *meetpb.Attachment) {
	s.index.remove(a)
	s.noteFailure(s.blocks.Remove(ownerOf(a)))
	s.removeRecords(a.Meeting, a.Id, a.Id+deletedSuffix)
}

// checkUpload deletes a file whose upload has not advanced since the last check, which frees its quota. Each block is
// on two nodes, so one may be lost.
func (s *Service) checkUpload(ctx context.Context, f file) {
	if f.written == f.Size {
		return
	}
	l, err := s.blocks.Survey(ctx, ownerOf(f.Attachment), "", s.regionsOf(f.Attachment))
	if s.noteFailure(err) {
		return
	}
	uploaded := sizeOf(l.Objects)
	stalled := !f.checked.IsZero() && uploaded == f.uploaded && uploaded < f.Size
	if stalled && len(l.Silent) <= 1 && s.api.Awaited(l.Silent) == 0 && s.delete(ctx, f) == nil {
		return
	}
	s.index.update(f.Attachment, func(f *file) { f.checked, f.uploaded = time.Now(), uploaded })
}
