package sip

import (
	"net/netip"
	"sync"
)

// dialed tracks the addresses with which this node has a transaction or a dialog, so that messages from them are
// accepted even if no inbound trunk lists them.
type dialed struct {
	work  sync.WaitGroup // goroutines of outbound INVITEs
	mu    sync.Mutex     // guards users
	users map[netip.Addr]int
}

func (d *dialed) add(a netip.Addr) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.users == nil {
		d.users = make(map[netip.Addr]int)
	}
	d.users[a]++
}

func (d *dialed) remove(a netip.Addr) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.users[a]--; d.users[a] == 0 {
		delete(d.users, a)
	}
}

func (d *dialed) has(a netip.Addr) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.users[a] > 0
}
