package sim

// Stats counts the packets in one direction between two hosts or regions. Byte counts cover UDP and TCP payload only.
type Stats struct {
	Sent, SentBytes           uint64 // UDP packets sent
	Delivered, DeliveredBytes uint64 // UDP packets that reached a socket
	StreamBytes               uint64 // bytes written to TCP connections

	Lost     uint64 // lost because of Path.Loss
	Queue    uint64 // dropped because the path's queue was full
	TooBig   uint64 // larger than the MTU
	Cut      uint64 // dropped because the path was cut or a host was down or isolated
	Dropped  uint64 // dropped by the function set with Network.Drop
	NoSocket uint64 // no socket at the destination
	Overflow uint64 // receive buffer full
}

func (s *Stats) add(o Stats) {
	s.Sent += o.Sent
	s.SentBytes += o.SentBytes
	s.Delivered += o.Delivered
	s.DeliveredBytes += o.DeliveredBytes
	s.StreamBytes += o.StreamBytes
	s.Lost += o.Lost
	s.Queue += o.Queue
	s.TooBig += o.TooBig
	s.Cut += o.Cut
	s.Dropped += o.Dropped
	s.NoSocket += o.NoSocket
	s.Overflow += o.Overflow
}

// Stats returns the totals for traffic from one host or region to another. An empty name matches all hosts, excluding a
// host's traffic to itself.
func (n *Network) Stats(from, to string) Stats {
	n.mu.Lock()
	defer n.mu.Unlock()
	var sum Stats
	for _, h := range n.hosts {
		if from != "" && h.name != from && h.region != from {
			continue
		}
		for peer, l := range h.links {
			if (to == "" && peer != h) || peer.name == to || (peer.region == to && peer != h) {
				sum.add(l.stats)
			}
		}
	}
	return sum
}
