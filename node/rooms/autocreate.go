package rooms

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/cluster"
	"maille/placement"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

// Creation states whether a request may create a room when room.auto_create is off.
type Creation bool

const (
	// Implicit is for requests that only use a room.
	Implicit Creation = false
	// Explicit is for CreateRoom, and for tokens with the roomCreate grant.
	Explicit Creation = true
)

// findMethod returns a node's record of the room with the given name. The record is empty if the node has none.
const findMethod cluster.Method[*livekit.Room, *meshpb.Room] = "FindRoom"

const (
	// findTimeout limits the wait for the leader, and then for the other nodes. It allows for a ping and a call with a
	// 300 ms RTT and a lost packet.
	findTimeout = 1500 * time.Millisecond
	// A room that the leader does not know is searched for on all other nodes at most searchRate times a second, in
	// bursts of searchBurst, because any client with a token can request that.
	searchRate  = 1
	searchBurst = 10
	// maxSearched is the number of room names that the rate limiter tracks individually.
	maxSearched = 1000
)

// AutoCreates returns room.auto_create, or the value with which the room's scope overrides it.
func (s *Service) AutoCreates(room string) bool {
	if scope := s.cfg.Config.Current().Scopes.OfRoom(room); scope != nil && scope.AutoCreate != nil {
		return *scope.AutoCreate
	}
	return !s.cfg.Config.Current().Room.AutoCreate.Off
}

// requireRoom applies room.auto_create. It returns a request that cannot create a new room, or a *placement.Error if
// the room is unknown or the client comes from a deleted one.
func (s *Service) requireRoom(ctx context.Context, req placement.Request, how Creation) (placement.Request, error) {
	if s.Deleted(req.FormerSid) {
		return req, missingRoom(req.Room)
	}
	if how == Explicit || s.AutoCreates(req.Room) {
		return req, nil
	}
	record := s.knownRecord(req.Room)
	if record == nil {
		var err error
		if record, err = s.search(ctx, req.Room); err != nil {
			return req, err
		}
	}
	if record.Epoch > 0 {
		req.Existing = true
		return req, nil
	}
	// The room is provisional. The request opens another instance with its settings, and the instances merge.
	if !state.Within(record.Settings, req.Settings.GetAllowedRegions()) {
		return req, placement.Elsewhere(req.Room, req.Settings.GetAllowedRegions())
	}
	req.Settings, req.Sid = proto.CloneOf(record.Settings), record.Sid
	return req, nil
}

// knownRecord returns a room's record from the Raft state or from the room on this node, or nil.
func (s *Service) knownRecord(name string) *meshpb.Room {
	if record := s.record(name); record != nil {
		return record
	}
	if r := s.Find(name); r != nil {
		return r.Record()
	}
	return nil
}

func (s *Service) findRoom(ctx context.Context, _ cluster.Scope, q *livekit.Room) (*meshpb.Room, error) {
	if s.mesh.IsLeader() { // its denial is final
		if err := s.mesh.Raft().Settle(ctx); err != nil {
			return nil, placement.Status(err)
		}
	}
	if record := s.knownRecord(q.Name); record != nil {
		return record, nil
	}
	return new(meshpb.Room), nil
}

// search finds a room that another node has just created. It asks the leader, and then the other nodes, which may have
// opened the room without a quorum. Only the leader can confirm that a room does not exist.
func (s *Service) search(ctx context.Context, name string) (*meshpb.Room, error) {
	leader, peers := s.mesh.Raft().Leader(), s.mesh.Peers()
	denied := false
	if leader != "" {
		found, answers := s.ask(ctx, name, []string{leader})
		if found != nil {
			return found, nil
		}
		denied = answers > 0
	}
	if !denied || s.searches.Take(name, time.Now()) {
		if found, _ := s.ask(ctx, name, slices.DeleteFunc(slices.Clone(peers), func(n string) bool { return n == leader })); found != nil {
			return found, nil
		}
	}
	if !denied {
		return nil, &placement.Error{Kind: meshpb.Error_NO_QUORUM, Message: fmt.Sprintf("no leader can confirm that room %q exists; retry", name)}
	}
	return nil, missingRoom(name)
}

func missingRoom(name string) error {
	return &placement.Error{Kind: meshpb.Error_NOT_FOUND, Message: fmt.Sprintf("requested room does not exist: %q", name)}
}

// ask queries nodes concurrently. It returns the first record that it receives, and the number of answers.
func (s *Service) ask(ctx context.Context, name string, nodes []string) (found *meshpb.Room, answers int) {
	ctx, cancel := context.WithTimeout(ctx, findTimeout)
	defer cancel()
	records := make(chan *meshpb.Room, len(nodes))
	var calls sync.WaitGroup
	for _, node := range nodes {
		s.cfg.Faults.Unit(fault.Room, nil, "room", name).Go(&calls, func() {
			record, err := findMethod.Call(ctx, s.mesh.Cluster(), node, cluster.Scope{}, &livekit.Room{Name: name})
			if err != nil {
				return
			}
			if records <- record; record.Name == name {
				cancel()
			}
		})
	}
	calls.Wait()
	close(records)
	for record := range records {
		if answers++; found == nil && record.Name == name {
			found = record
		}
	}
	return found, answers
}

// checkNotClosed rejects the record of a room that this node has seen closed. A node that lags behind the leader can
// still send such a record, and opening it would bring the room back.
func (s *Service) checkNotClosed(record *meshpb.Room) error {
	st := s.mesh.State()
	if record.Epoch > 0 && record.Epoch <= st.Epoch() && st.Room(record.Name) == nil && s.Find(record.Name) == nil {
		return missingRoom(record.Name)
	}
	return nil
}
