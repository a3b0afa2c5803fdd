package node

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"maille/mesh/view"
	"maille/node/config"
	"maille/node/guard"
	"maille/node/signal"
	"maille/node/traces"
	"maille/placement"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// Join implements signal.Host. It asks placement which node serves the participant, and opens
// the session on that node. If a node cannot be reached, it asks for another one.
func (n *Node) Join(ctx context.Context, j *signal.Join) (signal.Session, error) {
	if err := n.revoked.check(j.Claims); err != nil {
		return nil, err
	}
	if err := n.checkJob(ctx, j); err != nil {
		return nil, err
	}
	if err := n.checkStaying(ctx, j); err != nil {
		return nil, err
	}
	if !n.joins.Take(j.Room+"\x00"+j.Identity, n.now()) {
		n.refused.Add(guard.Session)
		return nil, &signal.Error{Status: http.StatusTooManyRequests, Text: "too many joins of this participant; try again in a few seconds"}
	}
	if j.Reconnect {
		return n.rejoin(ctx, j)
	}
	if err := n.checkRoom(j.Room, ofToken(j.Claims)); err != nil {
		return nil, err
	}
	var avoid []string
	for {
		a, err := n.place(ctx, j, avoid)
		if err != nil {
			return nil, n.refuse(err)
		}
		s, err := n.openSession(ctx, j, a, false)
		if err == nil {
			return s, nil
		}
		n.log.WarnContext(ctx, "media node cannot take a participant", "room", j.Room, "media_node", a.Node, "err", err)
		if avoid = append(avoid, a.Node); len(avoid) > maxAvoid || ctx.Err() != nil {
			return nil, signal.Unavailable("the node that serves this room is not reachable; try again", err)
		}
	}
}

// One participant may join or resume joinRate times a second through this node, with bursts of
// joinBurst: each join costs two peer connections, and an update to everyone in the room.
// Clients on a bad network retry about five times in five seconds.
const (
	joinRate  = 1
	joinBurst = 10
	// joinsHeld is how many participants are counted separately: one for each session.
	joinsHeld = signal.DefaultMaxSessions
)

// maxAvoid limits the nodes that one join avoids after they failed: livekit-client waits 15 s.
const maxAvoid = 2

// openSession opens the session on the node of a. A resume fails with a *redirect if that node
// does not have the participant. takeOver prevents this: the node then continues a participant
// whose own node failed or sent it away.
func (n *Node) openSession(ctx context.Context, j *signal.Join, a placement.Assignment, takeOver bool) (signal.Session, error) {
	if j.Reconnect {
		n.suspectQuiet(a.Record)
	}
	if a.Node == n.self.Name {
		r, err := n.rooms.get(a.Record)
		if err != nil {
			return nil, err
		}
		n.rooms.recorded(n.raft.State().Room(j.Room))
		if j.Reconnect && !takeOver {
			if err := checkSeat(ctx, r, n.self.Name, j); err != nil {
				return nil, err
			}
		}
		n.restoreOmitted(ctx, r, j)
		j.TraceID = traces.ID(ctx)
		return traced(ctx, j, r.NewSession(j)), nil
	}
	ctx, cancel := context.WithTimeout(ctx, proxyOpenTimeout)
	defer cancel()
	s, err := n.dialProxy(ctx, a.Node, j, a.Record, takeOver)
	if err != nil {
		return nil, err
	}
	n.log.InfoContext(ctx, "signalling proxied", "room", j.Room, "identity", j.Identity, "media_node", a.Node)
	return s, nil
}

func (n *Node) Validate(ctx context.Context, j *signal.Join) error {
	if err := n.revoked.check(j.Claims); err != nil {
		return err
	}
	if err := n.checkJob(ctx, j); err != nil {
		return err
	}
	if err := n.checkStaying(ctx, j); err != nil {
		return err
	}
	if err := n.placement.Check(n.request(j, nil)); err != nil {
		return n.refuse(err)
	}
	return n.checkRoom(j.Room, ofToken(j.Claims))
}

// place asks placement for a node, other than those in avoid. If the room does not exist yet,
// placement creates it.
func (n *Node) place(ctx context.Context, j *signal.Join, avoid []string) (a placement.Assignment, err error) {
	ctx = traces.Start(ctx, "choose node")
	defer func() {
		traces.Describe(ctx, "media_node", a.Node)
		traces.End(ctx, err)
	}()
	req := n.request(j, avoid)
	if record := n.unrecorded(j.Room); record != nil && !slices.Contains(avoid, n.self.Name) {
		if allowed := req.Settings.AllowedRegions; !state.Within(record.Settings, allowed) {
			return placement.Assignment{}, placement.Elsewhere(j.Room, allowed)
		}
		return placement.Assignment{Room: j.Room, Sid: record.Sid, Epoch: record.Epoch, Node: n.self.Name, Region: n.self.Region, Record: record}, nil
	}
	return n.placement.Join(ctx, req)
}

func (n *Node) request(j *signal.Join, avoid []string) placement.Request {
	return placement.Request{
		Room: j.Room, Region: n.regionOf(j, avoid), Settings: roomSettings(n.cfg.Room, ofToken(j.Claims)), Entry: n.self.Name, Avoid: avoid,
		Provisional: n.cfg.WithoutQuorum == config.Serve, Resume: j.Reconnect, SkipLeader: j.Reconnect && !n.hears(n.raft.Leader()),
	}
}

// unrecorded returns the record of a room that is open here and that Raft cannot know yet: it is
// provisional, or this node knows it from another one only. Otherwise it returns nil.
func (n *Node) unrecorded(name string) *meshpb.Room {
	r := n.rooms.find(name)
	if r == nil || n.raft.State().Room(name) != nil || r.Epoch() > 0 && n.raft.Quorum() {
		return nil
	}
	return r.Record()
}

// regionOf returns the region for a client: the one that it asks for if a node serves it, else
// the one that the configuration gives its address, else that of the draining node from which it comes, else
// the region of this node.
func (n *Node) regionOf(j *signal.Join, avoid []string) string {
	all := n.gossip.Snapshot()
	if slices.Contains(all.Regions(), j.Region) {
		return j.Region
	}
	if region := n.cfg.RegionOf(j.RemoteAddr); region != "" {
		return region
	}
	for _, name := range avoid {
		if from, ok := all.Node(name); ok && from.State == view.Draining {
			return from.Region
		}
	}
	return n.self.Region
}

// refuse returns the error for the client when placement fails. Temporary failures are 503,
// because clients do not retry after a 401 or 403.
func (n *Node) refuse(err error) error {
	e, _ := errors.AsType[*placement.Error](err)
	switch {
	case errors.Is(err, placement.ErrRegionNotAllowed): // until a node there is back
		return signal.Unavailable(e.Message+"; try again", err)
	case errors.Is(err, placement.ErrRegionConflict):
		return &signal.Error{Status: http.StatusBadRequest, Text: e.Message, Err: err}
	case errors.Is(err, placement.ErrNoNode):
		return signal.Unavailable("no node can take this room now; try again", err)
	case errors.Is(err, placement.ErrNoQuorum):
		return signal.Unavailable("the cluster has no leader to open a new room; try again in a few seconds", err)
	}
	return signal.Unavailable("the room could not be placed; try again", err)
}
