package placement

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"maille/mesh/view"
	"maille/placement/policy"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// Join selects the node that will serve a participant, and creates the room if it does not exist. It returns within
// five seconds. If the request needs a leader and there is none, Join opens a provisional room, provided that the
// request allows it. Otherwise it returns an *Error of kind NO_QUORUM. That error is returned after only 2 s if it is
// clear that no leader will be elected.
func (s *Service) Join(ctx context.Context, req Request) (Assignment, error) {
	req, err := s.withDefaults(req)
	if err != nil {
		return Assignment{}, err
	}
	a, err := s.joinOnce(ctx, req, s.room(req).GetSid())
	if errors.Is(err, ErrNotFound) && !req.Existing && req.FormerSid == "" { // the room has just been deleted
		req.DeletedSid = s.log.State().Room(req.Room).GetSid()
		a, err = s.joinOnce(ctx, req, "")
	}
	if err != nil {
		return Assignment{}, err
	}
	return s.enforceRegions(ctx, a, req)
}

// room returns this node's record of the requested room, or nil if there is none or the room was deleted.
func (s *Service) room(req Request) *meshpb.Room {
	st := s.log.State()
	if room := st.Room(req.Room); room != nil && room.Sid != req.DeletedSid && !st.RoomDeleted(room.Sid) {
		return room
	}
	return nil
}

// joinOnce handles a join for one instance of the room: the one that this node knows, or a new one. All its calls to the
// leader name that instance, so that a call that a partition delays until after a deletion does not recreate the room.
func (s *Service) joinOnce(ctx context.Context, req Request, knownSid string) (Assignment, error) {
	req.Sid = cmp.Or(req.Sid, s.cfg.NewSid())
	if !req.Existing {
		req.knownSid = knownSid
	}
	if a, ok := s.joinLocally(req); ok {
		return a, nil
	}
	if req.SkipLeader {
		if a, ok := s.joinWithoutQuorum(req); ok {
			return a, nil
		}
	}
	var a Assignment
	err := s.withLeader(ctx, func(ctx context.Context, to route) (err error) {
		// Another join may have created the room in the meantime.
		var ok bool
		if a, ok = s.joinLocally(req); ok {
			return nil
		}
		if a, err = s.askLeader(ctx, to, req); req.Resume && errors.Is(err, ErrNoQuorum) {
			if a, ok = s.joinWithoutQuorum(req); ok {
				return nil
			}
		}
		return err
	}, fallback{
		early: func() bool {
			var ok bool
			a, ok = s.joinWithoutQuorum(req)
			return ok
		},
		late: func() bool {
			var ok bool
			a, ok = s.openProvisional(req)
			return ok
		},
	})
	s.CatchUp(ctx, a.index)
	return a, err
}

// joinLocally handles a join without the leader if a node in the participant's region already serves the room. If that
// node is busy or may be the next to restart, the join is left to the leader, which may choose another node in the
// region.
func (s *Service) joinLocally(req Request) (Assignment, bool) {
	room := s.room(req)
	if room == nil {
		return Assignment{}, false
	}
	leaderless := s.log.Leaderless() > 0 // joins to an existing room do not wait for an election
	rows := policy.Explain(s.View(), room, s.policyRequest(req))
	for i, row := range rows {
		good := !row.Busy() && row.Again <= rows[0].Again
		if row.Eligible() && row.Serves && (i == 0 || row.Near() && (good || leaderless && !row.Full())) {
			return s.assign(room, row.Node, row.Region), true
		}
	}
	return Assignment{}, false
}

// joinWithoutQuorum selects a node for an existing room while there is no leader to commit the assignment.
func (s *Service) joinWithoutQuorum(req Request) (Assignment, bool) {
	room := s.room(req)
	if room == nil {
		return Assignment{}, false
	}
	plan, err := policy.Join(s.View(), room, s.policyRequest(req))
	if err != nil {
		return Assignment{}, false
	}
	a := s.assign(room, plan.Node, plan.Region)
	a.Unrecorded = plan.New
	if plan.New {
		s.queue(pendingAssignment{room: req.Room, epoch: a.Epoch, region: a.Region, node: a.Node})
	}
	return a, true
}

// openProvisional opens a new room on the entry node without committing it to Raft. Any node may do this, because the
// node layer merges rooms with the same name once their nodes can reach each other.
func (s *Service) openProvisional(req Request) (Assignment, bool) {
	self, ok := s.View().Node(s.cfg.Self)
	if !req.Provisional || req.Existing || req.Entry != s.cfg.Self || s.room(req) != nil || !ok ||
		self.State != view.Serving || slices.Contains(req.Avoid, self.Name) || !state.Allowed(req.Settings, self.Region) {
		return Assignment{}, false
	}
	s.logger.Warn("no quorum: opening a provisional room", "room", req.Room)
	a := s.assign(&meshpb.Room{
		Name: req.Room, Sid: cmp.Or(req.FormerSid, req.Sid), CreatedMs: s.now().UnixMilli(), Settings: proto.CloneOf(req.Settings),
		Serving: map[string]*meshpb.NodeList{self.Region: {Nodes: []string{self.Name}}},
	}, self.Name, self.Region)
	a.Created = true
	return a, true
}

