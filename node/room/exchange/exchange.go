// Package exchange implements the protocol between the nodes that serve a room.
//
// Each node reports its own participants to every other node: first a snapshot, then a delta for each change, and
// periodic digests to detect lost deltas. Package roster merges the reports. Reliable data is queued until the other
// node acknowledges it, and is relayed through an intermediate node while the direct link is down (data.go). If a link
// refuses a message because its channel is full, the two nodes resynchronize once it drains (resync.go). Unless
// documented otherwise, all functions must be called from the room's loop.
package exchange

import (
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/limits/rejection"
	"maille/node/room/roster"
	meshpb "maille/proto/mesh"
	"maille/proto/oneof"
	roompb "maille/proto/room"
)

// Node is the interface through which a room's components use their node.
type Node interface {
	Self() string
	// Send queues a message on the ordered channel of a link. It never blocks. It fails if there is no link, or if the
	// channel is full, in which case the link stays up.
	Send(node, channel string, msg []byte) error
	// Offer queues a best-effort message. Newer messages may displace older ones. It never blocks.
	Offer(node, channel string, msg []byte) error
	Linked(node string) bool
	// Responsive reports whether a node is linked and responsive.
	Responsive(node string) bool
	Draining(node string) bool
	// Standbys returns the responsive nodes that may keep a copy of a room's records, in order of preference.
	Standbys(record *meshpb.Room) []string
	// RegionOf returns the region of a node, or "" if it is unknown.
	RegionOf(node string) string
	// Gateways sorts the nodes of a region by preference. The first reachable node is the region's gateway.
	Gateways(nodes []string) []string
	Refuse(why rejection.Reason)
	Now() time.Time
}

type Room interface {
	Members() []*roompb.Member
	// Changed is called with the roster changes caused by a node's report.
	Changed(node string, changes []roster.Change)
	Deliver(d *roompb.Data)
	// Message is called for messages that are neither roster reports nor data packets.
	Message(node string, m *roompb.RoomMessage)
	// Greet is called before a snapshot is sent to a node, to send what that node must have by then.
	Greet(node string)
	// Renewed is called when the link session to a node has lost messages or may have been re-established.
	Renewed(node string)
	// Forget discards the state that a node reported, other than its roster entries.
	Forget(node string)
	// Merged is called after the room has merged into another instance (see Instance).
	Merged()
}

type Exchange struct {
	node     Node
	room     Room
	roster   *roster.Roster
	log      *slog.Logger
	name     string
	instance atomic.Pointer[Instance]

	record  *meshpb.Room // latest placement record
	version uint64       // version of this node's report
	peers   map[string]*peer
	serving sync.Map // copy of the keys of peers, for other goroutines
	former  map[string]bool
	// unknown is the set of nodes that sent messages before gossip discovered them.
	unknown map[string]bool
	// asked is the set of nodes from which a snapshot has been requested.
	asked   map[string]bool
	awaited uint64 // the version that peers are to confirm
	standbyState
	// Drops counts data messages that were dropped.
	Drops struct {
		Unreachable   atomic.Uint64 // no route to the node, or no recipient there
		Expired       atomic.Uint64 // queued for too long, or the queue overflowed
		UnknownSender atomic.Uint64 // lossy packet from a participant not yet in the roster
	}
}

// peer is another node that serves the room.
type peer struct {
	node    string
	synced  bool           // the peer was sent a snapshot on the current link session, so it can receive deltas
	placed  bool           // listed in the placement record, rather than self-announced
	partial *roompb.Roster // the parts of a snapshot that have arrived so far
	// standby and serves are from the peer's latest message. confirmed is the latest version that it has confirmed.
	standby, serves bool
	confirmed       uint64
	greetings       int // sent by GreetLateNodes
	reliableData
	resyncState
}

