package store

import (
	"google.golang.org/protobuf/proto"

	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

const channelName = "entries"

// announceAll sends a new peer this node's entries that are not replicated yet. With a quorum there are hardly any.
func (s *Store) announceAll(peer string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, o := range s.overlay {
		if o.source == s.cfg.Cluster.Self() {
			s.channel.Queue(peer, key)
		}
	}
}

// encodeAnnouncement also announces an entry that was committed in the meantime, because the peer's Raft may have
// stopped while its links work.
func (s *Store) encodeAnnouncement(_, key string) []byte {
	s.mu.Lock()
	a := &meshpb.Announcement{Entry: s.live.Entry(key), Index: s.live.Index()}
	if o := s.overlay[key]; o != nil {
		a = &meshpb.Announcement{Entry: o.Entry, Provisional: o.provisional, Index: o.index}
	}
	s.mu.Unlock()
	if a.Entry == nil {
		return nil
	}
	b, _ := proto.Marshal(&meshpb.Announcements{Announcements: []*meshpb.Announcement{a}}) // see addOverlay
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
			// Raft brings whatever is dropped here. The slack covers nodes that fill a table at the same time.
			if t := s.tableOf(e.Key); t == nil || t.exceeds(e, 2) {
				continue
			}
			if s.addOverlay(&overlayEntry{Entry: e, source: peer, provisional: a.Provisional, index: a.Index}) {
				refresh(e.Key)
			}
		}
	})
}
