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

// omittedKind holds the metadata and attributes of departed participants that were too long for their tokens, by
// participant sid, for as long as a client tries to rejoin. The quota covers a large node whose participants all leave
// together. It is held in memory on every node.
var omittedKind = store.Kind{Name: "long participant metadata", Prefix: "omitted/", MaxEntries: 20_000, MaxBytes: 64 << 20, Life: 5 * time.Minute}

// omittedTimeout is how long a join waits for its entry, because the client can be faster than the links.
const omittedTimeout = time.Second

func (s *Service) shareOmitted(p *livekit.ParticipantInfo) {
	if !auth.Long(p.Metadata, p.Attributes) {
		return
	}
	if err := s.omitted.Share(p.Sid, &livekit.ParticipantInfo{Metadata: p.Metadata, Attributes: p.Attributes}); err != nil {
		s.log.Warn("failed to save long metadata for a rejoin", "identity", p.Identity, "err", err)
	}
}

// RestoreOmitted adds to the claims of a join whatever was too long for its token.
func (s *Service) RestoreOmitted(ctx context.Context, r *room.Room, j *signal.Join) {
	c := j.Claims
	if c.Session == nil || !c.Session.Omitted {
		return
	}
	if j.Reconnect && r.Knows(j.Identity, c.Session.Sid) {
		return // the roster has it
	}
	ctx, cancel := context.WithTimeout(ctx, omittedTimeout)
	defer cancel()
	if info, ok := s.omitted.Await(ctx, c.Session.Sid); ok {
		c.Metadata, c.Attributes = info.Metadata, info.Attributes
	}
}
