package subtitles

import (
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"maille/node/room"
	"maille/node/store"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// La Suite Meet never deletes a dispatch. It marks the viewers of subtitles instead (see room.SubtitleViewers), and expects
// the agent to stop without them. Its dispatches are suspended rather than deleted, so that a node that stops cannot undo a
// new viewer's request to another node.

// viewerTimeout is how long subtitles continue after the last viewer has gone. It matches La Suite Meet's agent.
const viewerTimeout = 30 * time.Second

// viewedKind holds the rooms whose backend marks viewers, by room SID, with the time of the write. A node that starts
// serving a room without viewers could not otherwise tell it from one whose application does not mark them.
var viewedKind = store.Kind{
	Name: "rooms with subtitle viewers", Prefix: "transcribe/viewed/",
	MaxEntries: 200_000, MaxBytes: 32 << 20, Life: 24 * time.Hour,
}

// followsViewers reports whether a dispatch is like La Suite Meet's. Any other asks for something specific.
func followsViewers(d *livekit.AgentDispatch) bool { return d.Metadata == "" }

// markViewed stores or renews a room's entry in viewedKind, if it needs one.
func (s *Service) markViewed(r *room.Room) {
	written, ok := s.viewed.Get(r.Sid())
	if ok && s.now().Sub(written.AsTime()) > viewedKind.Life/2 || !ok && r.SubtitleViewers().Managed {
		_ = s.viewed.Put(r.Sid(), timestamppb.New(s.now())) // the next pass retries
	}
}

func (s *Service) isViewed(roomSid string) bool {
	_, ok := s.viewed.Encoded(roomSid)
	return ok
}

// unwatched reports whether the dispatches that follow viewers are suspended in a room.
func (s *Service) unwatched(r *room.Room) bool {
	v := r.SubtitleViewers()
	return !v.Present && s.deps.Cluster.Now().Sub(v.LastLeft) >= viewerTimeout && (v.Managed || s.isViewed(r.Sid()))
}

// standingDispatches returns the dispatches of a room that apply with or without viewers.
func (s *Service) standingDispatches(record *meshpb.Room) []*livekit.AgentDispatch {
	dispatches := s.agent.Dispatches(record)
	if s.isViewed(record.Sid) {
		return slices.DeleteFunc(dispatches, followsViewers)
	}
	return dispatches
}
