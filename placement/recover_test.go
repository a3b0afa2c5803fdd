package placement

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"maille/placement/consensus"
	"maille/placement/state"
)

// stoppedMesh returns the data directory of three stopped nodes that have committed rooms a and b. l1 and p1 have also
// committed room c, which m1 missed.
func stoppedMesh(t *testing.T) (dir string) {
	dir = t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t, dir, "l1", "m1", "p1")
		defer m.net.Close()
		m.leader(3, 3)
		m.join(m.node("l1"), "a", "l")
		m.join(m.node("l1"), "b", "p")
		m.wait("b on m1", time.Minute, func() bool { return m.node("m1").raft.State().Room("b") != nil })
		m.kill("m1")
		m.joinWithRetry(m.node("l1"), "c", "l")
		m.wait("c on p1", time.Minute, func() bool { return m.node("p1").raft.State().Room("c") != nil })
		m.kill("l1")
		m.kill("p1")
	})
	return dir
}

func deleteStores(t *testing.T, dir string, nodes ...string) {
	t.Helper()
	for _, name := range nodes {
		if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
}

// checkOneCluster starts the three nodes and checks that they form a single cluster with three voters, contain the
// rooms in want, and can open new rooms.
func checkOneCluster(t *testing.T, dir string, want *state.State) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t, dir, "l1", "m1", "p1")
		defer m.close()
		l := m.leader(3, 3)
		a := m.join(l, "new", "p")
		for _, n := range m.up() {
			m.wait("new room on "+n.name, time.Minute, func() bool { return n.raft.State().Room("new") != nil })
			st := n.raft.State()
			if got := st.NumRooms(); got != want.NumRooms()+1 {
				t.Errorf("%s has %d rooms, want %d and the new one", n.name, got, want.NumRooms())
			}
			for room := range want.Rooms() {
				if r := st.Room(room.Name); r.GetSid() != room.Sid || r.GetEpoch() != room.Epoch || a.Epoch <= r.GetEpoch()+1 {
					t.Errorf("%s: %v, want %v; the new room has epoch %d", n.name, r, room, a.Epoch)
				}
			}
		}
	})
}

// Two of the three nodes lose their disks. The cluster recovers from the remaining node's store, even if another server
// with a longer log comes back.
func TestClusterRecoversFromOneStore(t *testing.T) {
	for name, lost := range map[string][]string{"two lost": {"l1", "p1"}, "one comes back": {"l1"}} {
		t.Run(name, func(t *testing.T) {
			dir := stoppedMesh(t)
			deleteStores(t, dir, lost...)
			for range 2 { // an operator may run the recovery twice
				before, err := consensus.Recover("m1", filepath.Join(dir, "m1"), time.Now())
				if err != nil || before.State.NumRooms() != 2 {
					t.Fatalf("recovered %+v, %v", before, err)
				}
			}
			s, err := consensus.Inspect(filepath.Join(dir, "m1"))
			if err != nil || len(s.Servers) != 1 || s.State.NumRooms() != 2 {
				t.Fatalf("stored %+v, %v", s, err)
			}
			checkOneCluster(t, dir, s.State)
		})
	}
}

// The cluster is restored from a saved state, both when all disks are lost and when one node remains.
func TestClusterRestoresSavedState(t *testing.T) {
	dir := stoppedMesh(t)
	saved, err := consensus.Inspect(filepath.Join(dir, "p1"))
	if err != nil || saved.State.NumRooms() != 3 {
		t.Fatalf("%+v, %v", saved, err)
	}
	deleteStores(t, dir, "l1", "p1")
	for _, on := range []string{"l1", "m1"} {
		if err := consensus.Restore(on, filepath.Join(dir, on), saved.State, time.Now()); err != nil {
			t.Fatal(err)
		}
		checkOneCluster(t, dir, saved.State)
		deleteStores(t, dir, "l1", "p1")
	}
}

func TestRecoverNeedsAStoppedServer(t *testing.T) {
	if _, err := consensus.Recover("m1", t.TempDir(), time.Now()); !errors.Is(err, consensus.ErrNoStore) {
		t.Errorf("empty directory: %v", err)
	}
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		m := newMesh(t, dir, "l1", "m1", "p1")
		defer m.close()
		l := m.leader(3, 3)
		store := filepath.Join(dir, l.name)
		if _, err := consensus.Recover(l.name, store, time.Now()); !errors.Is(err, consensus.ErrInUse) {
			t.Errorf("recover a running server: %v", err)
		}
		if err := consensus.Restore(l.name, store, state.New(), time.Now()); !errors.Is(err, consensus.ErrInUse) {
			t.Errorf("restore a running server: %v", err)
		}
	})
}
