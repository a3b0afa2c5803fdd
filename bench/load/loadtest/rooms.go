package loadtest

import (
	"context"
	"net"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"maille/bench/load/result"
	adminpb "maille/proto/admin"
	"maille/proto/meshrpc"
)

// convergeTimeout is how long the nodes may take after the last fault to agree on the room records.
const convergeTimeout = 10 * time.Second

// roomRecord holds the fields of a room's record that must not change.
type roomRecord struct {
	sid   string
	epoch uint64
}

// roomCheck compares the room records before and after the faults.
type roomCheck struct{ before map[string]roomRecord }

// begin takes a snapshot of the room records once all participants have joined.
func (c *roomCheck) begin(ctx context.Context, m *mesh, joined time.Time) {
	if m == nil {
		return
	}
	for wait := time.Until(joined); c.before == nil; wait = pollInterval { // a busy node may not respond in time
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return
		}
		c.before, _ = m.leaderRooms(ctx)
	}
}

// end compares the snapshot with the records on every node. Records outlive a room's last participant for some time, so
// they still exist.
func (c *roomCheck) end(ctx context.Context, m *mesh) *result.Rooms {
	if c.before == nil {
		return nil // begin did not get a snapshot in time
	}
	limit := time.Now().Add(convergeTimeout)
	for {
		out, ok := c.compare(ctx, m)
		if ok && out == (result.Rooms{}) || time.Now().After(limit) {
			if !ok {
				return nil
			}
			return &out
		}
		select {
		case <-time.After(pollInterval):
		case <-ctx.Done():
			return nil
		}
	}
}

func (c *roomCheck) compare(ctx context.Context, m *mesh) (out result.Rooms, ok bool) {
	now, from := m.leaderRooms(ctx)
	if now == nil {
		return out, false
	}
	for name, record := range c.before {
		if now[name] != record {
			out.Lost++
		}
	}
	for _, n := range m.all() {
		if n == from || !n.alive() {
			continue
		}
		theirs, err := n.rooms(ctx)
		if err != nil {
			return out, false
		}
		out.Wrong += differences(now, theirs)
	}
	return out, true
}

// differences counts the rooms whose records differ between two nodes.
func differences(a, b map[string]roomRecord) (count int) {
	for name, record := range a {
		if b[name] != record {
			count++
		}
	}
	for name := range b {
		if _, ok := a[name]; !ok {
			count++
		}
	}
	return count
}

// leaderRooms returns the leader's room records and the leader, or nil if there is no leader.
func (m *mesh) leaderRooms(ctx context.Context) (map[string]roomRecord, *member) {
	n, err := m.leader(ctx)
	if err != nil {
		return nil, nil
	}
	rooms, err := n.rooms(ctx)
	if err != nil {
		return nil, nil
	}
	return rooms, n
}

// rooms fetches a node's room records.
func (n *member) rooms(ctx context.Context) (map[string]roomRecord, error) {
	conn, err := grpc.NewClient("passthrough:///"+n.admin, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) { return n.region.Dial(ctx, "tcp", addr) }))
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, 2*scrapeTimeout) // the node queries its peers for up to scrapeTimeout
	defer cancel()
	s, err := meshrpc.NewAdminClient(conn).Status(ctx, new(adminpb.StatusRequest)) // includes rooms with no participants on this node
	if err != nil {
		return nil, err
	}
	out := make(map[string]roomRecord)
	for _, r := range s.Rooms {
		if !r.Unrecorded {
			out[r.Name] = roomRecord{r.Sid, r.Epoch}
		}
	}
	return out, nil
}
