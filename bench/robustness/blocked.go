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
	until := time.Now().Add(s.For)
	r.blocks = append(r.blocks, block{port, until})
	blocks := r.blocks
	r.net.Drop(func(from, to netip.AddrPort, _ []byte) bool {
		return slices.ContainsFunc(blocks, func(b block) bool { return (b.port == from || b.port == to) && time.Now().Before(b.until) })
	})
	r.after(s.For, r.sample)
}

// block is a firewall rule.
type block struct {
	port  netip.AddrPort
	until time.Time
}
