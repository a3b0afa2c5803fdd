package link

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	linkpb "maille/proto/link"
)

// videoConnection is a session's second QUIC connection, which carries the video while media travels inside QUIC. A
// connection has one congestion window and no priorities. After a loss, the video in flight would keep that window
// closed for a round trip, and hold up audio, repair requests and control messages.
//
// The node that dialed the session opens it when it is first needed. Until then, and if that node is too old to do so,
// video uses the control connection.
type videoConnection struct {
	s        *Session
	frames   atomic.Pointer[datagramFrames] // nil while no connection is open
	taken    atomic.Bool                    // a connection has been accepted, or keepOpen is running
	accepted chan *quic.Conn                // unbuffered
}

// videoFrames returns where video is sent while media travels inside QUIC.
func (s *Session) videoFrames() *datagramFrames {
	if f := s.video.frames.Load(); f != nil {
		return f
	}
	return &s.frames
}

// accept replies to the hello of a video connection and passes it to the session. It returns false if one is already
// open, in which case the peer retries.
func (v *videoConnection) accept(conn *quic.Conn, answer func() error) bool {
	if v.s.dialer || v.taken.Swap(true) {
		return false
	}
	if answer() == nil {
		select {
		case v.accepted <- conn:
			return true
		case <-v.s.ctx.Done():
		}
	}
	v.taken.Store(false)
	return false
}

// serve uses the connections that the peer opens, until the session ends.
func (v *videoConnection) serve() {
	for {
		select {
		case conn := <-v.accepted:
			v.use(conn)
			v.taken.Store(false)
		case <-v.s.ctx.Done():
			return
		}
	}
}

// dial opens the connection if this node dialed the session. It is called by one of the session's goroutines.
func (v *videoConnection) dial() {
	if v.s.dialer && !v.taken.Swap(true) {
		v.s.unit.Go(&v.s.wg, v.keepOpen)
	}
}

// keepOpen maintains the connection until the session ends.
func (v *videoConnection) keepOpen() {
	s := v.s
	for retries := 0; s.ctx.Err() == nil; retries++ {
		if g, err := s.endpoint.dial(s.ctx, s.peer, s.remote.String(), linkpb.Hello_KIND_LANE, s.id); err == nil {
			v.use(g.conn)
			retries = 0
		}
		select {
		case <-s.ctx.Done():
		case <-time.After(redialBackoff.Delay(retries)):
		}
	}
}

// use sends and receives on a connection until it closes or the session ends.
func (v *videoConnection) use(conn *quic.Conn) {
	var writer sync.WaitGroup
	defer writer.Wait()
	closeConn := func() { _ = conn.CloseWithError(codeClosed, "") }
	defer closeConn()
	defer context.AfterFunc(v.s.ctx, closeConn)()

	f := new(datagramFrames)
	f.init(v.s, conn)
	v.s.unit.Go(&writer, f.write)
	v.frames.Store(f)
	defer v.frames.Store(nil)
	_ = f.read()
}
