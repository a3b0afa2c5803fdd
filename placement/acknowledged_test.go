package placement

import (
	"errors"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

func (m *mesh) submit(from *node, cmd *meshpb.Command) *meshpb.Result {
	m.t.Helper()
	res, err := from.svc.Submit(m.t.Context(), cmd)
	if err != nil {
		m.t.Fatal(err)
	}
	return res
}

func TestStaleUpdatesKeepNewerMetadata(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t, "", "l1", "m1", "p1")
		defer m.close()
		leader := m.leader(3, 3)
		a := m.join(leader, "a", "p")
		update := func(id uint64, metadata string) *meshpb.Command {
			return &meshpb.Command{Id: id, Body: &meshpb.Command_UpdateRoom{UpdateRoom: &meshpb.UpdateRoom{
				Name: "a", Epoch: a.Epoch, Settings: &meshpb.RoomSettings{Metadata: metadata},
			}}}
		}
		m.submit(leader, update(1, "old"))
		m.submit(leader, update(2, "new"))
		m.shutDown(leader)
		leader = m.leader(3, 3)
		if got := m.submit(leader, update(1, "old")).Room.Settings; got.Metadata != "new" {
			t.Errorf("after a delayed duplicate: %v", got)
		}
		b, err := leader.svc.enforceRegions(t.Context(), a, Request{Room: "a", Settings: &meshpb.RoomSettings{AllowedRegions: []string{"p"}}})
		if got := b.Record.GetSettings(); err != nil || got.Metadata != "new" || len(got.AllowedRegions) != 1 {
			t.Errorf("after a join with a region limit and an old record: %v, %v", got, err)
		}
	})
}

// The deleting node fails after it has committed the tombstones.
func TestLeaderEnforcesTombstones(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t, "", "l1", "m1", "p1")
		defer m.close()
		leader := m.leader(3, 3)
		entry := m.followers(leader, true)[0]
		a, b := m.join(entry, "a", "p"), m.join(entry, "b", "p")
		m.submit(entry, &meshpb.Command{Body: &meshpb.Command_WriteEntries{WriteEntries: &meshpb.WriteEntries{Entries: []*meshpb.Entry{
			{Key: state.DeletedRoomPrefix + a.Sid, ExpiresMs: math.MaxInt64}, {Key: state.DeletedRoomPrefix + b.Sid, ExpiresMs: math.MaxInt64},
		}}}})
		if next := m.join(entry, "a", "p"); next.Sid == a.Sid {
			t.Error("a join entered the deleted room")
		}
		m.wait("closing", 2*maintenanceInterval, func() bool { return leader.raft.State().Room("b") == nil })
		for _, req := range []Request{{Room: "b", FormerSid: b.Sid}, {Room: "b", Sid: b.Sid}} {
			if _, err := entry.svc.Join(t.Context(), req); !errors.Is(err, ErrNotFound) {
				t.Errorf("%+v: %v", req, err)
			}
		}
	})
}

func TestCreatedRoomOutlivesItsNode(t *testing.T) {
	room := &meshpb.Room{Name: "a", Epoch: 1, CreatedMs: t0.UnixMilli(), Settings: &meshpb.RoomSettings{CreatedByApi: true}}
	for _, tc := range []struct {
		age             time.Duration
		visited, closes bool
	}{{time.Minute, false, false}, {time.Minute, true, true}, {defaultEmptyTimeout, false, true}} {
		o := observedFrom(t0.Add(tc.age), roomReport{node: "p1", age: tc.age, epoch: 1, visited: tc.visited})
		o.unservedSince[1] = t0
		if canClose(room, false, o) != tc.closes {
			t.Errorf("%+v", tc)
		}
	}
}
