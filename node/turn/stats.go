package turn

import (
	"sync/atomic"
	"time"
)

// Transport names.
const (
	UDP = "udp"
	TCP = "tcp"
	TLS = "tls"
)

// Stats holds the server's counters.
type Stats struct {
	// Allocations is the number of open allocations for each enabled transport.
	Allocations map[string]int
	// In and Out are bytes relayed from and to clients.
	In, Out uint64
	// Refused counts rejections by reason.
	Refused map[string]uint64
	// Failures counts the rejections that are due to a limit or an error of this node, and not to the client's own quota.
	Failures uint64
	// Limit is the maximum number of allocations.
	Limit int
	// CertificateExpiry is zero unless the TLS certificate comes from turn.cert.
	CertificateExpiry time.Time
}

// reason is why a client's request or datagram was rejected or dropped.
type reason uint8

const (
	credential reason = iota // requests with an unknown or expired username
	capacity                 // allocations over quota
	peer                     // permissions, channels and datagrams for anything but the node's media addresses
	rate                     // datagrams over a participant's send or receive rate limit
	backlog                  // datagrams and control messages dropped because a queue is full
	malformed                // data that is not a TURN message
	numReasons
)

var reasons = [numReasons]string{"credential", "capacity", "peer", "rate", "backlog", "malformed"}

type counters struct {
	in, out  atomic.Uint64
	refused  [numReasons]atomic.Uint64
	failures atomic.Uint64
}

func (c *counters) refuse(why reason) { c.refused[why].Add(1) }

// fail counts a rejection for which the client is not responsible.
func (c *counters) fail() {
	c.refuse(capacity)
	c.failures.Add(1)
}

// Stats returns the counters. It never blocks on a client.
func (s *Server) Stats() Stats {
	out := Stats{Allocations: make(map[string]int), Refused: make(map[string]uint64), In: s.count.in.Load(), Out: s.count.out.Load()}
	out.Failures, out.Limit = s.count.failures.Load(), allocationLimit()
	if s.cfg.Expiry != nil {
		out.CertificateExpiry = s.cfg.Expiry()
	}
	for _, p := range s.ports {
		out.Allocations[p.name] += int(p.allocations.Load())
	}
	for why, name := range reasons {
		out.Refused[name] = s.count.refused[why].Load()
	}
	return out
}
