package detour

import (
	"net"
	"sync"
	"time"

	"maille/relay/fault"
	"maille/relay/link/quicio"
)

// spareLife is how long another port is tried. If no route uses it by then, it is closed, and the next one probably
// takes a different path through the network.
const spareLife = int64(3 * time.Second)

// spare is the socket of the routes with OtherPort. It only receives the replies to pings.
type spare struct {
	conn     net.PacketConn
	socket   *quicio.Socket
	reader   sync.WaitGroup
	openedAt int64
}

// openSpare opens the spare socket, unless it is open or no port is available. The caller holds mu.
func (r *Router) openSpare(now int64) {
	if r.spare != nil {
		return
	}
	if conn, err := r.cfg.ListenAnyPort(); err == nil {
		r.spare = &spare{conn: conn, socket: quicio.NewSocket(conn), openedAt: now}
		r.spare.socket.SetRouter(r)
		fault.Critical(&r.spare.reader, r.spare.socket.Drain)
		r.publish()
	}
}

// retireSpare returns the spare socket if it should be closed. The caller holds mu.
func (r *Router) retireSpare(now int64) (old *spare) {
	if r.spare == nil || now-r.spare.openedAt < spareLife {
		return nil
	}
	for _, p := range r.peers {
		works := p.OtherPort && (p.silentSince == never || now-p.silentSince < spareLife)
		if works || p.history(Route{OtherPort: true}, small).lastAnswered() > now-spareLife {
			return nil
		}
	}
	old, r.spare = r.spare, nil
	r.publish()
	return old
}

// close must be called without the Router's lock, which the reader takes.
func (s *spare) close() {
	if s != nil {
		_ = s.conn.Close()
		s.reader.Wait()
		_ = s.socket.Close()
	}
}
