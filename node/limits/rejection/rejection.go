// Package rejection counts rejected client traffic by reason. Most limits are defined next to the code that they protect;
// the counters here show operators which limits are being hit, and how often. A reason never identifies a client, a
// room or an address.
package rejection

import "sync/atomic"

// Reason is why a client's packet, message or request was rejected.
type Reason uint8

// Reasons, grouped by the layer that reports them.
const (
	Address     Reason = iota // datagrams from an address with no authenticated client
	Packet                    // media that failed authentication or was replayed
	Stream                    // media streams or unread bytes over the per-connection limit
	Candidate                 // too many ICE candidates, or invalid ones
	Restart                   // ICE restarts over the rate limit
	Description               // SDP that exceeds a limit
	Connection                // TCP connections over the limit
	Name                      // names, metadata or settings that exceed a limit
	Track                     // tracks announced over the per-participant limit
	Data                      // data messages that are too large or not permitted
	Chunk                     // SCTP packets over the association's processing budget
	Record                    // non-data DTLS records beyond what a handshake needs
	Message                   // signalling messages that are too large or malformed
	Backlog                   // requests delayed because they arrive faster than they can be served
	Update                    // participant updates coalesced because they arrive faster than they are broadcast
	Session                   // joins and resumes over the per-participant rate limit
	Reader                    // clients that fell too far behind in reading
	Token                     // tokens of removed participants
	Fault                     // internal errors on this node triggered by a request
	Node                      // nodes that try to serve a room without being allowed to
	numReasons
)

// names are used as metric label values and must not change.
var names = [numReasons]string{
	"address", "packet", "stream", "candidate", "restart", "description", "connection", "name",
	"track", "data", "chunk", "record", "message", "backlog", "news", "session", "reader", "token", "fault", "node",
}

func (r Reason) String() string {
	if r < numReasons {
		return names[r]
	}
	return "invalid"
}

// Counts holds one node's rejection counters. The zero value is ready to use, and a nil *Counts counts nothing.
type Counts [numReasons]atomic.Uint64

// Add counts one rejection. It neither blocks nor allocates.
func (c *Counts) Add(r Reason) {
	if c != nil {
		c[r].Add(1)
	}
}

func (c *Counts) Of(r Reason) uint64 {
	if c == nil {
		return 0
	}
	return c[r].Load()
}

// Snapshot returns all counts, keyed by reason name. Zero counts are included, because computing a rate needs an
// initial sample.
func (c *Counts) Snapshot() map[string]uint64 {
	out := make(map[string]uint64, numReasons)
	for r := range numReasons {
		out[r.String()] = c.Of(r)
	}
	return out
}
