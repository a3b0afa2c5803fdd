package feed

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/url"
	"syscall"
	"time"

	"maille/node/ingress/av"
	"maille/node/ingress/rtmp"
	"maille/node/limits/rejection"
	"maille/node/util/pause"
	"maille/node/util/redact"
	"maille/relay/fault"
)

// ListenRTMP accepts RTMP encoders on a TCP address.
func ListenRTMP(env Env, addr string, handle Handler) (*Listener, error) {
	socket, err := env.Net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	guarded := rejection.Listen(socket, maxConnections, maxPendingPerAddr, env.Refused)
	l := newListener(socket.Addr(), func() { _ = socket.Close() })
	env.Faults.Loop(l.ctx, &l.workers, "RTMP listener", func() {
		for {
			if conn, err := guarded.Accept(); err == nil {
				l.serve(env, func() { serveRTMP(l.ctx, env, guarded, conn, handle) })
			} else if !pause.For(l.ctx, acceptRetryInterval) {
				return
			}
		}
	})
	return l, nil
}

func serveRTMP(ctx context.Context, env Env, guarded *rejection.Listener, conn net.Conn, handle Handler) {
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	_ = conn.SetDeadline(time.Now().Add(setupTimeout))
	offer := &Offer{Remote: addrPortOf(conn.RemoteAddr())}
	c, key, err := rtmp.Serve(conn)
	if err != nil {
		env.Log.Debug("an RTMP connection ended before it asked to publish", "remote", offer.Remote, "error", rtmpError(err))
		return
	}
	accepted := false
	offer.Key, offer.accept = key, func() (Source, error) {
		accepted = true
		guarded.Authenticated(offer.Remote, offer)
		if err := c.Accept(); err != nil {
			return nil, rtmpError(err)
		}
		_ = conn.SetDeadline(time.Time{}) // Run notices a stall
		return rtmpSource{conn, c}, nil
	}
	if handle(ctx, offer); !accepted {
		_ = c.Reject()
	}
}

// rtmpSource is an RTMP connection on which media has been requested or accepted.
type rtmpSource struct {
	socket net.Conn
	conn   *rtmp.Conn
}

func (rtmpSource) live() bool { return true }

func (s rtmpSource) read(ctx context.Context, _ Env, _ *fault.Unit, emit func(av.Frame) error) error {
	defer context.AfterFunc(ctx, func() { _ = s.socket.Close() })()
	for {
		f, err := s.conn.ReadFrame()
		if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE) {
			return nil // an encoder that exits with unread acknowledgements resets its connection
		}
		if err != nil {
			return rtmpError(err)
		}
		if err := emit(f); err != nil {
			return err
		}
	}
}

func pullRTMP(ctx context.Context, env Env, unit *fault.Unit, u *url.URL, emit func(av.Frame) error) error {
	port := cmp.Or(u.Port(), map[string]string{"rtmp": "1935", "rtmps": "443"}[u.Scheme])
	socket, err := env.Destinations.Dialer(env.Net)(ctx, "tcp", net.JoinHostPort(u.Hostname(), port))
	if err != nil {
		return redact.ConnectionError(err)
	}
	defer socket.Close()
	defer context.AfterFunc(ctx, func() { _ = socket.Close() })()
	var stream io.ReadWriter = socket
	if u.Scheme == "rtmps" {
		stream = tls.Client(socket, &tls.Config{ServerName: u.Hostname()})
	}
	conn, err := rtmp.Play(stream, u)
	if err != nil {
		return rtmpError(err)
	}
	return rtmpSource{socket, conn}.read(ctx, env, unit, emit)
}

// rtmpError hides what the library quotes from the peer.
func rtmpError(err error) error {
	if own, ok := errors.AsType[rtmp.ProtocolError](err); ok {
		return own
	}
	return redact.ConnectionError(err)
}
