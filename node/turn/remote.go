package turn

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"syscall"
)

const (
	// maxPaths limits the paths of an allocation that uses other nodes. A client tries the few addresses of its node, and
	// may keep its allocation when it moves to another.
	maxPaths = 16
	// maxRemotePaths limits the UDP sockets of all allocations.
	maxRemotePaths = 2 * maxAllocations
)

// remotePort is the destination of another node, reached through a connected UDP socket. To that node, this one looks like
// the client's NAT.
type remotePort struct{ conn net.Conn }

func (r remotePort) Take(b []byte, _ int64) { _, _ = r.conn.Write(b) } // ICE notices a path that keeps failing
func (r remotePort) Close()                 { _ = r.conn.Close() }

// openRemote opens a path to a sibling's media address. It returns nil if too many are open. The caller holds a.mu.
func (a *allocation) openRemote(at netip.AddrPort) *path {
	s := a.client.port.server
	if len(a.paths) >= maxPaths {
		s.count.refuse(capacity)
		return nil
	}
	var conn net.Conn
	err := errRefused
	if s.remotePaths.Add(1) <= maxRemotePaths {
		conn, err = s.cfg.Net.DialContext(context.Background(), "udp", at.String()) // does not block for an IP address
	}
	if err != nil {
		s.remotePaths.Add(-1)
		if errors.Is(err, syscall.ENETUNREACH) { // clients try all of a node's addresses, also of a family that this one lacks
			s.count.refuse(capacity)
		} else {
			s.count.fail()
		}
		return nil
	}
	p := &path{destination: remotePort{conn}}
	a.client.unit.Go(&s.wg, func() {
		defer s.remotePaths.Add(-1)
		b := make([]byte, maxMessage)
		for {
			n, err := conn.Read(b)
			if err == nil {
				a.toClient(p, b[:n])
			} else if _, icmp := errors.AsType[syscall.Errno](err); !icmp { // the kernel reports each ICMP error once
				return
			}
		}
	})
	return p
}
