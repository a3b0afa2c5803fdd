package rtc

import "maille/node/rtc/icelite"

// Progress reports whether the client is in the middle of connecting or of an ICE restart, and whether it has completed
// that. Both are false before the SDP exchange, and once the client has gone silent.
func (p *Peer) Progress() (connecting, connected bool) {
	ice := p.transport.ice.Status().State
	if ice == icelite.Connected && p.transport.secured.Load() {
		return false, true
	}
	return (ice == icelite.Checking || ice == icelite.Connected) && p.Negotiated(), false
}
