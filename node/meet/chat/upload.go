package chat

import (
	"cmp"
	"context"
	"errors"

	"google.golang.org/protobuf/types/known/emptypb"

	"maille/node/cluster"
	"maille/node/meet/webapi"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
)

// Nodes up to v1.2.0 do not record the chat, and their pages upload a copy of each message instead. A copy proves
// nothing, so it is only stored while such a node serves its sender.

// recordsMethod is answered by the nodes that record the chat. The others return cluster.ErrAbsent.
const recordsMethod cluster.Method[*emptypb.Empty, *emptypb.Empty] = "RecordsChat"

func confirmRecording(_ context.Context, _ cluster.Scope, q *emptypb.Empty) (*emptypb.Empty, error) {
	return q, nil
}

// upload takes the sender's name from the room, so that only a participant who may chat can add a message.
func (s *Service) upload(c *webapi.Call) (any, error) {
	var q struct {
		ID, Text, Follows string
		AgeMs             uint32 `json:"age_ms"` // since the room carried it, which decides who may read it
	}
	if err := c.Decode(&q); err != nil || q.ID == "" || max(len(q.ID), len(q.Follows)) > messageIDLimit {
		return nil, cmp.Or(err, webapi.Invalid("a message needs an ID of at most %d bytes", messageIDLimit))
	}
	if !s.api.Allows(c.Here, s.opts.Config.Region) {
		return nil, webapi.ErrRestricted
	}
	p, err := s.rooms.Get(c.Ctx, c.Here, c.Identity)
	if err != nil {
		return nil, err
	}
	if !p.Permission.GetCanPublishData() {
		return nil, webapi.ErrForbidden
	}
	_, err = recordsMethod.Call(c.Ctx, s.opts.Cluster, livekit.NodeOf(p), cluster.Scope{}, new(emptypb.Empty))
	switch {
	case err == nil:
		return nil, nil
	case !errors.Is(err, cluster.ErrAbsent):
		return nil, webapi.ErrUnavailable
	}
	earlier := s.messages(c.Here, s.meetingOf(c.Here))
	carriedMs := max(s.api.Now().UnixMilli()-int64(q.AgeMs), c.Controls.FinishedMs+1)
	return nil, s.add(c.Here, &meetpb.ChatMessage{
		Id: q.ID, Identity: p.Identity, Name: p.Name, Role: string(c.Role()), Text: q.Text,
		Follows: q.Follows, SentMs: sentAt(q.ID, q.Follows, earlier, carriedMs),
	}, earlier)
}

// sentAt dates a message before any answer whose copy has overtaken it, but after the message that it follows.
func sentAt(id, follows string, others []copied, carriedMs int64) int64 {
	earliest, latest := int64(0), carriedMs
	for _, row := range others {
		if m := row.Value; m.Id == follows {
			earliest = m.SentMs + 1
		} else if m.Follows == id {
			latest = min(latest, m.SentMs-1)
		}
	}
	return max(earliest, latest)
}
