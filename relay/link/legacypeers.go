package link

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	linkpb "maille/proto/link"
)

// mediaConnection is the separate media connection that legacy peers require. When nodes running the first two releases
// cannot use direct datagrams, they send media over additional QUIC connections, and send no video unless one is open.
// A session with such a peer therefore keeps one of these connections. This node only reads from it, and sends
// everything on the session's main connection.
type mediaConnection struct {
	s       *Session
	needed  bool        // the peer is a legacy node
	open    atomic.Bool // a connection is being read
	dialing atomic.Bool // keepOpen is running
}

// accept replies to the hello of a media connection and reads from the connection until it closes. It returns false if
// one is already open, in which case the peer retries every few seconds.
func (m *mediaConnection) accept(conn *quic.Conn, answer func() error) bool {
	if !m.open.CompareAndSwap(false, true) {
		return false
	}
	defer m.open.Store(false)
	if err := answer(); err != nil {
		return false
	}
	m.read(conn)
	return true
}

func (m *mediaConnection) read(conn *quic.Conn) {
	stop := context.AfterFunc(m.s.ctx, func() { _ = conn.CloseWithError(codeClosed, "") })
	defer stop()
	if m.s.unit.Do(func() { _ = m.s.frames.read(conn) }) != nil {
		_ = conn.CloseWithError(codeFailed, "")
	}
}

// keepOpen maintains a media connection to the peer until the session ends.
func (m *mediaConnection) keepOpen() {
	for m.s.ctx.Err() == nil {
		g, err := m.s.endpoint.dial(m.s.ctx, m.s.peer, m.s.remote.String(), linkpb.Hello_KIND_LANE, m.s.id)
		if err == nil {
			m.read(g.conn)
		}
		select {
		case <-m.s.ctx.Done():
		case <-time.After(redialBackoff.Initial):
		}
	}
}

// dial opens the media connection if this node is the dialing side of the session.
func (m *mediaConnection) dial() {
	if m.s.dialer && !m.dialing.Swap(true) {
		m.s.unit.Go(&m.s.wg, m.keepOpen)
	}
}
