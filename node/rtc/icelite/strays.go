package icelite

import (
	"net/netip"
	"sync/atomic"
)

// straySlots limits the memory for strays. If two addresses collide, Rebinding can be briefly true in error.
const straySlots = 1024

// strays holds, by source IP address, when a datagram last arrived from a port that has passed no check.
type strays [straySlots]atomic.Int64

func (s *strays) from(ip netip.Addr) *atomic.Int64 {
	var hash uint
	for _, b := range ip.As16() {
		hash = 31*hash + uint(b)
	}
	return &s[hash%straySlots]
}

// Rebinding reports whether a silent client appears to send from a new port, because its NAT has changed the mapping.
// Its next check then restores the path. The evidence is not authenticated, so it expires when that check is overdue.
func (s *Session) Rebinding(now int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return now-s.heard < silenceTimeout && s.responder.strays.from(s.status.Path.Remote.Addr()).Load() > s.heard
}
