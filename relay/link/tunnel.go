package link

import (
	"context"
	"net"

	"github.com/quic-go/quic-go"
)

// maxTunnels limits the tunnels that a peer has open. Raft needs up to five, and gRPC one.
const maxTunnels = 32

// Tunnel opens a byte stream to the peer's Config.Tunnel. It replaces a TCP connection while the network only works
// through a detour, and ends with the session.
func (s *Session) Tunnel(ctx context.Context) (net.Conn, error) {
	stream, err := s.conn.OpenStreamSync(ctx)
	if err != nil {
		return nil, err
	}
	return tunnelConn{stream, s.conn}, nil
}

// acceptTunnels runs until the session ends.
func (s *Session) acceptTunnels() {
	for {
		stream, err := s.conn.AcceptStream(s.ctx)
		if err != nil {
			return
		}
		if t := (tunnelConn{stream, s.conn}); s.endpoint.cfg.Tunnel == nil {
			_ = t.Close()
		} else {
			s.endpoint.cfg.Tunnel(t)
		}
	}
}

// tunnelConn implements net.Conn.
type tunnelConn struct {
	*quic.Stream
	conn *quic.Conn
}

func (t tunnelConn) LocalAddr() net.Addr  { return t.conn.LocalAddr() }
func (t tunnelConn) RemoteAddr() net.Addr { return t.conn.RemoteAddr() }

// Close discards unsent data, because quic.Stream.Close must not run during a Write.
func (t tunnelConn) Close() error {
	t.CancelRead(codeClosed)
	t.CancelWrite(codeClosed)
	return nil
}
