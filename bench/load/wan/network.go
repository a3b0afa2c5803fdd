package wan

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"maille/bench/load/netpath"
)

// MaxRegions is how many regions a network may have. Calibrate sends 500 packets a second over each
// path, and with more regions that would fill a processor.
const MaxRegions = 10

// ErrUnavailable is returned by Open on machines that cannot have such a network. The rest of the
// error says why and what to do.
var ErrUnavailable = errors.New("no network of regions on this machine")

// Network is a set of regions, joined by paths.
type Network struct {
	regions []*Region
	router  *router
	loop    *loop
}

// Open makes a network of regions with paths that have no delay yet. Random decisions repeat with
// the seed. It needs root.
func Open(names []string, seed uint64) (*Network, error) {
	if len(names) == 0 || len(names) > MaxRegions {
		return nil, fmt.Errorf("%d regions; a network has 1 to %d", len(names), MaxRegions)
	}
	n := &Network{router: newRouter(len(names), seed)}
	for i, name := range names {
		r, err := openRegion(name, i)
		if err != nil {
			n.closeRegions()
			return nil, err
		}
		n.regions = append(n.regions, r)
	}
	l, err := startLoop(n.router, n.regions)
	if err != nil {
		n.closeRegions()
		return nil, err
	}
	n.loop = l
	return n, nil
}

// Close removes the network, and kills the processes in it.
func (n *Network) Close() {
	n.loop.close()
	n.closeRegions()
}

func (n *Network) closeRegions() {
	for _, r := range n.regions {
		r.close()
	}
}

// Region returns a region, or nil if there is none of this name.
func (n *Network) Region(name string) *Region {
	if i := n.index(name); i >= 0 {
		return n.regions[i]
	}
	return nil
}

func (n *Network) index(name string) int {
	return slices.IndexFunc(n.regions, func(r *Region) bool { return r.name == name })
}

// Names returns the names of the regions.
func (n *Network) Names() (out []string) {
	for _, r := range n.regions {
		out = append(out, r.name)
	}
	return out
}

// change calls f with one direction.
func (n *Network) change(from, to string, f func(d *direction)) error {
	i, j := n.index(from), n.index(to)
	if i < 0 || j < 0 || i == j {
		return fmt.Errorf("no path from %q to %q; there are %s", from, to, strings.Join(n.Names(), ", "))
	}
	n.router.mu.Lock()
	defer n.router.mu.Unlock()
	f(&n.router.directions[i][j])
	return nil
}

// Apply sets every path as the profile has it.
func (n *Network) Apply(p Profile) {
	for i := range n.regions {
		for j := range n.regions {
			if i != j {
				n.router.mu.Lock()
				n.router.directions[i][j].pipe = netpath.NewPipe(p.Path(i, j))
				n.router.mu.Unlock()
			}
		}
	}
}

// Change changes the path from one region to another for the packets that are sent from now on.
func (n *Network) Change(from, to string, f func(p *netpath.Path)) error {
	return n.change(from, to, func(d *direction) {
		p := d.pipe.Path
		f(&p)
		d.pipe = netpath.NewPipe(p)
	})
}

// Cut drops what one region sends to another, until it is called with false.
func (n *Network) Cut(from, to string, cut bool) error {
	return n.change(from, to, func(d *direction) { d.cut = cut })
}

// Path returns the path from one region to another, and what it has carried.
func (n *Network) Path(from, to string) (p netpath.Path, t Traffic, err error) {
	err = n.change(from, to, func(d *direction) { p, t = d.pipe.Path, d.traffic })
	return p, t, err
}

// Load is what the network itself costs and does wrong.
type Load struct {
	// Processor is the processor time of the thread that moves the packets.
	Processor time.Duration
	// Packets is how many it has delivered, and Late how many of them by more than 2 ms too late,
	// because the thread got no processor.
	Packets, Late uint64
	// Refused counts packets that a TUN device did not take.
	Refused uint64
}

// Load returns the totals since Open.
func (n *Network) Load() Load { return n.loop.load() }
