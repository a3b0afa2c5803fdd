package sessions

import (
	"context"
	"crypto/rand"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/emptypb"

	"maille/node/cluster"
	"maille/node/quality/sessions/part"
	"maille/placement/state"
	"maille/proto/livekit"
	pb "maille/proto/sessions"
	"maille/relay/leaky"
)

// refusalMethod hands a refused join to a node in one of the room's allowed regions.
const refusalMethod = cluster.Method[*pb.Session, *emptypb.Empty]("RecordRefusedJoin")

const (
	// One participant's refusals are recorded at this rate per second. The burst covers an SDK's retries.
	participantRefusalRate  = 1.0 / 60
	participantRefusalBurst = 10
	// All refusals of a node are recorded at this rate per second. The burst covers a large meeting that cannot start.
	refusalRate  = 2
	refusalBurst = 1000
)

// refusals limits and queues refused joins.
type refusals struct {
	each    leaky.Keyed
	all     leaky.Limiter
	foreign chan *pb.Session // those that this node must not store; the newest is dropped
}

func newRefusals() *refusals {
	return &refusals{
		each: leaky.Keyed{Rate: participantRefusalRate, Burst: participantRefusalBurst, MaxKeys: refusalBurst},
		all:  leaky.Limiter{Rate: refusalRate, Burst: refusalBurst}, foreign: make(chan *pb.Session, refusalBurst),
	}
}

// Refuse records a join that this node refused, and takes ownership of p. The identity, the room and the allowed regions
// must come from an authentic token, or anyone could write to a user's history. Refuse does not block.
func (s *Service) Refuse(p *pb.Session) {
	if s.off {
		return
	}
	now := time.Now()
	p.Sid, p.StartMs, p.EntryNode = part.RefusedPrefix+rand.Text()[:12], now.UnixMilli(), s.deps.Config.Name
	part.Sanitize(p)
	if !s.refusals.each.Take(p.Room+"\x00"+p.Identity, now) || !s.refusals.all.Take(now) {
		s.metrics.drop(droppedFlood, 1)
		return
	}
	room := s.deps.Raft.State().Room(p.Room)
	p.RoomSid = room.GetSid()
	for _, allowed := range [][]string{s.deps.Config.AllowedRegions(p.Room), room.GetSettings().GetAllowedRegions()} {
		var ok bool
		if p.AllowedRegions, ok = state.Common(p.AllowedRegions, allowed); !ok {
			s.metrics.drop(droppedResidency, 1)
			return
		}
	}
	if s.storeRefusal(p) {
		return
	}
	select {
	case s.refusals.foreign <- p:
	default:
		s.metrics.drop(droppedResidency, 1)
	}
}

func allows(regions []string, region string) bool {
	return len(regions) == 0 || slices.Contains(regions, region)
}

func (s *Service) storeRefusal(p *pb.Session) bool {
	if s.off || !allows(p.AllowedRegions, s.deps.Config.Region) {
		return false
	}
	s.Begin(p).End(livekit.DisconnectReason_JOIN_FAILURE.String())
	return true
}

func (s *Service) acceptRefusal(_ context.Context, _ cluster.Scope, p *pb.Session) (*emptypb.Empty, error) {
	if !s.storeRefusal(p) {
		return nil, cluster.ErrAbsent
	}
	return new(emptypb.Empty), nil
}

func (s *Service) forwardRefusals() {
	for {
		select {
		case <-s.ctx.Done():
			return
		case p := <-s.refusals.foreign:
			if !s.forwardRefusal(p) {
				s.metrics.drop(droppedResidency, 1)
			}
		}
	}
}

func (s *Service) forwardRefusal(p *pb.Session) bool {
	ctx, cancel := context.WithTimeout(s.ctx, nodeTimeout)
	defer cancel()
	for n := range s.deps.Raft.State().Nodes() {
		if !allows(p.AllowedRegions, n.Region) || !s.deps.Cluster.Health(n.Name).Linked() ||
			!s.deps.Cluster.Admit(n.Name, p.AllowedRegions) {
			continue
		}
		if _, err := refusalMethod.Call(ctx, s.deps.Cluster, n.Name, cluster.Scope{}, p); err == nil {
			return true
		}
	}
	return false
}
