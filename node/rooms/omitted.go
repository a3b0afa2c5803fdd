package rooms

import (
	"context"
	"time"

	"maille/node/auth"
	"maille/node/room"
	"maille/node/signal"
	"maille/node/store"
	"maille/proto/livekit"
)

// omittedKind stores the metadata and attributes that did not fit in a departed participant's token, keyed by
// participant sid. Entries live for as long as a client tries to rejoin. The quota is enough for all participants of a
// large node leaving at the same time. Every node holds the entries in memory. The session's record has the same data,
// but the node that a client rejoins may not have that record.
var omittedKind = store.Kind{Name: "long participant metadata", Prefix: "omitted/", MaxEntries: 20_000, MaxBytes: 64 << 20, Life: 5 * time.Minute}

// omittedTimeout is how long a join waits for its omittedKind entry, because the client can arrive before the entry has
// been replicated.
const omittedTimeout = time.Second

const (
	// maxRoomOmitted and maxRoomOmittedSize, in bytes, allow a large meeting a little more than a token holds.
	maxRoomOmitted, maxRoomOmittedSize = 2000, 16 << 20
	// reservedRoomOmitted and reservedRoomOmittedSize allow that to an ordinary meeting, or the longest metadata to one
	// participant.
	reservedRoomOmitted, reservedRoomOmittedSize = 20, 640 << 10
)

var omittedQuota = store.RoomQuota{
	Limit:   store.Amount{Entries: maxRoomOmitted, Bytes: maxRoomOmittedSize},
	Reserve: store.Amount{Entries: reservedRoomOmitted, Bytes: reservedRoomOmittedSize},
}

// roomOfOmitted reads the room from the field Name. The entries of v1.4.0 and earlier have none.
func roomOfOmitted(_ string, p *livekit.ParticipantInfo) string { return p.GetName() }

func (e env) Left(room string, p *livekit.ParticipantInfo) {
	if !auth.Long(p.Metadata, p.Attributes) {
		return
	}
	entry := &livekit.ParticipantInfo{Name: room, Metadata: p.Metadata, Attributes: p.Attributes}
	err := e.s.omitted.Check(room, p.Sid, entry)
	if err == nil {
		err = e.s.omitted.Share(p.Sid, entry)
	}
	if err != nil {
		e.s.log.Warn("failed to save long metadata for a rejoin", "identity", p.Identity, "err", err)
	}
}

// RestoreOmitted restores the metadata and attributes that did not fit in the token, by adding them to the join's
// claims.
func (s *Service) RestoreOmitted(ctx context.Context, r *room.Room, j *signal.Join) {
	c := j.Claims
	if c.Session == nil || !c.Session.Omitted {
		return
	}
	if r.Sessions.Knows(j.Identity, c.Session.Sid) {
		return // the record has the metadata and attributes
	}
	ctx, cancel := context.WithTimeout(ctx, omittedTimeout)
	defer cancel()
	if info, ok := s.omitted.Await(ctx, c.Session.Sid); ok {
		c.Metadata, c.Attributes = info.Metadata, info.Attributes
	}
}
