package rooms

import (
	"strings"
	"time"

	"maille/node/room/changelog"
	"maille/node/store"
	roompb "maille/proto/room"
)

// changesKind holds what the server API has changed in sessions, in the memory of every node, so that the changes
// survive the loss of all nodes of a room. The ID is ORIGIN/OWNER/ROOM: a stale owner cannot overwrite a later one's entry.
// Owners renew their entries every five minutes. The quota allows a change to every participant of several full nodes.
var changesKind = store.Kind{
	Name: "participant changes", Prefix: "changes/", MaxEntries: 20_000, MaxBytes: 32 << 20, Life: 11 * time.Minute, Relay: true,
}

const (
	// maxRoomChanges and maxRoomChangesSize, in bytes, let a room change every participant of a full node.
	maxRoomChanges, maxRoomChangesSize = 5000, 4 << 20
	// reservedRoomChanges and reservedRoomChangesSize are enough for an ordinary meeting.
	reservedRoomChanges, reservedRoomChangesSize = 50, 64 << 10
)

var changesQuota = store.RoomQuota{
	Limit:   store.Amount{Entries: maxRoomChanges, Bytes: maxRoomChangesSize},
	Reserve: store.Amount{Entries: reservedRoomChanges, Bytes: reservedRoomChangesSize},
}

func roomOfChanges(id string) string {
	_, rest, _ := strings.Cut(id, "/")
	_, room, _ := strings.Cut(rest, "/")
	return room
}

func (e env) ShareChanges(room string, t *roompb.Tombstone) {
	id := changelog.Origin(t.Member) + "/" + e.Self() + "/" + room
	err := e.s.changes.Check(room, id, t)
	if err == nil {
		err = e.s.changes.Share(id, t)
	}
	if err != nil {
		e.s.log.Debug("a participant's changes are only on the room's nodes", "room", room, "err", err)
	}
}

func (e env) SharedChanges(room, identity, origin string) (out []*roompb.Tombstone) {
	for _, row := range e.s.changes.List(origin + "/") {
		if roomOfChanges(row.ID) == room && row.Value.GetMember().GetInfo().GetIdentity() == identity {
			out = append(out, row.Value)
		}
	}
	return out
}

// changesShared passes an entry to its room, in which the client may have resumed already.
func (s *Service) changesShared(id string) {
	if r := s.Find(roomOfChanges(id)); r != nil {
		if t, ok := s.changes.Get(id); ok {
			r.Sessions.ChangesShared(t.GetMember().GetInfo().GetIdentity())
		}
	}
}
