package exchange

import (
	"errors"
	"log/slog"
	"slices"
	"strconv"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/limits/rejection"
	"maille/node/room/roster"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	roompb "maille/proto/room"
)

// side is one of two nodes whose link never goes down. It implements Node and Room.
type side struct {
	*Exchange
	name  string
	now   *time.Time
	queue [][]byte // sent and not delivered yet
	space int      // how many more messages the channel accepts; negative if unlimited

	closed   bool
	members  []*roompb.Member
	packets  []string
	orders   []string
	renewals int
}

func (s *side) Send(_, _ string, msg []byte) error {
	if s.space == 0 {
		return errors.New("channel full")
	}
	s.space--
	s.queue = append(s.queue, msg)
	return nil
}

func (s *side) Self() string                      { return s.name }
func (s *side) Offer(_, _ string, _ []byte) error { return nil }
func (s *side) Linked(string) bool                { return true }
func (s *side) RegionOf(string) string            { return "eu" }
func (s *side) Draining(string) bool              { return false }
func (s *side) Standbys(*meshpb.Room) []string    { return nil }
func (s *side) Responsive(node string) bool       { return s.Linked(node) }
func (s *side) Gateways(nodes []string) []string  { return nodes }
func (s *side) Refuse(rejection.Reason)           {}
func (s *side) Now() time.Time                    { return *s.now }
func (s *side) Members() []*roompb.Member         { return s.members }
func (s *side) Changed(string, []roster.Change)   {}
func (s *side) Deliver(d *roompb.Data)            { s.packets = append(s.packets, string(d.Packet)) }
func (s *side) Greet(string)                      {}
func (s *side) Renewed(string)                    { s.renewals++ }
func (s *side) Forget(string)                     {}
func (s *side) Merged()                           {}

func (s *side) Message(_ string, m *roompb.RoomMessage) {
	s.orders = append(s.orders, m.GetOrder().GetIdentity())
}

func (s *side) join(identity string) {
	m := &roompb.Member{Info: &livekit.ParticipantInfo{Identity: identity, Sid: "PA_" + identity}, Version: 1}
	s.members = append(s.members, m)
	s.Report(&roompb.Roster{Members: []*roompb.Member{m}})
}

// sendData sends n numbered reliable packets and returns their contents.
func (s *side) sendData(to string, n int) (sent []string) {
	for i := range n {
		sent = append(sent, strconv.Itoa(i))
		s.SendReliable(to, &roompb.Data{Reliable: true, Packet: []byte(sent[i])}, 0)
	}
	return sent
}

type twoNodes struct {
	t    *testing.T
	now  time.Time
	a, b *side
}

func newTwoNodes(t *testing.T) *twoNodes {
	n := &twoNodes{t: t, now: time.Unix(1e9, 0)}
	record := &meshpb.Room{Name: "r", Sid: "RM_1", Epoch: 1, Serving: map[string]*meshpb.NodeList{"eu": {Nodes: []string{"a", "b"}}}}
	start := func(name string) *side {
		s := &side{name: name, now: &n.now, space: -1}
		s.Exchange = New(s, s, roster.New(), record, slog.New(slog.DiscardHandler))
		s.Place(record)
		return s
	}
	n.a, n.b = start("a"), start("b")
	n.run(time.Second)
	return n
}

// run delivers all messages and ticks once a second. Digests are sent on every tick.
func (n *twoNodes) run(d time.Duration) {
	for range d / time.Second {
		n.now = n.now.Add(time.Second)
		for _, s := range []*side{n.a, n.b} {
			if !s.closed {
				s.Tick()
				s.Digests()
			}
		}
		for len(n.a.queue)+len(n.b.queue) > 0 {
			n.deliver(n.a, n.b)
			n.deliver(n.b, n.a)
		}
	}
}

func (n *twoNodes) deliver(from, to *side) {
	queue := from.queue
	from.queue = nil
	for _, b := range queue {
		m := new(roompb.RoomMessage)
		if err := proto.Unmarshal(b, m); err != nil {
			n.t.Fatal(err)
		}
		if !to.closed {
			to.Receive(from.name, m)
		} else if answer := NotServed(b); answer != nil {
			to.queue = append(to.queue, answer)
		}
	}
}

