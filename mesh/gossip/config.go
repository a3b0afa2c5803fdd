package gossip

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"time"

	"maille/mesh"
	"maille/mesh/view"
)

// With probes every 500 ms and a suspicion timeout of 3 probes, a dead node is detected in 2.3 s at the median and 3.3
// s at the 95th percentile, measured with 9 nodes and a 60 ms RTT. memberlist's WAN defaults take 40 s.
const (
	probeInterval  = 500 * time.Millisecond
	probeTimeout   = 250 * time.Millisecond
	suspicionMult  = 3
	suspicionMax   = 2
	gossipInterval = 100 * time.Millisecond
	// With fewer than ten nodes, memberlist's default multiplier of 4 yields so few retransmissions that a node may
	// miss a message until the next full sync.
	retransmitMult = 12
	syncInterval   = 15 * time.Second
	streamTimeout  = 5 * time.Second
	// nameReclaimAfter is how long a dead node's name stays reserved before a node at another address may use it.
	nameReclaimAfter = 10 * time.Second

	// firstJoinTimeout limits how long Start waits for the seeds.
	firstJoinTimeout = 3 * time.Second
	// leaveStepTimeout is the timeout for each of the two steps of leaving: broadcasting the Left state, and sending
	// memberlist's own leave message.
	leaveStepTimeout = 3 * time.Second
	// coalesceWindow is the window within which changes are coalesced into one OnChange call.
	coalesceWindow = 20 * time.Millisecond
	// metricsInterval is how often changes that affect only load and RTTs are broadcast and reported. They are batched
	// because these values change constantly.
	metricsInterval = time.Second

	// maxPacket is the largest datagram sent, in bytes. Some paths silently drop larger ones.
	maxPacket = 1200
	// MaxNodes is the maximum number of cluster members.
	MaxNodes = 256
)

// ErrNoKey indicates that neither Keys nor Plaintext is set. It prevents gossip from being sent unencrypted by
// accident.
var ErrNoKey = errors.New("gossip: no encryption key")

// NameTakenError indicates that a node with this name is alive at another address, or died there less than
// nameReclaimAfter ago.
type NameTakenError struct {
	Name string
	Addr string // gossip address of that node
}

func (e *NameTakenError) Error() string {
	return fmt.Sprintf("gossip: a node named %q is already in the cluster, at %s", e.Name, e.Addr)
}

// Config configures a node's gossip.
type Config struct {
	// Self is the description that this node advertises. Started distinguishes this process from an earlier one on the
	// same node; if it is zero, the current time is used.
	Self    view.Node
	Cluster string   // cluster name; packets from other clusters are ignored even if they use the same key
	Net     mesh.Net // mesh.OS if nil
	// BindAddr is the host:port to listen on, for both UDP and TCP. Port 0 picks a free one.
	BindAddr string
	// Advertise is the host:port at which other nodes can reach this node. It defaults to the bound address or, when
	// bound to all addresses, to the local address of the route to the first seed.
	Advertise string
	// Seeds lists the host:port addresses of nodes through which this node discovers the cluster. A DNS name may
	// resolve to several addresses. Seeds that are not members are retried indefinitely.
	Seeds []string
	// Remembered holds the addresses of the nodes that this node knew before it restarted, by name. They are retried
	// like nodes that have just died.
	Remembered map[string]string
	// Keys are AES keys of 16, 24 or 32 bytes. The first is used for encryption, and all are tried for decryption.
	Keys [][]byte
	// OtherKeys is called with the gossip address of a seed or dead node that shares no key with this node. It may be
	// called concurrently, and may be nil.
	OtherKeys func(addr string)
	// Plaintext allows running without Keys.
	Plaintext bool
	// OnChange is called from a single goroutine after the cluster changes. Changes in quick succession are coalesced
	// into one call. If only load or RTTs changed, it is called at most once per second. It must not call Close.
	OnChange func(view.Snapshot)
	Log      *slog.Logger // slog.Default if nil
	// Resolve looks up the addresses of a seed's DNS name. nil uses the host's resolver.
	Resolve func(ctx context.Context, host string) ([]netip.Addr, error)
}

// Stats holds cumulative counters of rejected input.
type Stats struct {
	Refused   uint64 // members over the MaxNodes limit, with invalid metadata, or with a duplicate name
	Malformed uint64 // load messages, sync states and coordinates that could not be decoded
	Dropped   uint64 // datagrams that arrived while the queue was full
	Turned    uint64 // incoming streams rejected because of maxStreams
}

// Stats returns the cumulative counters.
func (g *Gossip) Stats() Stats {
	return Stats{
		Refused:   g.refused.Load(),
		Malformed: g.malformed.Load(),
		Dropped:   g.transport.dropped.Load(),
		Turned:    g.transport.streamsRefused.Load(),
	}
}
