package link

// Sent returns Stats.Sent without the cost of visiting the streams.
func (s *Session) Sent() Traffic {
	c := &s.counters.sent
	return Traffic{c.datagrams.Load(), c.packets.Load(), c.bytes.Load()}
}
