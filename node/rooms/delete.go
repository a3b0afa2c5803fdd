package rooms

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/cluster"
	"maille/node/room"
	"maille/node/signal"
	"maille/node/store"
	"maille/placement"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

// deletedKind holds the tombstones of deleted rooms, by SID: the room's name, SID and epoch. A missing record alone could
// also mean that the room timed out behind a partition, in which case the meeting must continue. A tombstone lasts as long
// as a missing node remains a member of the cluster.
var deletedKind = store.Kind{Name: "deleted rooms", Prefix: state.DeletedRoomPrefix, MaxEntries: 100_000, MaxBytes: 32 << 20, Life: 24 * time.Hour}

const (
	// Beyond longTombstoneLimit tombstones, new ones last for shortTombstoneLife, which is still longer than any SDK tries
	// to reconnect. The quota then allows 120 deletions per second.
	longTombstoneLimit = 20_000
	shortTombstoneLife = 10 * time.Minute
)

// awaitDeletionMethod returns once the called node has closed the room with the given SID.
const awaitDeletionMethod cluster.Method[*livekit.Room, *livekit.Room] = "AwaitRoomDeletion"

// Deleted reports whether this node knows that the room with the given SID was deleted.
func (s *Service) Deleted(sid string) bool {
	_, ok := s.deleted.Get(sid)
	return ok
}

// MissedMove returns the token with which the server API moved a client out of a room, or "", and the mutes that the
// client has not confirmed there. It only knows of clients that have a refreshed token.
func (s *Service) MissedMove(j *signal.Join) (token string, mutes []string) {
	session := j.Claims.Session
	if session == nil {
		return "", nil
	}
	changes := (env{s}).SharedChanges(j.Room, j.Identity, cmp.Or(session.Origin, session.Sid))
	for _, t := range changes {
		token = cmp.Or(t.MoveToken, token)
	}
	return token, room.MissedMutes(changes)
}

// record returns a room's record from the Raft state, or nil if there is none or the room was deleted.
func (s *Service) record(name string) *meshpb.Room {
	if record := s.mesh.State().Room(name); record != nil && !s.Deleted(record.Sid) {
		return record
	}
	return nil
}

// Delete ends a room permanently. Once it has returned, no reachable node admits a participant to that instance. Errors are
// gRPC status errors.
func (s *Service) Delete(ctx context.Context, record *meshpb.Room) error {
	// This command names no node and changes nothing. It fails if the record is outdated, which CloseRoom cannot tell from
	// another node having closed the room because of the tombstone.
	if _, err := s.mesh.Submit(ctx, &meshpb.Command{Body: &meshpb.Command_UnserveRoom{UnserveRoom: &meshpb.UnserveRoom{
		Name: record.Name, Epoch: record.Epoch,
	}}}); err != nil {
		return placement.Status(err)
	}
	life := deletedKind.Life
	if s.deleted.Len() >= longTombstoneLimit {
		life = shortTombstoneLife
	}
	err := s.deleted.CommitFor(ctx, record.Sid, &meshpb.Room{Name: record.Name, Sid: record.Sid, Epoch: record.Epoch}, life)
	if status.Code(err) == codes.ResourceExhausted {
		s.log.Warn("deleting a room without a tombstone; a reconnecting client can reopen it", "room", record.Name, "err", err)
		return placement.Status(s.closeRecord(ctx, record))
	}
	if err != nil {
		return err
	}
	if err := s.closeRecord(ctx, record); err != nil {
		return placement.Status(err)
	}
	s.awaitDeletionEverywhere(ctx, record)
	return nil
}

// closeRecord removes a record from the Raft state, unless it is already gone.
func (s *Service) closeRecord(ctx context.Context, record *meshpb.Room) error {
	_, err := s.mesh.Submit(ctx, placement.CloseCommand(record))
	if errors.Is(err, placement.ErrNotFound) || errors.Is(err, placement.ErrStaleEpoch) {
		return nil
	}
	return err
}

// awaitDeletionEverywhere waits for the live nodes, because each admits participants from its own copy of the state.
func (s *Service) awaitDeletionEverywhere(ctx context.Context, record *meshpb.Room) {
	ctx, cancel := context.WithTimeout(ctx, cluster.ReachTimeout)
	defer cancel()
	var calls sync.WaitGroup
	for _, node := range s.mesh.OtherNodes() {
		if c := s.mesh.Cluster(); c.Health(node).Alive() {
			s.cfg.Faults.Unit(fault.APICall, nil, "room", record.Name).Go(&calls, func() {
				// A node that does not answer receives the tombstone when it is back.
				_, _ = awaitDeletionMethod.Call(ctx, c, node, cluster.Scope{}, &livekit.Room{Sid: record.Sid})
			})
		}
	}
	s.enforceDeletion(record.Sid)
	calls.Wait()
}

func (s *Service) awaitDeletion(ctx context.Context, _ cluster.Scope, q *livekit.Room) (*livekit.Room, error) {
	s.deleted.Await(ctx, q.Sid)
	s.enforceDeletion(q.Sid) // the table's watcher may not have run yet
	return new(livekit.Room), nil
}

// enforceDeletion ends what is left of a deleted room on this node.
func (s *Service) enforceDeletion(sid string) {
	tombstone, ok := s.deleted.Get(sid)
	if !ok {
		return
	}
	if earlier := s.open.end(tombstone); earlier != nil {
		_ = s.deleted.Put(earlier.Sid, earlier) // if the table is full, the connected clients have still been told
	}
	if r := s.Find(tombstone.Name); r != nil {
		s.spawn(r, func() {}, func() { r.Sessions.EndSessionsFrom(sid) })
	}
}

// end closes the local room to which a tombstone applies. That can be an earlier instance, which timed out while this node
// was partitioned and would now take the deleted room's place. In that case end returns a tombstone for it.
func (rs *registry) end(tombstone *meshpb.Room) (earlier *meshpb.Room) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	s := rs.open[tombstone.Name]
	if s == nil {
		return nil
	}
	if sid := s.room.Sid(); sid != tombstone.Sid {
		epoch := max(s.room.Epoch(), s.detachedFrom)
		if epoch == 0 || epoch >= tombstone.Epoch {
			return nil
		}
		earlier = &meshpb.Room{Name: tombstone.Name, Sid: sid, Epoch: epoch}
	}
	rs.closeDeleted(s)
	return earlier
}

// live returns the named room, or nil. It closes a deleted room instead of returning it, because a provisional room can
// merge into one at any time. The caller holds mu.
func (rs *registry) live(name string) *served {
	s := rs.open[name]
	if s != nil && rs.deleted(s.room.Sid()) {
		rs.closeDeleted(s)
		return nil
	}
	return s
}

// closeDeleted closes a deleted room. The caller holds mu.
func (rs *registry) closeDeleted(s *served) {
	delete(rs.open, s.room.Name())
	rs.log.Info("room closed", "room", s.room.Name(), "epoch", s.room.Epoch())
	rs.closeLater(s.room, livekit.DisconnectReason_ROOM_DELETED, livekit.LeaveRequest_DISCONNECT)
}
