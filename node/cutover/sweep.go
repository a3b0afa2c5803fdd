package cutover

import (
	"context"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"maille/node/cluster"
	"maille/node/store"
	"maille/node/util/pause"
	cutoverpb "maille/proto/cutover"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

const (
	// sweepInterval is the pause between two sweeps, each of which lists all of LiveKit's rooms. It also limits a sweep's
	// census and its writes.
	sweepInterval = 10 * time.Second
	// sweepWriters is the number of concurrent Raft writes of a sweep. At an RTT of 50 ms, they make 3,000 changes.
	sweepWriters = 16
	// reportTimeout limits the wait for the other nodes' reports.
	reportTimeout = 3 * time.Second
)

// reportMethod is absent on a node without cutover.url.
const reportMethod cluster.Method[*emptypb.Empty, *cutoverpb.Report] = "CutoverReport"

// sweepLoop runs on the leader, because a node that reaches the leader is current, and one that does not is silent.
func (s *Service) sweepLoop() {
	var p planner
	for pause.For(s.ctx, sweepInterval) {
		if s.deps.Raft.IsLeader() && s.confirm(s.ctx) {
			assignments := s.allAssignments()
			s.apply(p.plan(assignments, s.takeCensus()))
		} else {
			p = planner{}
			s.splitRooms.Store(0)
			s.livekitDown.Store(false)
		}
	}
}

func (s *Service) allAssignments() map[string]*cutoverpb.Assignment {
	all := make(map[string]*cutoverpb.Assignment)
	for _, row := range s.assignments.List("") {
		all[row.ID] = row.Value
	}
	return all
}

func (s *Service) takeCensus() census {
	ctx, cancel := context.WithTimeout(s.ctx, sweepInterval)
	defer cancel()
	c := census{started: time.Now(), clock: s.deps.Cluster.AgreedNow()}
	here := s.recordedRooms() // before the reports too, because a room can leave the Raft state and stay open
	for _, r := range s.collectReports(ctx) {
		if !r.GetCurrent() {
			c.silent = append(c.silent, r.node)
		}
		for _, room := range r.GetUnrecordedRooms() {
			here[room] = true
		}
	}
	for room := range s.recordedRooms() {
		here[room] = true
	}
	c.inUse = map[side]map[string]bool{mailleSide: here}
	inv, err := s.livekit.inventory(ctx)
	if wasDown := s.livekitDown.Swap(err != nil); err != nil {
		if !wasDown && s.ctx.Err() == nil {
			s.deps.Log.Warn("cutover: cannot list LiveKit's rooms", "err", err)
		}
		return c
	}
	c.inUse[livekitSide] = inv.inUse
	split := inv.split(here)
	if s.splitRooms.Store(int32(len(split))); len(split) > 0 {
		s.deps.Log.Error("cutover: rooms run on both sides", "rooms", len(split), "first", split[0])
	}
	return c
}

func (s *Service) recordedRooms() map[string]bool {
	names := make(map[string]bool)
	for r := range s.deps.Raft.State().Rooms() {
		names[r.Name] = true
	}
	return names
}

// apply leaves the changes that fail, or for which there is no time, to the next sweep.
func (s *Service) apply(changes []change) {
	ctx, cancel := context.WithTimeout(s.ctx, sweepInterval)
	defer cancel()
	var writers sync.WaitGroup
	for first := range min(sweepWriters, len(changes)) {
		s.deps.Faults.Unit(fault.Service, nil).Go(&writers, func() {
			for i := first; i < len(changes) && ctx.Err() == nil; i += sweepWriters {
				if err := s.applyOne(ctx, changes[i]); err != nil {
					s.deps.Log.Debug("cutover: assignment not changed", "room", changes[i].room, "err", err)
				}
			}
		})
	}
	writers.Wait()
}

func (s *Service) applyOne(ctx context.Context, c change) error {
	_, err := store.Transact(ctx, s.deps.Store, func(tx *store.Tx) (any, error) {
		if err := tx.Lock(ctx, lockSpace, c.room); err != nil {
			return nil, err
		}
		if a, _ := s.assignments.Get(c.room); !proto.Equal(a, c.old) {
			return nil, nil
		}
		return nil, s.write(ctx, tx, c.room, c.next)
	})
	return err
}

func (s *Service) report(context.Context, cluster.Scope, *emptypb.Empty) (*cutoverpb.Report, error) {
	r := &cutoverpb.Report{
		Url: s.livekit.url.String(), Current: s.current(), Refused: total(s.metrics.refused),
		Maille: s.metrics.traffic(mailleSide), Livekit: s.metrics.traffic(livekitSide),
		Workers: uint32(s.workers.Load()), SharedWorkers: uint32(s.sharedWorkers.Load()),
	}
	st := s.deps.Raft.State()
	for _, room := range s.rooms.All() {
		if st.Room(room.Name()) == nil {
			r.UnrecordedRooms = append(r.UnrecordedRooms, room.Name())
		}
	}
	return r, nil
}

// nodeReport has a nil Report if err is set.
type nodeReport struct {
	*cutoverpb.Report
	node string
	err  error
}

// collectReports asks all nodes that have not left the cluster, including this one.
func (s *Service) collectReports(ctx context.Context) (reports []nodeReport) {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	reports = []nodeReport{{node: s.deps.Cluster.Self(), err: fault.ErrPanic}}
	for n := range s.deps.Raft.State().Nodes() {
		if n.State != meshpb.NodeState_NODE_STATE_LEFT && n.Name != s.deps.Cluster.Self() {
			reports = append(reports, nodeReport{node: n.Name, err: fault.ErrPanic})
		}
	}
	var calls sync.WaitGroup
	for i := range reports {
		r := &reports[i]
		s.deps.Faults.Unit(fault.Service, nil, "peer", r.node).Go(&calls, func() {
			r.Report, r.err = reportMethod.Call(ctx, s.deps.Cluster, r.node, cluster.Scope{}, new(emptypb.Empty))
		})
	}
	calls.Wait()
	return reports
}
