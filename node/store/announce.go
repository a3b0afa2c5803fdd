package store

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

const channelName = "entries"

// announceAll sends a newly connected peer the entries that this node has written but Raft has not replicated yet.
// While there is a quorum, there are very few. It also sends the orphaned entries of tables with Kind.Relay.
func (s *Store) announceAll(peer string) {
	linked := s.cfg.Cluster.Peers()
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, o := range s.overlay {
		if o.source == s.cfg.Cluster.Self() {
			s.channel.Queue(peer, key)
		} else if t := s.tableOf(key); t != nil && t.kind.Relay && o.source != "" {
			if o.orphaned = o.orphaned || o.source == peer || !slices.Contains(linked, o.source); o.orphaned {
				s.channel.Queue(peer, key)
			}
		}
	}
}

// encodeAnnouncement encodes the current entry for a key. It does so even if the entry has been committed since it was
// queued, because Raft may have stalled on the peer while its links still work.
func (s *Store) encodeAnnouncement(peer, key string) []byte {
	s.mu.Lock()
	t := s.tableOf(key)
	a := &meshpb.Announcement{Entry: s.live.Entry(key), Index: s.live.Index()}
	if o := s.overlay[key]; o != nil {
		a = &meshpb.Announcement{Entry: o.Entry, Provisional: o.provisional, Index: o.index}
	}
	s.mu.Unlock()
	if a.Entry == nil || t != nil && t.kind.Reaches != nil && !t.kind.Reaches(key[len(t.kind.Prefix):], peer) {
		return nil
	}
	b, _ := proto.Marshal(&meshpb.Announcements{Announcements: []*meshpb.Announcement{a}}) // cannot fail; see addOverlay
	return b
}

func (s *Store) receive(peer string, msg []byte) {
	m := new(meshpb.Announcements)
	if err := proto.Unmarshal(msg, m); err != nil {
		s.cfg.Log.Warn("malformed entries from a peer", "peer", peer, "err", err)
		return
	}
	s.update(func(refresh func(string)) {
		for _, a := range m.Announcements {
			e := a.Entry
			if e == nil || len(e.Key)+len(e.Value) > state.MaxEntrySize {
				continue
			}
			// Entries dropped here arrive later through Raft. Allow twice the quota, because several nodes may be
			// filling the table concurrently.
			if t := s.tableOf(e.Key); t == nil || t.exceeds(e, 2) {
				continue
			}
			if s.addOverlay(&overlayEntry{Entry: e, source: peer, provisional: a.Provisional, index: a.Index}) {
				refresh(e.Key)
			}
		}
	})
}
