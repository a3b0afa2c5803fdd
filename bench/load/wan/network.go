package wan

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"maille/bench/load/netpath"
)

// MaxRegions is the maximum number of regions in a network: those of France. One thread forwards all their packets.
const MaxRegions = 18

// ErrUnavailable is returned by Open if this machine does not support the emulation. The wrapping error gives the
// reason and the remedy.
var ErrUnavailable = errors.New("WAN emulation is not available on this machine")

// Network is a set of regions connected by emulated paths.
type Network struct {
	regions []*Region
	router  *router
	loop    *loop
}

// Open creates a network whose paths initially have no delay. The seed makes its random decisions reproducible. It
// requires root.
func Open(names []string, seed uint64) (*Network, error) {
	if len(names) == 0 || len(names) > MaxRegions {
		return nil, fmt.Errorf("cannot emulate %d regions; use 1 to %d", len(names), MaxRegions)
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

// Close removes the network and kills the processes in it.
func (n *Network) Close() {
	n.loop.close()
	n.closeRegions()
}

func (n *Network) closeRegions() {
	for _, r := range n.regions {
		r.close()
	}
}

// Region returns the region with the given name, or nil.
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

// change calls f with the state of the one-way path from one region to another, while holding the router's lock.
func (n *Network) change(from, to string, f func(d *direction)) error {
	i, j := n.index(from), n.index(to)
	if i < 0 || j < 0 || i == j {
		return fmt.Errorf("no path from %q to %q; the regions are %s", from, to, strings.Join(n.Names(), ", "))
	}
	n.router.mu.Lock()
	defer n.router.mu.Unlock()
	f(&n.router.directions[i][j])
	return nil
}

// Apply configures every path according to the profile.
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

// Change modifies the path from one region to another. Packets already in flight are not affected.
func (n *Network) Change(from, to string, f func(p *netpath.Path)) error {
	return n.change(from, to, func(d *direction) {
		p := d.pipe.Path
		f(&p)
		d.pipe = netpath.NewPipe(p)
	})
}

// SetResolution makes the network forward packets in batches, d apart. This saves CPU time, also in the receivers, and
// delays each packet by up to 2*d more.
func (n *Network) SetResolution(d time.Duration) { n.router.resolution.Store(int64(d)) }

// Cut drops all packets from one region to another, until it is called again with cut set to false.
func (n *Network) Cut(from, to string, cut bool) error {
	if cut {
		return n.Block(from, to, Everything)
	}
	return n.Block(from, to, Nothing)
}

// Block drops some packets from one region to another. It replaces an earlier Block or Cut.
func (n *Network) Block(from, to string, f Filter) error {
	return n.change(from, to, func(d *direction) { d.dropped = f })
}

// Path returns the path from one region to another, and its traffic counters.
func (n *Network) Path(from, to string) (p netpath.Path, t Traffic, err error) {
	err = n.change(from, to, func(d *direction) { p, t = d.pipe.Path, d.traffic })
	return p, t, err
}

// Load describes the CPU cost and the accuracy of the emulation.
type Load struct {
	// Processor is the CPU time of the thread that forwards the packets.
	Processor time.Duration
	// Packets is the number of packets delivered. Late is how many of them were more than 2 ms late because the thread
	// was not scheduled in time.
	Packets, Late uint64
	// Refused counts packets that could not be written to a TUN device.
	Refused uint64
}

// Load returns the totals since Open.
func (n *Network) Load() Load { return n.loop.load() }
