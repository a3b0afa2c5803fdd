// Package rebalance moves meetings away from a node that keeps shedding video. policy.Mover makes the decisions.
//
//  1. service.go: Service.Observe receives the node's load, and returns the shortage that gossip advertises.
//  2. move.go: Service.relieve offers meetings to another node, which reserves its capacity for them.
//  3. move.go: Service.move assigns the rooms to that node, so that placement prefers it, and asks the clients to
//     migrate as a drain does.
//
// A move takes about a third of the node's load. The other node must be in a region that the room allows, and in the
// same region or within 50 ms RTT. It does not move the meeting again for 5 minutes. Nothing moves without a quorum.
package rebalance

import (
	"context"
	"fmt"
	"sync"
	"time"

	"maille/mesh/view"
	"maille/node/cluster"
	"maille/node/config"
	"maille/node/feature"
	"maille/node/limits/overload"
	"maille/node/room"
	"maille/placement/policy"
	adminpb "maille/proto/admin"
	meshpb "maille/proto/mesh"
)

const (
	offerMethod cluster.Method[*meshpb.MoveOffer, *meshpb.MoveAnswer] = "OfferRooms"
	movedMethod cluster.Method[*meshpb.MoveOffer, *meshpb.MoveAnswer] = "RoomsMoved" // uses only the offer's rooms
)

// moveProblemDuration is how long maille status reports a move, so that an operator who follows an alert still sees it.
const moveProblemDuration = 10 * time.Minute

// Service sends and accepts meetings. It is safe for concurrent use.
type Service struct {
	deps   feature.Deps
	mesh   *cluster.Mesh
	rooms  func() []*room.Room
	due    chan struct{}   // wakes run
	ctx    context.Context // canceled by Leave
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu       sync.Mutex // guards the fields below
	mover    policy.Mover
	obstacle error  // why the last attempt moved nothing
	moved    uint64 // rooms
	movedTo  string
	movedAt  time.Time
}

// New returns a Service. rooms returns the rooms that are open on this node.
func New(d feature.Deps, mesh *cluster.Mesh, rooms func() []*room.Room) *Service {
	s := &Service{deps: d, mesh: mesh, rooms: rooms, due: make(chan struct{}, 1)}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	offerMethod.Serve(d.Cluster, s.answer)
	movedMethod.Serve(d.Cluster, s.notice)
	d.Problems(s.problems)
	d.Metrics(NewMetrics(s.movedRooms))
	return s
}

// Start starts moving meetings when necessary, until Leave or Close is called.
func (s *Service) Start() { s.deps.Faults.Loop(s.ctx, &s.wg, "rebalancing", s.run) }

// Leave stops a move that is in progress.
func (s *Service) Leave() { s.cancel() }

// Close implements feature.Feature.
func (s *Service) Close() error {
	s.cancel()
	s.wg.Wait()
	return nil
}

// Observe takes the node's usage, and returns the value to advertise as view.Load.Shedding. It sets sample.Shortage itself.
func (s *Service) Observe(sample policy.Sample) view.Shortage {
	switch shed := s.deps.Overload.Shedding(); {
	case shed.Level < overload.ShedFrameRate:
	case shed.Cause == overload.Bandwidth:
		sample.Shortage = view.BandwidthShortage
	default:
		sample.Shortage = view.CPUShortage
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mover.Prune(time.Now(), s.mesh.State().Room)
	shortage := s.mover.Observe(time.Now(), sample)
	if shortage == view.NoShortage {
		s.obstacle = nil
	}
	if s.mover.Due() && s.deps.Config.Current().Capacity.Overload != config.Serve {
		select {
		case s.due <- struct{}{}:
		default:
		}
	}
	return shortage
}

func (s *Service) run() {
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-s.due:
		}
		due := false // a signal that arrived during a move is outdated
		if s.locked(func() { due = s.mover.Due() }); due {
			s.setObstacle(s.relieve())
		}
	}
}

func (s *Service) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func (s *Service) setObstacle(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil && err != s.obstacle {
		s.deps.Log.Info("cannot move meetings off this overloaded node", "reason", err)
	}
	s.obstacle = err
}

func (s *Service) answer(_ context.Context, _ cluster.Scope, offer *meshpb.MoveOffer) (*meshpb.MoveAnswer, error) {
	v := s.mesh.Placement().View()
	s.mu.Lock()
	defer s.mu.Unlock()
	return &meshpb.MoveAnswer{Accepted: s.ctx.Err() == nil && s.mover.Accept(time.Now(), v, offer)}, nil
}

func (s *Service) notice(_ context.Context, _ cluster.Scope, moved *meshpb.MoveOffer) (*meshpb.MoveAnswer, error) {
	s.locked(func() { s.mover.Noticed(time.Now(), moved.Rooms) })
	return new(meshpb.MoveAnswer), nil
}

// movedRooms returns the number of rooms that this node has moved away.
func (s *Service) movedRooms() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.moved
}

func (s *Service) problems() (out []*adminpb.Problem) {
	s.mu.Lock()
	defer s.mu.Unlock()
	node := s.deps.Config.Name
	if s.obstacle != nil && s.mover.Due() {
		out = append(out, &adminpb.Problem{Node: node, Text: "cannot move meetings away: " + s.obstacle.Error()})
	}
	if time.Since(s.movedAt) < moveProblemDuration {
		out = append(out, &adminpb.Problem{
			Node: node, Text: fmt.Sprintf("was overloaded and moved meetings, the last to %s at %s", s.movedTo, s.movedAt.UTC().Format(time.RFC3339)),
			Next: "check what else runs on its machine, or add a node to its region",
		})
	}
	return out
}
