package placement

import (
	"context"
	"maps"
	"slices"
	"time"

	"maille/mesh/view"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// reportLoop periodically reports to the leader, and commits any state of this node that is missing from Raft.
func (s *Service) reportLoop(ctx context.Context) {
	tick := time.NewTicker(reportInterval)
	defer tick.Stop()
	empty := map[uint64]time.Time{} // by room epoch: when an assigned room was first seen empty on this node
	for {
		changes := s.log.Changes()
		s.log.SetRTT(longestVoterRTT(s.cfg.View(), s.log.Servers()))
		var provisional []*meshpb.Room
		if s.cfg.Provisional != nil {
			provisional = s.cfg.Provisional()
		}
		if leader := s.log.Leader(); leader != "" && s.log.Initialised() {
			if leader != s.cfg.Self { // after a failure, the next round retries
				_ = s.withCommitTimeout(ctx, func(ctx context.Context) error { return s.requestFormat(ctx, leader) })
			}
			s.recordProvisional(ctx, provisional)
			s.report(ctx, leader, empty)
			s.flushPending(ctx)
			s.syncOwnState(ctx)
		}
		select {
		case <-tick.C:
		case <-changes:
		case <-ctx.Done():
			return
		}
	}
}

// report sends the leader the number of participants in every room on this node. Rooms that are
// assigned to this node, but that no participant has reached yet, are reported as empty.
func (s *Service) report(ctx context.Context, leader string, empty map[uint64]time.Time) {
	st, now := s.log.State(), s.now()
	var rooms []*meshpb.RoomReport
	if s.cfg.Rooms != nil {
		rooms = s.cfg.Rooms()
	}
	reported := map[string]bool{}
	for _, r := range rooms {
		reported[r.GetRoom()] = true
		s.queueServing(st, r)
	}
	assigned := map[uint64]bool{}
	for room := range st.RoomsOn(s.cfg.Self) {
		if reported[room.GetName()] {
			continue
		}
		assigned[room.GetEpoch()] = true
		since, ok := empty[room.GetEpoch()]
		if !ok {
			since = now
			empty[room.GetEpoch()] = now
		}
		rooms = append(rooms, &meshpb.RoomReport{
			Room: room.GetName(), Epoch: room.GetEpoch(), EmptyForMs: now.Sub(since).Milliseconds(),
		})
	}
	for epoch := range empty {
		if !assigned[epoch] {
			delete(empty, epoch)
		}
	}
	expiring := expiringRooms(st, rooms)
	s.mu.Lock()
	s.expiring = expiring
	s.mu.Unlock()
	req := &meshpb.ReportRequest{
		Node: s.cfg.Self, Incarnation: s.log.Incarnation(), Applied: s.log.Applied(), Rooms: rooms,
	}
	if leader == s.cfg.Self {
		s.observations.addReport(req, now)
		return
	}
	err := s.withCommitTimeout(ctx, func(ctx context.Context) error {
		_, err := s.cfg.Forward.Report(ctx, leader, req)
		return err
	})
	if err != nil {
		s.logger.Debug("failed to report to the leader", "leader", leader, "err", err)
	}
}

// recordProvisional commits the rooms that were opened without a quorum, keeping their SIDs. If another node committed
// the same room first, this node is added to its serving nodes and the node layer merges the two instances.
func (s *Service) recordProvisional(ctx context.Context, rooms []*meshpb.Room) {
	self, ok := s.cfg.View().Node(s.cfg.Self)
	if !ok {
		return
	}
	commitAll(ctx, rooms, maxNodeCommits, func(ctx context.Context, room *meshpb.Room) error {
		_, err := s.Submit(ctx, &meshpb.Command{Body: &meshpb.Command_OpenRoom{OpenRoom: &meshpb.OpenRoom{
			Name: room.GetName(), Sid: room.GetSid(), Settings: room.GetSettings(), Region: self.Region, Node: self.Name,
		}}})
		s.logger.Info("committing a provisional room", "room", room.GetName(), "err", err)
		return err
	})
}

// queueServing queues this node's assignment to a room if Raft does not list it among the serving nodes. It does so only
// if the node has participants in the room's current epoch or is running a recording of the room.
func (s *Service) queueServing(st *state.State, r *meshpb.RoomReport) {
	room := st.Room(r.GetRoom())
	if r.GetParticipants() == 0 && !r.GetRecorded() || room == nil || room.GetEpoch() != r.GetEpoch() {
		return
	}
	if _, ok := state.Serving(room, s.cfg.Self); ok {
		return
	}
	self, ok := s.cfg.View().Node(s.cfg.Self)
	if !ok {
		return
	}
	s.queue(pendingAssignment{room: room.GetName(), epoch: room.GetEpoch(), region: self.Region, node: s.cfg.Self})
}

// queue adds assignments for flushPending to commit.
func (s *Service) queue(assignments ...pendingAssignment) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range assignments {
		if len(s.pending) < maxPending {
			s.pending[a.room] = a
		}
	}
}

// flushPending commits the assignments that are missing from Raft.
func (s *Service) flushPending(ctx context.Context) {
	s.mu.Lock()
	pending := slices.Collect(maps.Values(s.pending))
	clear(s.pending)
	s.mu.Unlock()
	s.queue(commitAll(ctx, pending, maxNodeCommits, func(ctx context.Context, a pendingAssignment) error {
		if _, ok := state.Serving(s.log.State().Room(a.room), a.node); ok {
			return nil // another node that placed a participant there has committed it
		}
		_, err := s.Submit(ctx, &meshpb.Command{Body: &meshpb.Command_ServeRoom{ServeRoom: &meshpb.ServeRoom{
			Name: a.room, Epoch: a.epoch, Region: a.region, Node: a.node,
		}}})
		return err
	})...)
}

// syncOwnState commits this node's state as serving if its record says otherwise, unless this process has asked to drain.
// The drain that preceded a restart can appear at any time while the log is replayed.
func (s *Service) syncOwnState(ctx context.Context) {
	rec := s.log.State().Node(s.cfg.Self)
	self, ok := s.cfg.View().Node(s.cfg.Self)
	if !ok || self.State != view.Serving || rec.GetIncarnation() != s.log.Incarnation() {
		return
	}
	if recorded := view.State(rec.GetState()); recorded == view.Serving || recorded == view.Draining && s.draining.Load() {
		return
	}
	if err := s.withCommitTimeout(ctx, func(ctx context.Context) error { return s.SetState(ctx, view.Serving) }); err != nil {
		s.logger.Warn("failed to commit the node state", "err", err)
	}
}
