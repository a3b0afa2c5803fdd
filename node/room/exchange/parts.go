package exchange

import (
	"google.golang.org/protobuf/proto"

	roompb "maille/proto/room"
)

const (
	// maxPartSize limits the members in one part of a snapshot, in bytes. A link message can have 4 MiB.
	maxPartSize = 3 << 20
	// maxParts limits the parts that are kept for one snapshot. A link's channel holds 8 MiB, so a node cannot send more.
	maxParts = 4
)

// snapshotParts returns this node's snapshot, in as many parts as its size requires. The parts have consecutive versions
// that end at the current one, by which the receiver recognizes a missing one.
func (e *Exchange) snapshotParts(tombstones []*roompb.Tombstone) []*roompb.Roster {
	part := &roompb.Roster{Tombstones: tombstones}
	size := proto.Size(part)
	parts := []*roompb.Roster{part}
	for _, m := range e.room.Members() {
		n := proto.Size(m)
		if size += n; size > maxPartSize && len(part.Members) > 0 {
			part.More = true
			part, size = new(roompb.Roster), n
			parts = append(parts, part)
		}
		part.Members = append(part.Members, m)
	}
	for i, part := range parts {
		part.Version = e.version - uint64(len(parts)-1-i)
	}
	return parts
}

// assemble collects the parts of a snapshot, so that the participants in later parts do not appear to leave and rejoin.
// It returns nil while parts are missing, the whole snapshot for the last part, and any other message unchanged.
func (p *peer) assemble(m *roompb.RoomMessage) *roompb.RoomMessage {
	whole, next := p.partial, m.GetDelta()
	p.partial = nil // parts are sent back to back; after any other message, the next digest reveals the loss
	switch {
	case m.GetSnapshot().GetMore():
		p.partial = m.GetSnapshot()
		return nil
	case whole == nil || next == nil || next.Version != whole.Version+1:
		return m
	}
	whole.Version, whole.Members = next.Version, append(whole.Members, next.Members...)
	if !next.More {
		return &roompb.RoomMessage{Body: &roompb.RoomMessage_Snapshot{Snapshot: whole}}
	}
	if proto.Size(whole) <= maxParts*maxPartSize {
		p.partial = whole
	}
	return nil
}
