package robustness

import (
	"net/netip"
	"slices"
	"time"

	"maille/bench/robustness/history"
	"maille/bench/robustness/schedule"
)

// blockMedia drops the clients' media to and from a machine, and records the state of the pages when that ends.
func (r *run) blockMedia(s schedule.Step, m *machine) {
	r.recordFault(s, history.Event{Name: history.Blocked, Node: m.Name()})
	port := netip.AddrPortFrom(netip.MustParseAddr(m.options.Config.Bind), uint16(m.options.Config.Ports.MediaUDP))
	r.dropUDP(s.For, func(from, to netip.AddrPort) bool { return port == from || port == to })
	r.after(s.For, r.sample)
}

type packetFilter func(from, to netip.AddrPort) bool

// block is a firewall rule.
type block struct {
	matches packetFilter
	until   time.Time
}

// dropUDP adds a firewall rule for a time.
func (r *run) dropUDP(d time.Duration, matches packetFilter) {
	r.blocks = append(r.blocks, block{matches, time.Now().Add(d)})
	blocks := r.blocks
	r.net.Drop(func(from, to netip.AddrPort, _ []byte) bool {
		return slices.ContainsFunc(blocks, func(b block) bool {
			return time.Now().Before(b.until) &&
				b.matches(from, to)
		})
	})
}
