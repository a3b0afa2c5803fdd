package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"maille/mesh/view"
	"maille/node/store"
	"maille/relay/link"
)

// Sources holds the functions that supply the values of a node's core on every scrape. They must not block on the
// network, a disk or a room.
type Sources struct {
	// Features holds the collectors that features register themselves. New adds the remaining metrics to it.
	Features *prometheus.Registry

	Rooms     func() Rooms
	OpenRooms func() OpenRooms
	// Links returns link statistics for every other node in the cluster. The value is nil for a node without a link
	// session.
	Links func() map[string]*link.Stats
	// Members gives the size of the cluster and the regions of the peers. If it is nil, peers are never grouped.
	Members func() view.Snapshot
	// Refused counts rejected link connections, by reason.
	Refused func() map[string]uint64
	// Unsent counts link packets that the socket rejected, by reason.
	Unsent func() map[string]uint64
	Totals func() map[Key]Counts
	Raft   func() Raft
	Gossip func() Gossip
	Store  Store
	// RoomState is the usage of the budget for room records, which is exported like a table of the store.
	RoomState func() []store.Usage
	Load      func() Load
	// APIFields counts the requests with unknown or unimplemented fields, by action.
	APIFields func() map[string]uint64
	// Panics counts recovered panics, by kind of unit.
	Panics   func() map[string]uint64
	Sessions func() int // open signalling connections
	// ClientUnsent counts the packets that could not be sent to clients, by reason.
	ClientUnsent func() map[string]uint64
	// ClientFallbacks is udp.Port.Fallbacks for the media port.
	ClientFallbacks func() map[string]error
	// Guards counts rejected client packets, messages and requests, by reason.
	Guards func() map[string]uint64
	// Traces counts join spans by export outcome. It is nil if no collector is configured.
	Traces func() map[string]uint64
}

// Kinds counts tracks by media kind.
type Kinds struct{ Audio, Video int }

// Add adds n tracks of the given kind, as named by relay.Kind.String.
func (k *Kinds) Add(kind string, n int) {
	if kind == "audio" {
		k.Audio += n
		return
	}
	k.Video += n
}

// Rooms holds the number of rooms, participants and tracks on a node.
type Rooms struct {
	Rooms, Participants int
	// Published tracks come from this node's clients, Relayed ones from other nodes, and
	// Subscribed ones go to this node's clients.
	Published, Relayed, Subscribed Kinds
	// Paths summarises the downlink bandwidth estimates of this node's clients.
	Paths Paths
}

// OpenRooms counts the rooms in the Raft state: all of them, and those that a node of this node's region serves.
type OpenRooms struct{ Cluster, Region int }

// Paths summarises bandwidth estimates.
type Paths struct {
	// Known is the number of clients that have an estimate. Short is the number that receive less video than they
	// requested.
	Known, Short int
	// Least and Mean are the lowest and the average estimate, in bytes per second.
	Least, Mean float64
}

// Add adds a client. estimate is in bytes per second, or 0 if the client has none.
func (p *Paths) Add(estimate float64, short bool) {
	if short {
		p.Short++
	}
	if estimate <= 0 {
		return
	}
	if p.Known++; p.Known == 1 || estimate < p.Least {
		p.Least = estimate
	}
	p.Mean += (estimate - p.Mean) / float64(p.Known)
}

// Load is how close a node is to its capacity.
type Load struct {
	CPU, Memory float64 // 0 to 1
	Level       view.Overload
	// Utilisation is that of the scarcest resource, as placement sees it.
	Utilisation float64
	// Shard is the utilisation of the busiest media shard, from 0 to 1. Loops is the number of loops that run the shards.
	Shard float64
	Loops int
	// Refused counts the work that was refused because of overload, by kind.
	Refused map[string]uint64
	// Encoders is the number of running video encoders, and EncoderLimit the number that the node admits.
	Encoders, EncoderLimit int
	Shed                   Shed
}

// Shed is the state of load shedding.
type Shed struct {
	Level int           // an overload.Shed
	Wait  time.Duration // see overload.Sample
	// Visible is the total time during which video layers were shed, by cause.
	Visible map[string]time.Duration
}

// Raft is the state of Raft on a node.
type Raft struct {
	Leader     bool          // this node is the leader
	Quorum     bool          // commits are expected to succeed
	Leaderless time.Duration // time without a known leader, 0 if there is one
	Voter      bool
	Changes    uint64 // leader changes seen by this node
	Applied    uint64 // index of the last applied log entry
	Failed     bool   // Raft has stopped on this node because of an error
}

// Store is the subset of *store.Store's methods that a scrape uses.
type Store interface {
	Format() uint32
	Pending() int
	Usage() []store.Usage
}

// Gossip is a node's view of the other nodes, as learned through gossip.
type Gossip struct {
	Members map[string]int // node count by state
	// Refused counts rejected messages by reason.
	Refused map[string]uint64
}
