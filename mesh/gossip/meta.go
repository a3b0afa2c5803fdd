package gossip

import (
	"fmt"
	"hash/fnv"
	"math"
	"net"
	"strconv"
	"time"

	"github.com/hashicorp/memberlist"
	"google.golang.org/protobuf/proto"

	"maille/mesh/view"
	meshpb "maille/proto/mesh"
)

// Limits on the data that a node may advertise.
const (
	maxMeta  = memberlist.MetaMaxSize // encoded size in bytes
	maxName  = 63
	maxLabel = 63  // region, incarnation and version
	maxAddr  = 200 // host:port, or the signalling URL
	maxLoad  = 256 // encoded size in bytes
	// Metadata is padded with 0 to maxPad-1 bytes, depending on the node's name, so that different nodes' records have
	// different lengths. memberlist 0.6 sorts pending broadcasts by (times sent, length, id) and restarts the ids
	// whenever its queue is empty. If two broadcasts have the same length and id, one replaces the other, which is then
	// never sent. If the lost broadcast was refuting a suspicion, a live node is declared dead.
	maxPad = 64
	// maxMetaUnpadded is the space available for metadata excluding padding, in bytes.
	maxMetaUnpadded = maxMeta - maxPad - 2
	// maxSyncState is the maximum size of a full sync, in bytes. A full sync contains the load of every member.
	maxSyncState = MaxNodes * maxLoad

	// Load values are clamped to limits that exceed any real node's capacity, so that a bogus value cannot overflow a
	// sum.
	maxCount = 1e6
	maxBits  = 1e12 // bit/s
)

// encodeMeta encodes everything about a node except its name and load.
func encodeMeta(n view.Node) ([]byte, error) {
	if err := validate(n); err != nil {
		return nil, err
	}
	f := &meshpb.NodeFacts{
		Incarnation: n.Incarnation,
		Region:      n.Region,
		Link:        n.Link,
		Cluster:     n.Cluster,
		Signal:      n.Signal,
		Version:     n.Version,
		State:       meshpb.NodeState(n.State),
		Voter:       n.Voter,
		StartedMs:   n.Started.UnixMilli(),
		Keys:        n.Keys,
		GossipKey:   n.GossipKey,
		LargeStore:  n.LargeStore,
	}
	if n := proto.Size(f); n > maxMetaUnpadded {
		return nil, fmt.Errorf("gossip: node metadata is %d bytes, but the limit is %d; use shorter addresses", n, maxMetaUnpadded)
	}
	f.Pad = pad(n.Name)
	b, err := proto.MarshalOptions{Deterministic: true}.Marshal(f)
	if err != nil {
		return nil, fmt.Errorf("gossip: encode metadata of %s: %w", n.Name, err)
	}
	return b, nil
}

// pad returns padding whose length depends on the name. Names that differ only in their last letter get different
// lengths.
func pad(name string) []byte {
	h := fnv.New32a()
	h.Write([]byte(name))
	return make([]byte, h.Sum32()%maxPad)
}

// decodeMeta decodes and validates the metadata of the named member.
func decodeMeta(name string, b []byte) (view.Node, error) {
	if len(b) > maxMeta {
		return view.Node{}, fmt.Errorf("gossip: node metadata too large (%d bytes)", len(b))
	}
	var f meshpb.NodeFacts
	if err := proto.Unmarshal(b, &f); err != nil {
		return view.Node{}, fmt.Errorf("gossip: decode node metadata: %w", err)
	}
	n := view.Node{
		Name:        name,
		Incarnation: f.Incarnation,
		Region:      f.Region,
		Link:        f.Link,
		Cluster:     f.Cluster,
		Signal:      f.Signal,
		Version:     f.Version,
		Voter:       f.Voter,
		Started:     time.UnixMilli(f.StartedMs),
		Keys:        f.Keys,
		GossipKey:   f.GossipKey,
		LargeStore:  f.LargeStore,
	}
	switch f.State {
	case meshpb.NodeState_NODE_STATE_SERVING:
		n.State = view.Serving
	case meshpb.NodeState_NODE_STATE_LEFT:
		n.State = view.Left
	default:
		// The state is from a later release. Treat it as draining, so that the node gets no new participants.
		n.State = view.Draining
	}
	return n, validate(n)
}