// askLeader handles the join locally if this node is the leader, and otherwise forwards it to the leader.
func (s *Service) askLeader(ctx context.Context, to route, req Request) (Assignment, error) {
	if to.node == s.cfg.Self {
		return s.joinAsLeader(ctx, req)
	}
	res, err := s.cfg.Forward.Join(ctx, to.node, &meshpb.JoinRequest{
		Room:      req.Room,
		Region:    req.Region,
		Settings:  req.Settings,
		Entry:     req.Entry,
		Avoid:     req.Avoid,
		Sid:       req.Sid,
		Existing:  req.Existing,
		FormerSid: cmp.Or(req.FormerSid, req.knownSid),
		Relay:     to.relay,
	})
	if err != nil {
		return Assignment{}, err
	}
	region, _ := state.Serving(res.GetRoom(), res.GetNode())
	a := s.assign(res.GetRoom(), res.GetNode(), region)
	a.Created, a.index = res.GetCreated(), res.GetIndex()
	return a, nil
}

// joinAsLeader handles a join on the leader. Joins to the same room from the same region are decided one at a time, so
// that the first assigns a node and the others find it. The participants of a failed node therefore stay together, and
// cost one command per room.
func (s *Service) joinAsLeader(ctx context.Context, req Request) (Assignment, error) {
	s.observations.addJoin(req.Room, s.now())
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	key := roomRegion{req.Room, policy.Region(s.cfg.View(), policy.Request{Region: req.Region, Entry: req.Entry})}
	return s.decisions.do(ctx, key, func(ctx context.Context) (Assignment, error) { return s.decide(ctx, req) })
}

// maxDecideAttempts limits the attempts at a placement decision, which is retried if the replicated state changes
// concurrently.
const maxDecideAttempts = 3

func (s *Service) decide(ctx context.Context, req Request) (a Assignment, err error) {
	for range maxDecideAttempts {
		if err := s.checkNotDeleted(ctx, req.FormerSid); err != nil {
			return Assignment{}, err
		}
		st := s.log.State()
		room := st.Room(req.Room)
		if st.RoomDeleted(room.GetSid()) { // the name is free as soon as the tombstone is committed
			if _, err := s.log.Apply(ctx, CloseCommand(room)); err != nil {
				return Assignment{}, toError(err)
			}
			err = ErrStaleEpoch
			continue
		}
		if room == nil && req.Existing {
			return Assignment{}, &Error{Kind: meshpb.Error_NOT_FOUND, Message: fmt.Sprintf("requested room does not exist: %q", req.Room)}
		}
		plan, planErr := policy.Join(s.View(), room, s.policyRequest(req))
		if planErr != nil {
			return Assignment{}, toError(planErr)
		}
		if !plan.New {
			a = s.assign(room, plan.Node, plan.Region)
			a.index = st.Index()
			return a, nil
		}
		s.countPlacement(plan.Node) // before the commit, so that concurrent decisions for other rooms see it
		var res *meshpb.Result
		res, err = s.propose(ctx, s.commandFor(req, room, plan.Region, plan.Node))
		if err != nil {
			return Assignment{}, toError(err)
		}
		if err = resultError(res); err == nil {
			a = assignment(res.GetRoom(), plan.Node, plan.Region)
			a.Created, a.index = res.GetCreated(), res.GetIndex()
			return a, nil
		}
		if errors.Is(err, ErrNotFound) { // closed concurrently
			err = ErrStaleEpoch
		} else if !errors.Is(err, ErrRegionNotAllowed) && !errors.Is(err, ErrNoNode) && !errors.Is(err, ErrStaleEpoch) {
			break
		}
	}
	return Assignment{}, err
}

// commandFor returns the command that assigns a room to a node. OpenRoom would recreate a room that is closed while the
// command is in flight, so a request for an existing room names the room's epoch instead.
func (s *Service) commandFor(req Request, room *meshpb.Room, region, node string) *meshpb.Command {
	cmd := &meshpb.Command{NowMs: s.now().UnixMilli()}
	if room != nil {
		cmd.Body = &meshpb.Command_ServeRoom{ServeRoom: &meshpb.ServeRoom{Name: req.Room, Epoch: room.GetEpoch(), Region: region, Node: node}}
		return cmd
	}
	sid := req.Sid
	if sid == "" {
		sid = s.cfg.NewSid()
	}
	cmd.Body = &meshpb.Command_OpenRoom{OpenRoom: &meshpb.OpenRoom{
		Name: req.Room, Sid: sid, Settings: proto.CloneOf(req.Settings), Region: region, Node: node,
	}}
	return cmd
}

// assign returns an assignment, and counts it towards the load of the node.
func (s *Service) assign(room *meshpb.Room, node, region string) Assignment {
	s.countPlacement(node)
	return assignment(room, node, region)
}

func assignment(room *meshpb.Room, node, region string) Assignment {
	return Assignment{
		Room:   room.GetName(),
		Sid:    room.GetSid(),
		Epoch:  room.GetEpoch(),
		Node:   node,
		Region: region,
		Record: room,
	}
}
