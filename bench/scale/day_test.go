//go:build unix

package scale

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"maille/bench/integration"
	"maille/bench/sim"
	"maille/mesh/view"
	maille "maille/node"
	"maille/node/auth"
)

const (
	// outside is the simulated region of the clients and the webhook receiver.
	outside = "outside"
	// resolution is the interval at which the network delivers packets, so it is also the usual one-way latency.
	resolution = 10 * time.Millisecond
	// departureTimeout is as long as placement keeps a room open after a join, so that all rooms time out together.
	departureTimeout = 30 * time.Second
)

// day is a cluster of complete nodes, with its clients and a webhook receiver.
type day struct {
	*integration.Cluster
	t       *testing.T
	started time.Time
	leader  string
	regions []*region
	victim  *integration.Member // the node that will die
	dead    atomic.Bool         // whether it has

	clients  []*client
	rooms    int
	meetings context.Context // clients leave when it is done
	leaveAll context.CancelFunc
	wg       sync.WaitGroup

	mu     sync.Mutex     // guards events
	events map[string]int // the webhooks received, by type
}

type region struct {
	nodes   []*integration.Member
	clients *sim.Host
	next    atomic.Int64           // for round-robin load balancing
	standIn atomic.Pointer[region] // where the clients connect once the whole region is lost
}

func clientsHost(region int) string { return fmt.Sprint("clients-", region) }
func roomName(room int) string      { return fmt.Sprint("room-", room) }

// startCluster spreads nodes evenly over regions. Only the first nodes are seeds, as in a real deployment.
func startCluster(t *testing.T, network *sim.Network, nodes int, regions []string, change func(*maille.Options)) *day {
	d := &day{t: t, started: time.Now(), events: make(map[string]int)}
	var names []string
	for i := range nodes {
		names = append(names, fmt.Sprint(regions[i%len(regions)], "/", i/len(regions)))
	}
	d.Cluster = integration.StartOn(t, network, latency, func(o *maille.Options) {
		c := &o.Config
		c.Seeds = c.Seeds[:min(len(c.Seeds), c.BootstrapExpect)]
		c.Room.DepartureTimeoutS = uint32(departureTimeout.Seconds())
		c.Webhook.URLs = []string{"http://" + receiverIP + "/"}
		change(o)
	}, names...)
	for i, name := range regions {
		r := &region{clients: d.Net.Host(clientsHost(i), outside, fmt.Sprintf("10.2.%d.1", i))}
		for k := range (nodes - i + len(regions) - 1) / len(regions) {
			r.nodes = append(r.nodes, d.Nodes[fmt.Sprint(name, "-", k)])
		}
		d.regions = append(d.regions, r)
	}
	listener, err := d.Net.Host("receiver", outside, receiverIP).Listen("tcp", ":80")
	check(t, err)
	server := &http.Server{Handler: http.HandlerFunc(d.receive)}
	d.wg.Go(func() { _ = server.Serve(listener) })
	d.meetings, d.leaveAll = context.WithCancel(context.Background())
	t.Cleanup(func() {
		d.leaveAll()
		_ = server.Close()
		d.wg.Wait()
	})
	return d
}

// startDay starts a cluster whose regions are equally far apart, and chooses its victim.
func startDay(t *testing.T, nodes, regions int) *day {
	var names []string
	for i := range regions {
		names = append(names, fmt.Sprintf("region%02d", i))
	}
	network := sim.New(1)
	network.Resolution(resolution)
	d := startCluster(t, network, nodes, names, func(*maille.Options) {})
	time.Sleep(settleTime)
	d.leader = d.Status(d.regions[0].nodes[0].Name).Leader
	d.victim = d.regions[0].nodes[slices.IndexFunc(d.regions[0].nodes, func(m *integration.Member) bool { return m.Name != d.leader })]
	return d
}

func (d *day) receive(w http.ResponseWriter, r *http.Request) {
	var got struct{ Event string }
	if json.NewDecoder(r.Body).Decode(&got) != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.events[got.Event]++
}

// awaitEvents waits until the receiver has one event of a type for every room.
func (d *day) awaitEvents(event string, timeout time.Duration) {
	d.t.Helper()
	got := 0
	if !poll(timeout, func() bool {
		d.mu.Lock()
		defer d.mu.Unlock()
		got = d.events[event]
		return got == d.rooms
	}) {
		d.t.Errorf("%d %s events after %v, want %d", got, event, timeout, d.rooms)
	}
}

// join starts a client in a region.
func (d *day) join(room int, r *region) {
	grants := &auth.Grants{RoomJoin: true, Room: roomName(room)}
	c := &client{host: r.clients, room: room, token: d.Token(&auth.Claims{Identity: fmt.Sprint("user-", len(d.clients)), Video: grants})}
	c.startedAt = time.Now()
	c.entry = func() string {
		r := cmp.Or(r.standIn.Load(), r)
		for {
			if m := r.nodes[int(r.next.Add(1))%len(r.nodes)]; m != d.victim || !d.dead.Load() {
				return m.Host.IP().String() + ":7880"
			}
		}
	}
	d.clients = append(d.clients, c)
	d.wg.Go(func() { c.run(d.meetings) })
}

// arrivalInterval is the time between two groups of arrivals.
const arrivalInterval = 100 * time.Millisecond

// openRooms opens rooms evenly over a period, and waits until all their participants are connected. fill joins a room's
// participants.
func (d *day) openRooms(rooms int, period time.Duration, fill func(room int)) {
	d.t.Helper()
	first, firstClient, steps := d.rooms, len(d.clients), max(1, int(period/arrivalInterval))
	for step := 1; step <= steps; step++ {
		for d.rooms < first+rooms*step/steps {
			d.rooms++
			fill(d.rooms)
		}
		time.Sleep(arrivalInterval)
	}
	d.awaitClients(d.clients[firstClient:], 5*time.Second, func(s clientStatus) bool { return s.node != "" })
	d.awaitEvents("room_started", 5*time.Second)
}

func (d *day) awaitClients(clients []*client, timeout time.Duration, ok func(clientStatus) bool) {
	d.t.Helper()
	waiting := slices.Clone(clients)
	if !poll(timeout, func() bool {
		waiting = slices.DeleteFunc(waiting, func(c *client) bool { return ok(c.current()) })
		return len(waiting) == 0
	}) {
		s := waiting[0].current()
		d.t.Fatalf("%d of %d clients are not connected after %v; one is on node %q, with the error %v", len(waiting), len(clients), timeout, s.node, s.err)
	}
}

// setNeighbours sets the state of the other nodes in the victim's region.
func (d *day) setNeighbours(state view.State) {
	for _, m := range d.regions[0].nodes {
		if m != d.victim {
			check(d.t, m.Node.Placement().SetState(d.t.Context(), state))
		}
	}
	time.Sleep(time.Second) // for the change to reach all nodes
}