// validate returns an error if a node's metadata is unacceptable. The checks matter because other nodes log the
// metadata, show it to operators and dial the addresses in it.
func validate(n view.Node) error {
	if n.Name == "" {
		return fmt.Errorf("gossip: node name is required")
	}
	for _, f := range [...]struct {
		what, s string
		max     int
	}{
		{"name", n.Name, maxName},
		{"incarnation", n.Incarnation, maxLabel},
		{"region", n.Region, maxLabel},
		{"version", n.Version, maxLabel},
		{"link address", n.Link, maxAddr},
		{"cluster address", n.Cluster, maxAddr},
		{"signal URL", n.Signal, maxAddr},
	} {
		if len(f.s) > f.max {
			return fmt.Errorf("gossip: %s is %d bytes, but the limit is %d", f.what, len(f.s), f.max)
		}
		for _, c := range []byte(f.s) {
			if c <= ' ' || c > '~' {
				return fmt.Errorf("gossip: %s %q must be printable ASCII without spaces", f.what, f.s)
			}
		}
	}
	for _, addr := range [...]string{n.Link, n.Cluster} {
		if addr == "" {
			continue
		}
		_, port, err := net.SplitHostPort(addr)
		if err == nil {
			_, err = strconv.ParseUint(port, 10, 16)
		}
		if err != nil {
			return fmt.Errorf("gossip: address %q: want host:port", addr)
		}
	}
	return nil
}

// loadMessage returns the message that carries a node's load.
func loadMessage(n view.Node, version uint64) *meshpb.NodeLoad {
	return &meshpb.NodeLoad{
		Node:         n.Name,
		StartedMs:    n.Started.UnixMilli(),
		Version:      version,
		Cpu:          float32(clamp(n.Load.CPU, 1)),
		Rooms:        uint32(clamp(float64(n.Load.Rooms), maxCount)),
		Participants: uint32(clamp(float64(n.Load.Participants), maxCount)),
		Tracks:       uint32(clamp(float64(n.Load.Tracks), maxCount)),
		BitsIn:       uint64(clamp(n.Load.BitsIn, maxBits)),
		BitsOut:      uint64(clamp(n.Load.BitsOut, maxBits)),
		Bandwidth:    uint64(clamp(n.Load.Bandwidth, maxBits)),
		Busy:         n.Load.Busy,
		Memory:       float32(clamp(n.Load.Memory, 1)),
		Overload:     uint32(n.Load.Overload),
		Shedding:     uint32(n.Load.Shedding),
		CpuPool:      n.Load.CPUPool,
		Cores:        float32(clamp(n.Load.Cores, maxCount)),
		Reach:        uint32(n.Load.Reach),
	}
}

func decodeLoad(b []byte) (*meshpb.NodeLoad, error) {
	if len(b) > maxLoad {
		return nil, fmt.Errorf("gossip: load message too large (%d bytes)", len(b))
	}
	var l meshpb.NodeLoad
	if err := proto.Unmarshal(b, &l); err != nil {
		return nil, fmt.Errorf("gossip: load: %w", err)
	}
	if l.Node == "" || len(l.Node) > maxName {
		return nil, fmt.Errorf("gossip: load message has invalid node name %.80q", l.Node)
	}
	return &l, nil
}

func loadFromMessage(l *meshpb.NodeLoad) view.Load {
	return view.Load{
		CPU:          clamp(float64(l.Cpu), 1),
		Rooms:        int(clamp(float64(l.Rooms), maxCount)),
		Participants: int(clamp(float64(l.Participants), maxCount)),
		Tracks:       int(clamp(float64(l.Tracks), maxCount)),
		BitsIn:       clamp(float64(l.BitsIn), maxBits),
		BitsOut:      clamp(float64(l.BitsOut), maxBits),
		Bandwidth:    clamp(float64(l.Bandwidth), maxBits),
		Busy:         l.Busy,
		Memory:       clamp(float64(l.Memory), 1),
		Overload:     view.Overload(min(l.Overload, uint32(view.RefusesJoins))),
		Shedding:     view.Shortage(min(l.Shedding, uint32(view.BandwidthShortage))),
		CPUPool:      l.CpuPool,
		Cores:        clamp(float64(l.Cores), maxCount),
		Reach:        view.Reach(min(l.Reach, uint32(view.OnTrial))),
	}
}

// clamp limits v to the range [0, top]. It maps NaN to top, so that no participants are placed on a node with an
// unknown load.
func clamp(v, top float64) float64 {
	if math.IsNaN(v) {
		return top
	}
	return min(max(v, 0), top)
}
