package ingress

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"net/netip"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/mesh/view"
	"maille/node/api"
	"maille/node/cluster"
	"maille/node/ingress/feed"
	"maille/node/limits/destination"
	"maille/node/limits/overload"
	"maille/node/room/sid"
	"maille/node/util/ffmpeg"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// createMethod asks a node to create a validated ingress. The node downloads a URL input, or returns its own URL for
// the encoder.
const createMethod cluster.Method[*meshpb.Ingress, *livekit.IngressInfo] = "CreateIngress"

func (s *Service) create(ctx context.Context, q *livekit.CreateIngressRequest) (*livekit.IngressInfo, error) {
	info := &livekit.IngressInfo{
		IngressId: sid.New("IN_"), Name: q.Name, InputType: q.InputType, Audio: q.Audio, Video: q.Video, RoomName: q.RoomName,
		ParticipantIdentity: q.ParticipantIdentity, ParticipantName: q.ParticipantName, ParticipantMetadata: q.ParticipantMetadata,
		EnableTranscoding: q.EnableTranscoding, Enabled: q.Enabled,
	}
	if q.InputType == livekit.IngressInput_URL_INPUT {
		info.Url = q.Url
	} else {
		info.Reusable, info.StreamKey = true, rand.Text()
	}
	in := &meshpb.Ingress{Info: info, Revision: rand.Text()}
	in.ApiKey, _ = api.Key(ctx)
	if err := s.check(in); err != nil {
		return nil, err
	}
	if q.InputType == livekit.IngressInput_WHIP_INPUT || s.baseURL(q.InputType) != "" {
		return s.createHere(ctx, cluster.Scope{}, in)
	}
	var refusal error
	for _, node := range s.candidates(info) {
		out, err := createMethod.Call(ctx, s.deps.Cluster, node, cluster.Scope{}, in)
		if _, unreachable := errors.AsType[*cluster.UnreachableError](err); unreachable || errors.Is(err, cluster.ErrAbsent) {
			continue
		}
		if code := status.Code(err); code != codes.FailedPrecondition && code != codes.ResourceExhausted {
			s.awaitCreated(ctx, out)
			return out, err
		}
		refusal = cmp.Or(refusal, err)
	}
	if refusal == nil {
		return nil, status.Errorf(codes.Unavailable, "no node that may serve room %q is available; retry later", info.RoomName)
	}
	return nil, refusal
}

// awaitCreated waits until an ingress that another node has created can be read on this one. info may be nil.
func (s *Service) awaitCreated(ctx context.Context, info *livekit.IngressInfo) {
	if info != nil {
		ctx, cancel := context.WithTimeout(ctx, cluster.ReachTimeout)
		defer cancel()
		s.ingresses.Await(ctx, info.IngressId)
	}
}

// candidates returns the nodes that may receive the stream of an ingress, best first: this node, which the backend has
// chosen, and then the others. For a URL input, the nodes that already serve the room come before all of them.
func (s *Service) candidates(info *livekit.IngressInfo) (nodes []string) {
	if s.checkRegion(info.RoomName) == nil {
		nodes = append(nodes, s.self)
	}
	for _, m := range s.deps.Cluster.Members().Nodes {
		if m.Name != s.self && m.State == view.Serving && s.regionLimit(info.RoomName, m.Region) == nil {
			nodes = append(nodes, m.Name)
		}
	}
	if info.InputType == livekit.IngressInput_URL_INPUT {
		serving := state.ServingNodes(s.deps.Raft.State().Room(info.RoomName))
		rank := func(node string) int {
			if slices.Contains(serving, node) {
				return 0
			}
			return 1
		}
		slices.SortStableFunc(nodes, func(a, b string) int { return rank(a) - rank(b) })
	}
	return nodes
}

// createHere serves createMethod. ErrAbsent, FailedPrecondition and ResourceExhausted mean that nothing was created.
func (s *Service) createHere(ctx context.Context, _ cluster.Scope, in *meshpb.Ingress) (_ *livekit.IngressInfo, err error) {
	info := in.GetInfo()
	if info.GetInputType() == livekit.IngressInput_URL_INPUT {
		return s.pull(ctx, in)
	}
	if info.Url, err = s.encoderURL(info.InputType); err != nil {
		return nil, err
	}
	if err := s.ingresses.Commit(ctx, info.IngressId, in); err != nil {
		return nil, err
	}
	return s.describe(in, new(livekit.IngressState)), nil
}

// encoderURL returns the URL at which encoders reach this node.
func (s *Service) encoderURL(input livekit.IngressInput) (string, error) {
	c := s.deps.Config
	switch {
	case s.baseURL(input) != "":
		return s.baseURL(input), nil
	case input == livekit.IngressInput_WHIP_INPUT:
		return "http" + strings.TrimSuffix(strings.TrimPrefix(c.SignalURL(), "ws"), "/") + "/w", nil
	case !s.serving():
		return "", cluster.ErrAbsent
	case c.Ingress.RTMP != 0:
		return "rtmp://" + c.AdvertiseAddr(c.Ingress.RTMP) + "/live", nil
	case c.Ingress.SRT != 0:
		return "srt://" + c.AdvertiseAddr(c.Ingress.SRT), nil
	}
	return "", status.Error(codes.FailedPrecondition, "RTMP input is disabled: set ingress.rtmp_port, for example to 1935, and restart the node")
}

// pull creates a URL input and starts its stream on this node.
func (s *Service) pull(ctx context.Context, in *meshpb.Ingress) (*livekit.IngressInfo, error) {
	if !s.serving() || s.deps.Overload.Admit(overload.Recording) != nil {
		return nil, cluster.ErrAbsent
	}
	if err := s.checkRegion(in.Info.RoomName); err != nil {
		return nil, err
	}
	if s.full(in.Info.IngressId, viaURL) {
		return nil, errFull
	}
	switch err := s.checkURL(ctx, s.env, in.Info.Url); {
	case destination.IsDenied(err):
		return nil, status.Errorf(codes.PermissionDenied, "url: %v", err)
	case errors.Is(err, ffmpeg.ErrMissing):
		return nil, status.Error(codes.FailedPrecondition, err.Error())
	case err != nil:
		return nil, invalid("url: %v", err)
	}
	if err := s.ingresses.Commit(ctx, in.Info.IngressId, in); err != nil {
		return nil, err
	}
	st, err := s.begin(in, viaURL, netip.Addr{})
	if err != nil {
		s.ingresses.Delete(in.Info.IngressId)
		return nil, err
	}
	out := s.describe(in, s.stateOf(in))
	st.unit.Go(nil, func() { // counted in s.wg by begin
		st.run(func() error { return st.publish(func() (feed.Source, error) { return feed.URL(in.Info.Url), nil }) })
	})
	return out, nil
}
