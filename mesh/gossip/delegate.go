package gossip

import (
	"fmt"
	"log/slog"
	"time"

	"github.com/hashicorp/memberlist"
	"google.golang.org/protobuf/proto"

	meshpb "maille/proto/mesh"
)

// delegate implements memberlist's callbacks. Most of them run under memberlist's lock, so they must not block or call
// memberlist. Some may still be called shortly after Close.
type delegate struct{ g *Gossip }

func (g *Gossip) delegates() (memberlist.Delegate, memberlist.EventDelegate, memberlist.ConflictDelegate, memberlist.AliveDelegate, memberlist.PingDelegate) {
	d := delegate{g}
	return d, d, d, d, d
}

func (d delegate) NodeMeta(int) []byte { return d.g.table.ownMeta() }

// NotifyAlive decides whether to accept a node as a member. It cannot verify that the node owns its name, because
// gossip carries no certificates. The name is verified when a connection to the node is made.
func (d delegate) NotifyAlive(n *memberlist.Node) error {
	if n.Name == d.g.cfg.Self.Name {
		return nil
	}
	_, err := decodeMeta(n.Name, n.Meta)
	if err == nil && !d.g.table.hasRoomFor(n.Name) {
		err = fmt.Errorf("gossip: the cluster has reached its limit of %d nodes", MaxNodes)
	}
	if err != nil {
		d.g.refused.Add(1)
	}
	return err
}

func (d delegate) NotifyJoin(n *memberlist.Node)   { d.update(n) }
func (d delegate) NotifyUpdate(n *memberlist.Node) { d.update(n) }

func (d delegate) update(n *memberlist.Node) {
	if n.Name == d.g.cfg.Self.Name {
		return
	}
	node, err := decodeMeta(n.Name, n.Meta)
	if err != nil {
		return // unreachable: NotifyAlive rejected it
	}
	d.g.table.setAlive(node, n.Address())
	d.g.wake(d.g.membersChanged)
}

func (d delegate) NotifyLeave(n *memberlist.Node) {
	if n.Name == d.g.cfg.Self.Name {
		return
	}
	left := d.g.table.setGone(n.Name, n.Address(), time.Now())
	d.g.rtt.forget(n.Name)
	level := slog.LevelWarn
	if left {
		level = slog.LevelInfo
	}
	d.g.log.Log(d.g.ctx, level, "gossip: node gone", "peer", n.Name, "left", left)
	d.g.wake(d.g.membersChanged)
}

// NotifyConflict is called when two nodes use one name. memberlist has already kept the
// existing node and ignored the other.
func (d delegate) NotifyConflict(existing, other *memberlist.Node) {
	if existing.Name == d.g.cfg.Self.Name {
		d.g.nameTaken.Store(&NameTakenError{Name: other.Name, Addr: other.Address()})
	}
	d.g.refused.Add(1)
	d.g.log.Warn("gossip: two nodes have the same name, ignoring the new one",
		"peer", existing.Name, "addr", existing.Address(), "newcomer", other.Address())
}

func (d delegate) NotifyMsg(b []byte) {
	l, err := decodeLoad(b)
	if err != nil {
		d.g.malformed.Add(1)
		return
	}
	if d.g.table.mergeLoad(l) {
		if err := d.g.rtt.setCoordinate(l.Node, l.Coordinate); err != nil {
			d.g.malformed.Add(1)
		}
		d.g.metricsChanged.Store(true)
		d.g.loads.put(l.Node, append([]byte(nil), b...))
	}
}

func (d delegate) GetBroadcasts(overhead, limit int) [][]byte {
	return d.g.loads.take(overhead, limit, d.g.table.size())
}

func (d delegate) LocalState(bool) []byte {
	return marshal(d.g.table.allLoads())
}

func (d delegate) MergeRemoteState(b []byte, _ bool) {
	loads, err := decodeState(b)
	if err != nil {
		d.g.malformed.Add(1)
		return
	}
	for _, l := range loads {
		if d.g.table.mergeLoad(l) {
			d.g.metricsChanged.Store(true)
		}
	}
}

func (d delegate) AckPayload() []byte { return d.g.rtt.encode() }

func (d delegate) NotifyPingComplete(n *memberlist.Node, rtt time.Duration, payload []byte) {
	if err := d.g.rtt.addSample(n.Name, rtt, payload); err != nil {
		d.g.malformed.Add(1)
		return
	}
	d.g.table.invalidate()
	d.g.metricsChanged.Store(true)
}

// marshal encodes a message built by this package. Encoding fails only for strings that are not valid UTF-8, and
// validate allows only ASCII.
func marshal(m proto.Message) []byte {
	b, err := proto.Marshal(m)
	if err != nil {
		panic(err)
	}
	return b
}

func decodeState(b []byte) ([]*meshpb.NodeLoad, error) {
	if len(b) > maxSyncState {
		return nil, fmt.Errorf("gossip: sync state too large (%d bytes)", len(b))
	}
	var s meshpb.GossipState
	if err := proto.Unmarshal(b, &s); err != nil {
		return nil, fmt.Errorf("gossip: state: %w", err)
	}
	return s.Loads, nil
}
