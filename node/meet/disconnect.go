package meet

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"maille/node/cluster"
	"maille/node/util/pause"
	meetpb "maille/proto/meet"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

// A sign-out or a revoked link is only reported as done once every reachable node has disconnected the calls that it
// ends. A node that is unreachable, or runs v1.4.0, does so when it receives the change through the store.

const (
	// endSignInsMethod takes the entries that have ended some sign-ins.
	endSignInsMethod cluster.Method[*meshpb.WriteEntries, *emptypb.Empty] = "EndSignIns"
	// endRoundsMethod takes a meeting's ID, and its first round that is not over.
	endRoundsMethod cluster.Method[*meetpb.Meeting, *emptypb.Empty] = "EndMeetingRounds"

	// disconnectTimeout is below the 5 s for which Keycloak waits for the answer to a logout.
	disconnectTimeout = 4 * time.Second
	// disconnectRetryInterval allows a participant who is migrating to arrive.
	disconnectRetryInterval = 200 * time.Millisecond
	// afterAllRounds is the round of a deleted meeting.
	afterAllRounds = math.MaxUint32
)

func (s *Service) serveDisconnects() {
	signIn := s.api.Checker.SignIn
	endSignInsMethod.Serve(s.deps.Cluster, func(ctx context.Context, _ cluster.Scope, q *meshpb.WriteEntries) (*emptypb.Empty, error) {
		return new(emptypb.Empty), s.controls.DisconnectSignedOut(ctx, signIn.Adopt(q.Entries))
	})
	endRoundsMethod.Serve(s.deps.Cluster, func(ctx context.Context, _ cluster.Scope, q *meetpb.Meeting) (*emptypb.Empty, error) {
		if m := s.api.Directory.Get(q.Id); m != nil && m.Round < q.Round {
			s.opts.CatchUp(ctx) // the old link would otherwise still admit them here
		}
		return new(emptypb.Empty), s.controls.DisconnectRounds(ctx, q.Id, q.Round)
	})
	signIn.OnEnd(func(ctx context.Context, entries []*meshpb.Entry) error {
		return onReachableNodes(ctx, s, endSignInsMethod, &meshpb.WriteEntries{Entries: entries})
	})
}

// endRounds disconnects the participants of a meeting who were admitted before a round.
func (s *Service) endRounds(ctx context.Context, id string, round uint32) error {
	s.closeRooms(ctx, id) // a node that is alone with a room, or lags behind, can miss that
	return onReachableNodes(ctx, s, endRoundsMethod, &meetpb.Meeting{Id: id, Round: round})
}

// onReachableNodes needs no quorum. It continues if the client that has caused it disconnects.
func onReachableNodes[Q proto.Message](ctx context.Context, s *Service, method cluster.Method[Q, *emptypb.Empty], q Q) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), disconnectTimeout)
	defer cancel()
	c := s.deps.Cluster
	nodes := slices.DeleteFunc(c.Nodes(), func(node string) bool { return !c.Health(node).Alive() })
	errs := make([]error, len(nodes))
	s.deps.Faults.Unit(fault.APICall, nil, "method", string(method)).Each(len(nodes), len(nodes), func(i int) {
		for errs[i] = fault.ErrPanic; ; {
			_, err := method.Call(ctx, c, nodes[i], cluster.Scope{}, q)
			_, unsent := errors.AsType[*cluster.UnreachableError](err)
			if err == nil || errors.Is(err, cluster.ErrAbsent) || unsent && !c.Health(nodes[i]).Responsive() {
				errs[i] = nil
				return
			}
			errs[i] = status.Errorf(codes.Unavailable, "node %s has not confirmed that the calls have ended: %s", nodes[i], status.Convert(err).Message())
			if !pause.For(ctx, disconnectRetryInterval) {
				return
			}
		}
	})
	return cmp.Or(errs...)
}
