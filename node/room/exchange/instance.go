package exchange

import (
	"google.golang.org/protobuf/proto"

	meshpb "maille/proto/mesh"
	roompb "maille/proto/room"
)

// Instance distinguishes rooms that have the same name. Without a quorum, a node opens a provisional instance with
// epoch 0 and a random sid. All other epochs are assigned by Raft.
//
// When the nodes of two instances discover each other, the lower-ranked instance merges into the higher-ranked one: the
// room keeps its participants and adopts the other sid. Only provisional instances are merged, because Raft closes a
// room before it opens another one with the same name.
type Instance struct {
	Sid   string
	Epoch uint64
}

func instanceOf(m *roompb.RoomMessage) Instance { return Instance{Sid: m.RoomSid, Epoch: m.Epoch} }

// Above reports whether o should merge into i. Between two provisional instances, the one with the lower sid wins.
func (i Instance) Above(o Instance) bool {
	return o.Epoch == 0 && (i.Epoch > 0 || i.Sid < o.Sid)
}

// Instance returns the current instance. It is safe to call from any goroutine.
func (e *Exchange) Instance() Instance { return *e.instance.Load() }

// Detach makes the room provisional. It is called when Raft closed the room because the nodes of its participants were
// unreachable.
func (e *Exchange) Detach() {
	is := e.Instance()
	e.log.Info("room was closed while this node was unreachable; continuing as a provisional room", "sid", is.Sid, "epoch", is.Epoch)
	is.Epoch = 0
	e.setInstance(is)
}

func (e *Exchange) setInstance(is Instance) {
	e.instance.Store(&is)
	e.record = proto.CloneOf(e.record) // used until placement provides this instance's record
	e.record.Sid, e.record.Epoch = is.Sid, is.Epoch
}

func (e *Exchange) Merge(record *meshpb.Room) {
	if is := (Instance{Sid: record.Sid, Epoch: record.Epoch}); is.Above(e.Instance()) {
		e.merge(is)
	}
}

func (e *Exchange) merge(into Instance) {
	e.log.Info("merging room into another instance", "sid", e.Instance().Sid, "into", into.Sid, "epoch", into.Epoch)
	e.setInstance(into)
	for _, p := range e.peers {
		e.greet(p)
	}
	e.room.Merged()
}

// handleOtherInstance handles a message for a different instance of the room, and reports whether this node merged into
// that instance.
func (e *Exchange) handleOtherInstance(node string, m *roompb.RoomMessage) bool {
	own, theirs := e.Instance(), instanceOf(m)
	switch {
	case !theirs.Above(own) && !own.Above(theirs):
		e.log.Warn("message for another instance of the room", "peer", node, "their_epoch", m.Epoch)
	case !e.mayServe(node):
		e.admit(node) // called only to record the rejection
	case theirs.Above(own):
		e.add(node)
		e.merge(theirs)
		return true
	case m.GetWant() != nil: // the peer just opened the room or reconnected
		e.greet(e.add(node))
	}
	return false
}

// announce asks a node whether it has the room open, or another instance of it.
func (e *Exchange) announce(node string) {
	if e.ask(node, &roompb.SnapshotRequest{Answer: true}) {
		e.asked[node] = true
	}
}
