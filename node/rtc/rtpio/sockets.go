package rtpio

import (
	"net"
	"runtime"

	"maille/relay/udp"
)

// maxReaders limits the number of media sockets, normally one per core. That is enough to saturate any network card,
// and each socket uses 2 MB.
const maxReaders = 16

// readSockets returns the sockets that share the incoming traffic on conn's address.
func readSockets(conn net.PacketConn) (all []net.PacketConn) {
	c, ok := conn.(*net.UDPConn)
	if !ok {
		return []net.PacketConn{conn}
	}
	for _, c := range udp.Share(c, min(runtime.GOMAXPROCS(0), maxReaders)) {
		all = append(all, c)
	}
	return all
}