// New returns the exchange for a room that has no local participants yet. Call Place to start it.
func New(node Node, room Room, members *roster.Roster, record *meshpb.Room, log *slog.Logger) *Exchange {
	e := &Exchange{
		node: node, room: room, roster: members, log: log, name: record.Name, record: record,
		// Initialize the version from the clock, so that versions keep increasing across a node restart.
		version: uint64(node.Now().UnixNano()),
		peers:   make(map[string]*peer), former: make(map[string]bool), unknown: make(map[string]bool), asked: make(map[string]bool),
	}
	e.opened = node.Now()
	e.recruited, e.recalled = make(map[string]time.Time), make(map[string]bool)
	e.instance.Store(&Instance{Sid: record.Sid, Epoch: record.Epoch})
	if _, err := members.Snapshot(node.Self(), &roompb.Roster{Version: e.version}); err != nil {
		panic(err) // an empty snapshot is always valid
	}
	return e
}

// Roster reports and reliable data share a channel, so that a message never arrives before the report that announces
// its sender.
const (
	ordered = "room/"
	lossy   = "lossy/"
)

// Channel returns the name of a room's ordered link channel, and LossyChannel the name of its best-effort channel.
func Channel(room string) string      { return ordered + room }
func LossyChannel(room string) string { return lossy + room }

// RoomOf returns the room that a link channel belongs to, or "" if none, and whether it is the room's lossy channel.
func RoomOf(channel string) (room string, isLossy bool) {
	if room, ok := strings.CutPrefix(channel, ordered); ok {
		return room, false
	}
	if room, ok := strings.CutPrefix(channel, lossy); ok {
		return room, true
	}
	return "", false
}

// greet starts the exchange with a node. If that node has not opened the room yet, it sends its own greeting when it
// does.
func (e *Exchange) greet(p *peer) {
	e.sendSnapshot(p)
	e.requestSnapshot(p)
}

func (e *Exchange) sendSnapshot(p *peer) { e.sendRecords(p, false) }

// sendRecords sends a snapshot. It includes the members of the other nodes if all is true, and otherwise only of those
// that may have failed.
func (e *Exchange) sendRecords(p *peer, all bool) {
	tombstones := e.roster.Export(maxRecordsSize, func(node string) bool {
		return node != e.node.Self() && (all || !e.node.Responsive(node))
	})
	again := p.synced
	p.synced = true
	e.room.Greet(p.node)
	for i, part := range e.snapshotParts(tombstones) {
		m := &roompb.RoomMessage{Body: &roompb.RoomMessage_Snapshot{Snapshot: part}}
		if i > 0 {
			m.Body = &roompb.RoomMessage_Delta{Delta: part}
		}
		if p.synced {
			e.Tell(p.node, m)
		}
	}
	if !again && p.synced {
		e.renew(p)
	}
	e.requestConfirmation(p)
}

func (e *Exchange) requestSnapshot(p *peer) {
	e.asked[p.node] = true
	e.Tell(p.node, &roompb.SnapshotRequest{Answer: true})
}

// NotServed returns the reply to msg from a node that does not serve the room, or nil if no reply was requested. It is
// safe to call from any goroutine.
func NotServed(msg []byte) []byte {
	m := new(roompb.RoomMessage)
	if proto.Unmarshal(msg, m) != nil || !m.GetWant().GetAnswer() {
		return nil
	}
	m.Body = &roompb.RoomMessage_NotServed{NotServed: &roompb.NotServed{CanStandBy: true}}
	b, _ := proto.Marshal(m) // cannot fail: m was just unmarshaled
	return b
}

// renew retransmits a peer's unacknowledged data on a new link session.
func (e *Exchange) renew(p *peer) {
	p.via = ""
	e.flush(p)
	e.room.Renewed(p.node)
}

func (e *Exchange) Report(delta *roompb.Roster) []roster.Change {
	e.version++
	delta.Version = e.version
	changes, err := e.roster.Delta(e.node.Self(), delta)
	if err != nil {
		e.log.Error("local roster report rejected", "err", err)
		return nil
	}
	e.TellAll(&roompb.RoomMessage{Body: &roompb.RoomMessage_Delta{Delta: delta}})
	e.Recruit()
	return changes
}

// Digests broadcasts this node's roster digest, so that other nodes can detect a lost delta.
func (e *Exchange) Digests() { e.TellAll(e.roster.Digest(e.node.Self())) }

