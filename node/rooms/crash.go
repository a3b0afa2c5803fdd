package rooms

import (
	"fmt"
	"maps"
	"time"

	"maille/node/room"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

// A room can reopen immediately after its first panic. After each further one, this node refuses it for a delay that
// doubles between these limits, so that its reconnecting clients cannot keep the node busy. They try other nodes.
const (
	minReopenDelay = time.Second
	maxReopenDelay = time.Minute
	// crashRetention is how long a room must run without a panic for the delay to be reset.
	crashRetention = 10 * time.Minute
)

// crash is the latest panic of a room on this node.
type crash struct {
	at    time.Time
	delay time.Duration
}

// create starts a room, unless it has panicked too recently. The caller holds mu.
func (rs *registry) create(record *meshpb.Room, standby bool) (r *room.Room, err error) {
	last := rs.crashes[record.Name]
	if wait := last.at.Add(last.delay).Sub(rs.env.Now()); wait > 0 {
		return nil, fmt.Errorf("rooms: room %q keeps failing on this node, and can reopen in %v", record.Name, wait.Round(time.Second))
	}
	start := room.New
	if standby {
		start = room.NewStandby
	}
	err = rs.env.Faults().Unit(fault.Room, nil, "room", record.Name).Do(func() { r = start(rs.env, record, rs.log) })
	if err != nil {
		rs.noteCrash(record.Name)
	}
	return r, err
}

// crashed forgets a room that is closing because of a panic, so that its clients reconnect to a new instance.
func (rs *registry) crashed(r *room.Room) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if s := rs.open[r.Name()]; s != nil && s.room == r {
		delete(rs.open, r.Name())
		rs.noteCrash(r.Name())
		rs.closeLater(r, livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
	}
}

// noteCrash extends a room's reopening delay. The caller holds mu.
func (rs *registry) noteCrash(name string) {
	next := crash{at: rs.env.Now()}
	maps.DeleteFunc(rs.crashes, func(_ string, c crash) bool { return next.at.Sub(c.at) > crashRetention })
	if last, again := rs.crashes[name]; again {
		next.delay = min(max(2*last.delay, minReopenDelay), maxReopenDelay)
	}
	rs.crashes[name] = next
}
