package ingress

import (
	"runtime"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/limits/overload"
	"maille/node/room/sid"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// streamsPerCore limits the streams that a node decodes or demultiplexes itself. Each can run two ffmpeg processes that
// need no encoder slot, and a burst of requests would start them all before the node notices an overload.
const streamsPerCore = 16

var (
	errFull       = status.Error(codes.ResourceExhausted, "the node has reached its limit of ingress streams; retry through another node")
	errUnknownKey = status.Error(codes.Unauthenticated, "no ingress of this input type has this stream key")
	errTooOften   = status.Error(codes.ResourceExhausted, "the encoder is connecting too often; retry in a few seconds")
	errNotServing = status.Error(codes.Unavailable, "the node is starting, draining or shutting down; retry through another node")
	errDisabled   = status.Error(codes.PermissionDenied, "the ingress is disabled; enable it with UpdateIngress")
	errNoRoom     = status.Error(codes.FailedPrecondition, "the ingress has no room; set room_name with UpdateIngress")
)

// admit returns the ingress that an encoder may publish to through this node.
func (s *Service) admit(p protocol, key string) (*meshpb.Ingress, error) {
	in := s.byKey(key, p)
	switch {
	case in == nil:
		return nil, errUnknownKey
	case !s.connects.Take(in.Info.IngressId, time.Now()):
		return in, errTooOften
	case !s.serving():
		return in, errNotServing
	}
	err := s.checkEncoder(p, in.Info)
	if err != nil {
		s.recordRefusal(in, p, err)
	}
	return in, err
}

func (s *Service) checkEncoder(p protocol, info *livekit.IngressInfo) error {
	switch {
	case info.Enabled != nil && !*info.Enabled:
		return errDisabled
	case info.RoomName == "":
		return errNoRoom
	case p == viaWHIP: // the media goes to whichever node the join chooses
		return nil
	}
	if err := s.checkRegion(info.RoomName); err != nil {
		return err
	}
	if s.full(info.IngressId, p) {
		return errFull
	}
	return s.deps.Overload.Admit(overload.Join)
}

// full reports whether the node has no capacity for another stream. A stream can always replace that of its ingress.
func (s *Service) full(id string, p protocol) bool {
	n := s.Stats()
	return p != viaWHIP && s.local(id) == nil && n[string(viaRTMP)]+n[string(viaSRT)]+n[string(viaURL)] >= streamsPerCore*runtime.GOMAXPROCS(0)
}

func (s *Service) serving() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.servingLocked()
}

func (s *Service) servingLocked() bool { return s.started && !s.draining && s.ctx.Err() == nil }

// regionLimit returns the regions of a room if they exclude the given one, and nil otherwise.
func (s *Service) regionLimit(room, region string) []string {
	if settings := s.deps.Raft.State().Room(room).GetSettings(); !state.Allowed(settings, region) {
		return settings.AllowedRegions
	}
	if allowed := s.deps.Config.AllowedRegions(room); len(allowed) > 0 && !slices.Contains(allowed, region) {
		return allowed
	}
	return nil
}

func (s *Service) checkRegion(room string) error {
	if allowed := s.regionLimit(room, s.deps.Config.Region); allowed != nil {
		return status.Errorf(codes.FailedPrecondition, "room %q is restricted to %s, and node %s is in %s; use a node in one of the room's regions",
			room, strings.Join(allowed, ", "), s.self, s.deps.Config.Region)
	}
	return nil
}

// recordRefusal shows in the state of an idle ingress why its encoder was refused, since RTMP and SRT encoders display
// no reason. The retries of the encoder are not recorded.
func (s *Service) recordRefusal(in *meshpb.Ingress, p protocol, why error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	if now := s.stateOf(in); active(now) || now.Status == livekit.IngressState_ENDPOINT_ERROR && now.Error == errorText(why) {
		return
	}
	e := s.newEntry(in, p)
	e.State.Status, e.State.Error, e.State.EndedAt = livekit.IngressState_ENDPOINT_ERROR, errorText(why), e.State.StartedAt
	s.conclude(in, e)
}

// newEntry returns the entry of a stream that supersedes all known streams of its ingress.
func (s *Service) newEntry(in *meshpb.Ingress, p protocol) *meshpb.IngressStream {
	id, now := in.Info.IngressId, time.Now().UnixNano()
	return &meshpb.IngressStream{
		IngressId: id, Node: s.self, Number: s.latest(id).GetNumber() + 1, Revision: in.Revision,
		State: &livekit.IngressState{Status: livekit.IngressState_ENDPOINT_BUFFERING, ResourceId: sid.New(protocols[p].prefix), StartedAt: now, UpdatedAt: now},
	}
}
