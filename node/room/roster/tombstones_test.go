package roster

import (
	"fmt"
	"testing"
	"time"

	"maille/proto/livekit"
	roompb "maille/proto/room"
)

func fenced(sid string, fence int64) *roompb.Member {
	return &roompb.Member{Info: &livekit.ParticipantInfo{Identity: "ann", Sid: sid}, JoinedNs: fence, History: new(roompb.History)}
}

func TestTombstoneHidesStaleOwner(t *testing.T) {
	for name, tt := range map[string]struct {
		tombstone *roompb.Tombstone
		listed    bool
	}{
		"lost and back":               {&roompb.Tombstone{Member: fenced("PA_1", 2)}, true},
		"ended":                       {&roompb.Tombstone{Member: fenced("PA_1", 2), Ended: true}, false},
		"later owner was lost":        {&roompb.Tombstone{Member: fenced("PA_1", 3)}, false},
		"ended by an earlier owner":   {&roompb.Tombstone{Member: fenced("PA_1", 1), Ended: true}, true},
		"moved by an earlier owner":   {&roompb.Tombstone{Member: fenced("PA_1", 1), Ended: true, MoveToken: "token"}, false},
		"another session has ended":   {&roompb.Tombstone{Member: fenced("PA_2", 3), Ended: true}, true},
		"tombstone without a session": {new(roompb.Tombstone), true},
	} {
		r := New()
		r.Bury([]*roompb.Tombstone{tt.tombstone})
		if _, err := r.Snapshot("paris", &roompb.Roster{Members: []*roompb.Member{fenced("PA_1", 2)}}); err != nil {
			t.Fatal(err)
		}
		if listed := r.Get("ann") != nil; listed != tt.listed {
			t.Errorf("%s: listed = %v", name, listed)
		}
	}
}

func TestRelayedTombstoneKeepsItsAge(t *testing.T) {
	r, now := New(), time.Unix(1e9, 0)
	r.Bury([]*roompb.Tombstone{{Member: fenced("PA_1", 1)}})
	for hop := range 2 {
		next := New()
		next.Bury(r.Export(1<<10, func(string) bool { return false }))
		r = next
		r.Expire(now)
		r.Expire(now.Add(tombstoneRetention * 2 / 3))
		if r.Empty() != (hop == 1) {
			t.Errorf("on node %d, expired = %v", hop, r.Empty())
		}
	}
}

func TestChurnDoesNotEvictAMove(t *testing.T) {
	r := New()
	r.Bury([]*roompb.Tombstone{{Member: fenced("PA_moved", 1), Ended: true, MoveToken: "token", AgeMs: 1}})
	for i := range maxTombstones + 1 {
		r.Bury([]*roompb.Tombstone{{Member: fenced(fmt.Sprint(i), 1), Ended: true}})
	}
	if n := len(r.Records("ann", "")); n > maxTombstones || r.Tombstone("PA_moved") == nil {
		t.Errorf("%d tombstones, and the move's is %v", n, r.Tombstone("PA_moved"))
	}
}
