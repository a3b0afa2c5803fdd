package ingress

import (
	"cmp"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/room/events"
	"maille/node/util/redact"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

func active(state *livekit.IngressState) bool {
	return state.GetStatus() == livekit.IngressState_ENDPOINT_BUFFERING || state.GetStatus() == livekit.IngressState_ENDPOINT_PUBLISHING
}

// newer reports whether stream a supersedes b. Streams that start concurrently have the same number.
func newer(a, b *meshpb.IngressStream) bool {
	return cmp.Or(cmp.Compare(a.GetNumber(), b.GetNumber()), cmp.Compare(a.GetNode(), b.GetNode())) > 0
}

// latest returns the newest stream of an ingress, or nil.
func (s *Service) latest(id string) (out *meshpb.IngressStream) {
	for _, row := range s.streams.List(streamID(id, "")) {
		if newer(row.Value, out) {
			out = row.Value
		}
	}
	return out
}

// stateOf returns the current state of an ingress.
func (s *Service) stateOf(in *meshpb.Ingress) *livekit.IngressState {
	e := s.latest(in.Info.IngressId)
	if e == nil {
		return new(livekit.IngressState)
	}
	if h := s.deps.Cluster.Health(e.Node); !h.Alive() && active(e.State) {
		abandon(e, in.Info.Reusable, h.DownSince)
	}
	if e.State.Status == livekit.IngressState_ENDPOINT_ERROR && e.Revision != in.Revision { // an update clears the status
		e.State.Status = livekit.IngressState_ENDPOINT_INACTIVE
	}
	return e.State
}

// abandon ends a stream whose node has failed.
func abandon(e *meshpb.IngressStream, reusable bool, at time.Time) {
	e.State.Status, e.State.Error = livekit.IngressState_ENDPOINT_ERROR, "node "+e.Node+", which received the stream, has failed"
	if reusable {
		e.State.Status = livekit.IngressState_ENDPOINT_INACTIVE
	}
	e.State.EndedAt = max(at.UnixNano(), e.State.UpdatedAt)
	e.State.UpdatedAt = e.State.EndedAt
}

// describe returns an ingress as backends see it, with the given state.
func (s *Service) describe(in *meshpb.Ingress, state *livekit.IngressState) *livekit.IngressInfo {
	info := proto.CloneOf(in.Info)
	info.State = proto.CloneOf(state)
	whip := info.InputType == livekit.IngressInput_WHIP_INPUT
	info.EnableTranscoding, info.BypassTranscoding = new(!whip), whip //nolint:staticcheck // deprecated, but backends read it
	if info.InputType == livekit.IngressInput_URL_INPUT {
		info.Url = redact.URL(info.Url)
	}
	info.Url = cmp.Or(s.baseURL(info.InputType), info.Url)
	return info
}

// baseURL returns the configured URL for the encoders of an input type, or "".
func (s *Service) baseURL(input livekit.IngressInput) string {
	c := s.deps.Config.Ingress
	return map[livekit.IngressInput]string{livekit.IngressInput_RTMP_INPUT: c.RTMPBaseURL, livekit.IngressInput_WHIP_INPUT: c.WHIPBaseURL}[input]
}

const (
	eventStarted = "ingress_started"
	eventEnded   = "ingress_ended"
)

// notify sends a webhook event about a stream. Its ID is the same on any node that sends it, and changes
// when the stream is restored.
func (s *Service) notify(event string, in *meshpb.Ingress, state *livekit.IngressState) {
	info := s.describe(in, state)
	if info.StreamKey != "" {
		info.StreamKey = "{stream_key}"
	}
	id := events.ID(event, fmt.Sprint(state.ResourceId, " ", state.StartedAt))
	s.deps.Events.Publish(&livekit.WebhookEvent{Event: event, Id: id, IngressInfo: info})
}

// save writes the entry of a stream. The caller must hold writing.
func (s *Service) save(in *meshpb.Ingress, e *meshpb.IngressStream) error {
	life := streamKind.Life
	if in.Info.Reusable && !active(e.State) {
		life = endedRetention
	}
	return s.streams.PutFor(streamID(e.IngressId, e.Node), e, life)
}

// conclude records the end of a stream. A stream that a newer one has replaced sends no webhook, because backends would
// conclude that the ingress is offline. The caller must hold writing.
func (s *Service) conclude(in *meshpb.Ingress, e *meshpb.IngressStream) {
	replaced := newer(s.latest(e.IngressId), e)
	_, exists := s.ingresses.Get(e.IngressId)
	if replaced || !exists {
		s.streams.Delete(streamID(e.IngressId, e.Node))
	} else if err := s.save(in, e); err != nil {
		s.deps.Log.Error("the end of an ingress stream was not stored", "ingress", e.IngressId, "err", err)
		s.streams.Delete(streamID(e.IngressId, e.Node))
	}
	if replaced {
		return
	}
	s.notify(eventEnded, in, e.State)
	if exists {
		s.noteEnd(e)
	}
}