// State converges even if the channel fills up again partway through the resynchronization. The test tries every point
// at which that can happen.
func TestStateConvergesAfterAFullChannelDrains(t *testing.T) {
	for space := range 8 {
		n := newTwoNodes(t)
		n.a.space = 3
		n.a.join("ann")
		sent := n.a.sendData("b", 1000)
		n.a.join("bob")
		n.a.Order("b", &roompb.Order{Identity: "eve", Remove: true})
		n.run(3 * time.Second)
		n.a.space = space
		n.run(3 * time.Second)
		renewals := n.a.renewals
		n.a.space = -1
		n.run(3 * time.Second)

		if !n.b.roster.Matches("a", n.a.roster.Digest("a")) || n.b.roster.Get("bob") == nil {
			t.Errorf("space %d: rosters differ", space)
		}
		if !slices.Equal(n.b.packets, sent) {
			t.Errorf("space %d: %d packets arrived, want %d in order", space, len(n.b.packets), len(sent))
		}
		if !slices.Equal(n.b.orders, []string{"eve"}) {
			t.Errorf("space %d: orders %v", space, n.b.orders)
		}
		if n.a.renewals == renewals {
			t.Errorf("space %d: the room was not asked to repeat its demand", space)
		}
		renewals = n.a.renewals + n.b.renewals
		if n.run(time.Minute); n.a.renewals+n.b.renewals != renewals {
			t.Errorf("space %d: the nodes keep resynchronizing", space)
		}
	}
}

// Reliable data resumes after the receiver's acknowledgements were refused. The sender cannot recover on its own: its
// window is full, and it has no retransmission timer on a direct link.
func TestReliableDataContinuesAfterRefusedAcknowledgements(t *testing.T) {
	n := newTwoNodes(t)
	n.b.space = 0
	sent := n.a.sendData("b", 1000)
	n.run(3 * time.Second)
	n.b.space = -1
	n.run(3 * time.Second)
	if !slices.Equal(n.b.packets, sent) {
		t.Errorf("%d packets arrived, want %d in order", len(n.b.packets), len(sent))
	}
}

func TestParticipantsAreRemovedAfterARefusedBye(t *testing.T) {
	n := newTwoNodes(t)
	n.a.join("ann")
	n.run(time.Second)
	n.a.space = 0
	n.run(2 * silenceTimeout)
	if n.b.roster.Get("ann") == nil {
		t.Fatal("silence alone removed the participant")
	}
	n.a.Close()
	n.a.closed = true
	n.run(silenceTimeout + time.Second)
	if n.b.roster.Get("ann") != nil || n.b.Serves("a") {
		t.Error("the closed node or its participant is still listed")
	}
}

func TestParticipantsAreRemovedAfterAQuickRestart(t *testing.T) {
	for _, restarted := range []bool{false, true} {
		n := newTwoNodes(t)
		n.a.join("ann")
		n.run(time.Second)
		n.a.closed = restarted
		n.b.Exchange.Linked("a")
		n.run(time.Second)
		if listed := n.b.roster.Get("ann") != nil; listed == restarted {
			t.Errorf("restarted: %v, listed: %v", restarted, listed)
		}
	}
}

func TestPendingOrdersAreLimited(t *testing.T) {
	n := newTwoNodes(t)
	n.a.space = 0
	for i := range maxPendingOrders + 1 {
		if ok := n.a.Order("b", &roompb.Order{Identity: "eve"}); ok != (i < maxPendingOrders) {
			t.Fatalf("order %d: accepted = %v", i, ok)
		}
	}
}

func TestStaleOwnerIsCorrectedByAnyPeer(t *testing.T) {
	for _, trigger := range []string{"delta", "digest"} {
		n := newTwoNodes(t)
		ann := &roompb.Member{Info: &livekit.ParticipantInfo{Identity: "ann", Sid: "PA_ann"}, History: new(roompb.History)}
		n.a.members = append(n.a.members, ann)
		n.a.Report(&roompb.Roster{Members: n.a.members})
		if trigger == "digest" {
			n.deliver(n.a, n.b)
			n.a.Digests()
		}
		n.b.roster.Bury([]*roompb.Tombstone{{Member: ann, Node: "c", MoveToken: "token", Ended: true}})
		n.deliver(n.a, n.b)
		n.deliver(n.b, n.a)
		if !n.a.roster.Stale(ann) {
			t.Errorf("after a %s, the owner does not know of the move", trigger)
		}
	}
}

func TestDataIsReplicatedOnceAcknowledged(t *testing.T) {
	n := newTwoNodes(t)
	n.a.space = 0
	n.a.sendData("b", 1)
	mark := n.a.Mark(0)
	if n.run(time.Minute); n.a.Replicated(mark) {
		t.Error("a packet that expired in the outbox counts as replicated")
	}
	n.a.space = -1
	n.a.sendData("b", 1)
	mark = n.a.Mark(0)
	if n.run(time.Minute); !n.a.Replicated(mark) {
		t.Error("an acknowledged packet does not count as replicated")
	}
}
