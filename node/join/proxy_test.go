package join

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"maille/node/signal"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

// stalled is a stream whose Send blocks until gate is closed.
type stalled struct {
	grpc.BidiStreamingServer[meshpb.Frame, meshpb.Frame]
	gate chan struct{}
}

func (s stalled) Send(*meshpb.Frame) error {
	<-s.gate
	return errors.New("the entry node is gone")
}

// The queue for a proxied client is limited in messages and in bytes.
func TestProxyQueueIsBounded(t *testing.T) {
	for _, test := range []struct{ size, least, most int }{
		{100, proxyQueueLength, proxyQueueLength + 1}, // one more message may be blocked in Send
		{1 << 20, proxyQueueSize>>20 - 1, proxyQueueSize>>20 + 1},
		{proxyQueueSize + 1, 1, 2},
	} {
		s := stalled{gate: make(chan struct{})}
		c := newStreamConn(s, nil)
		m := &livekit.SignalResponse{Message: &livekit.SignalResponse_RefreshToken{RefreshToken: strings.Repeat("x", test.size)}}
		n, err := 0, error(nil)
		for ; err == nil && n < 10*proxyQueueLength; n++ {
			err = c.Write(m)
		}
		if n--; n < test.least || n > test.most || !errors.Is(err, signal.ErrSlow) {
			t.Errorf("%d messages of %d bytes are queued, want %d to %d: %v", n, test.size, test.least, test.most, err)
		}
		if err := c.Write(m); !errors.Is(err, signal.ErrClosed) {
			t.Errorf("then: %v", err)
		}
		close(s.gate)
		<-c.drained
	}
}

// buggySession panics when it runs.
type buggySession struct{}

func (buggySession) Run(context.Context, signal.Conn) error { panic("a bug") }

// recording is a stream that keeps the frames that are sent.
type recording struct {
	grpc.BidiStreamingServer[meshpb.Frame, meshpb.Frame]
	sent []*meshpb.Frame
}

func (r *recording) Context() context.Context { return context.Background() }

func (r *recording) Send(f *meshpb.Frame) error {
	r.sent = append(r.sent, f)
	return nil
}

func TestPanicOnTheMediaNodeInterruptsTheSession(t *testing.T) {
	monitor, stream := fault.NewMonitor(slog.New(slog.DiscardHandler)), new(recording)
	_ = runProxied(stream, buggySession{}, monitor, "standup")
	if len(stream.sent) != 1 || stream.sent[0].GetClosed().GetCode() != signal.CloseInterrupted || monitor.Counts()["session"] != 1 {
		t.Errorf("sent %v; panics: %v", stream.sent, monitor.Counts())
	}
}

// idleStream receives nothing until it is canceled.
type idleStream struct {
	grpc.BidiStreamingClient[meshpb.Frame, meshpb.Frame]
	ctx context.Context
}

func (s idleStream) Recv() (*meshpb.Frame, error) {
	<-s.ctx.Done()
	return nil, s.ctx.Err()
}

// buggyConn panics when it is read.
type buggyConn struct {
	signal.Conn
	code int
}

func (c *buggyConn) Read(context.Context) (*livekit.SignalRequest, error) { panic("a bug") }
func (c *buggyConn) Close(code int, _ string)                             { c.code = code }

func TestPanicOnTheEntryNodeInterruptsTheSession(t *testing.T) {
	monitor, c := fault.NewMonitor(slog.New(slog.DiscardHandler)), new(buggyConn)
	ctx, cancel := context.WithCancel(t.Context())
	p := &proxied{stream: idleStream{ctx: ctx}, cancel: cancel, unit: monitor.Unit(fault.Session, nil)}
	if err := p.Run(t.Context(), c); err == nil || c.code != signal.CloseInterrupted || monitor.Counts()["session"] != 1 {
		t.Errorf("returned %v after closing with %d; panics: %v", err, c.code, monitor.Counts())
	}
}