// Close tells the other nodes that this one no longer serves the room.
func (e *Exchange) Close() { e.TellAll(new(roompb.Bye)) }

// Tell sends a message to a node and reports whether that node serves the room.
func (e *Exchange) Tell(node string, body proto.Message) bool {
	p := e.peers[node]
	if p != nil {
		b, err := e.encode(body)
		e.send(p, b, err)
	}
	return p != nil
}

// TellAll sends a message to every node that has been sent this node's snapshot.
func (e *Exchange) TellAll(body proto.Message) {
	b, err := e.encode(body)
	for _, p := range e.peers {
		if p.synced {
			e.send(p, b, err)
		}
	}
}

// send sends an encoded message. After an error, the peer receives no deltas until it has been sent a new snapshot.
func (e *Exchange) send(p *peer, b []byte, err error) (sent bool) {
	if err == nil {
		err = e.node.Send(p.node, Channel(e.name), b)
	}
	if err != nil {
		p.synced, p.missed = false, true
		e.log.Debug("room message not sent", "peer", p.node, "err", err)
	}
	return err == nil
}

func (e *Exchange) encode(body proto.Message) ([]byte, error) {
	m, whole := body.(*roompb.RoomMessage)
	if !whole {
		m = oneof.Set(new(roompb.RoomMessage), body)
	}
	is := e.Instance()
	m.RoomSid, m.Epoch, m.Standby, m.Confirms = is.Sid, is.Epoch, e.Standby(), true
	return proto.Marshal(m)
}

// Concerns reports whether a message is for this instance of the room. It is safe to call from any goroutine.
func (e *Exchange) Concerns(m *roompb.RoomMessage) bool { return instanceOf(m) == e.Instance() }

func (e *Exchange) Receive(node string, m *roompb.RoomMessage) {
	if m.GetNotServed() != nil {
		e.handleNotServed(node)
		return
	}
	if !e.Concerns(m) && !e.handleOtherInstance(node, m) {
		return
	}
	p := e.admit(node)
	if p == nil {
		return
	}
	p.lastReceived, p.relinked, p.standby, p.serves = e.node.Now(), false, m.Standby, true
	if m = p.assemble(m); m == nil {
		return
	}
	switch b := m.Body.(type) {
	case *roompb.RoomMessage_Snapshot:
		e.report(node, e.roster.Snapshot, b.Snapshot)
		if !p.synced {
			e.sendSnapshot(p)
		}
	case *roompb.RoomMessage_Delta:
		if e.roster.Knows(node) {
			e.report(node, e.roster.Delta, b.Delta)
		} else {
			e.requestSnapshot(p)
		}
	case *roompb.RoomMessage_Digest:
		if !e.roster.Matches(node, b.Digest) {
			e.requestSnapshot(p)
		} else {
			e.correctStaleOwner(node)
		}
	case *roompb.RoomMessage_Want:
		p.synced = false // the peer may have just opened the room and missed earlier messages
		e.sendRecords(p, b.Want.GetRecall())
		if b.Want.GetRecall() {
			e.Tell(node, new(roompb.Confirmed)) // ends the answer
		}
	case *roompb.RoomMessage_Confirm:
		e.handleConfirm(p, b.Confirm)
	case *roompb.RoomMessage_Confirmed:
		e.handleConfirmed(p, b.Confirmed)
	case *roompb.RoomMessage_Forward:
		e.forward(b.Forward, false)
	case *roompb.RoomMessage_Bye:
		e.remove(node)
		e.forget(node)
		e.Recruit()
	default:
		e.receive(p, m)
	}
}

func (e *Exchange) report(node string, merge func(string, *roompb.Roster) ([]roster.Change, error), r *roompb.Roster) {
	changes, err := merge(node, r)
	if err != nil {
		e.log.Warn("roster report rejected", "peer", node, "err", err)
		return
	}
	e.room.Changed(node, changes)
	if slices.ContainsFunc(r.Members, e.roster.Stale) {
		e.correctStaleOwner(node)
	}
}
