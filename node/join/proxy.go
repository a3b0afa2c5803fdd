package join

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/mesh/rpc"
	"maille/node/quality/label"
	"maille/node/signal"
	"maille/node/telemetry/traces"
	"maille/placement"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/proto/meshrpc"
	"maille/relay/fault"
)

// A client can open its WebSocket on a node that does not serve it. This entry node then
// forwards the signalling messages over a gRPC stream to the media node, which runs the session.
// Media goes directly between the client and the media node.

// proxyQueueLength (in messages) and proxyQueueSize (in bytes) limit the media node's send queue for one proxied
// client, in the same way as for a local WebSocket.
const (
	proxyQueueLength = 512
	proxyQueueSize   = 8 << 20
)

// proxyOpenTimeout limits how long the entry node waits for the media node to open a session before it tries another
// node.
const proxyOpenTimeout = 3 * time.Second

// overloadedCode is the status with which a media node refuses a new participant. It is not Unavailable, which gRPC
// also returns for a broken connection.
const overloadedCode = codes.ResourceExhausted

// unreachableReason is the close reason of a socket whose media node was lost.
const unreachableReason = "the media node is unreachable"

// proxied is a Session on the entry node that forwards to the media node.
type proxied struct {
	node   string
	stream grpc.BidiStreamingClient[meshpb.Frame, meshpb.Frame]
	cancel context.CancelFunc
	unit   *fault.Unit // a panic cancels the stream
}

// dialProxy opens a session on the given peer, which is the media node. It is called before the entry node upgrades the
// client's request to a WebSocket.
func (s *Service) dialProxy(ctx context.Context, peer string, j *signal.Join, record *meshpb.Room, takeOver bool) (_ *proxied, err error) {
	ctx = traces.Start(ctx, "ask media node", attribute.String("media_node", peer))
	defer func() { traces.End(ctx, err) }()
	responsive := s.mesh.UntilHung(peer)
	if responsive.Err() != nil {
		return nil, fmt.Errorf("join: node %s is unresponsive", peer)
	}
	cc, err := s.mesh.Conn(peer)
	if err != nil {
		return nil, err
	}
	join, err := proto.Marshal(j.Request)
	if err != nil {
		return nil, err
	}
	life, cancel := context.WithCancel(traces.Carry(s.ctx, ctx))
	unwatch := context.AfterFunc(responsive, cancel)
	context.AfterFunc(life, func() { unwatch() })
	if link := s.mesh.Session(peer); link != nil {
		context.AfterFunc(life, link.Watch())
	}
	stop := context.AfterFunc(ctx, cancel)
	defer stop()
	stream, err := meshrpc.NewSignalClient(cc).Proxy(life)
	if err == nil {
		err = stream.Send(&meshpb.Frame{Body: &meshpb.Frame_Open{Open: &meshpb.Open{
			Room: j.Room, Epoch: record.Epoch, RoomSid: record.Sid, Record: record, Entry: s.self, Token: j.Token,
			RemoteAddr: j.RemoteAddr, Join: join, Region: j.Region, SinglePc: j.SinglePC, TakeOver: takeOver,
			Placement: string(j.Placement), AddrVerified: j.AddrVerified, UsageLabel: j.Claims.Label,
			ElapsedMs: uint32(time.Since(j.Arrived).Milliseconds()),
		}}})
	}
	var f *meshpb.Frame
	if err == nil {
		f, err = stream.Recv()
	}
	if status.Code(err) == overloadedCode {
		err = errOverloaded
	}
	if err == nil && f.GetOpened() == nil {
		err = errors.New("the media node did not open the session")
	}
	if o := f.GetOpened(); err == nil && (o.Elsewhere != "" || o.Moving) {
		err = &redirect{node: o.Elsewhere, moving: o.Moving}
	}
	if err != nil {
		cancel()
		return nil, fmt.Errorf("join: signalling through %s: %w", peer, err)
	}
	unit := s.cfg.Faults.Unit(fault.Session, func(error) { cancel() }, "room", j.Room, "identity", j.Identity)
	return &proxied{node: peer, stream: stream, cancel: cancel, unit: unit}, nil
}

// Run forwards messages in both directions until one side closes.
func (p *proxied) Run(ctx context.Context, c signal.Conn) (err error) {
	var wg sync.WaitGroup
	defer wg.Wait()
	defer p.cancel()
	p.unit.Go(&wg, func() {
		defer p.cancel()
		for {
			req, err := c.Read(ctx)
			if err != nil {
				_ = p.stream.Send(closedFrame(err))
				_ = p.stream.CloseSend()
				return
			}
			b, err := proto.Marshal(req)
			if err != nil || p.stream.Send(&meshpb.Frame{Body: &meshpb.Frame_Message{Message: b}}) != nil {
				return
			}
		}
	})
	if panicked := p.unit.Do(func() { err = p.respond(c) }); panicked != nil {
		c.Close(signal.CloseInterrupted, "session interrupted") // ends the read in the other goroutine
		return panicked
	}
	return err
}

// respond forwards the media node's messages to the client.
func (p *proxied) respond(c signal.Conn) error {
	for {
		f, err := p.stream.Recv()
		if err != nil {
			// The client will try to resume, and placement picks another node.
			c.Close(signal.CloseInterrupted, unreachableReason)
			return err
		}
		switch b := f.Body.(type) {
		case *meshpb.Frame_Message:
			if f.SharedDelayMs != nil {
				if err := signal.Relay(c, b.Message, time.Duration(*f.SharedDelayMs)*time.Millisecond); err != nil {
					c.Close(signal.CloseTooSlow, "the client is reading too slowly")
					return err
				}
				continue
			}
			m := new(livekit.SignalResponse)
			if err := proto.Unmarshal(b.Message, m); err != nil {
				c.Close(signal.CloseInternal, "bad message from the media node")
				return fmt.Errorf("join: message from the media node: %w", err)
			}
			if err := c.Write(m); err != nil {
				c.Close(signal.CloseTooSlow, "the client is reading too slowly")
				return err
			}
		case *meshpb.Frame_Closed:
			c.Close(int(b.Closed.Code), b.Closed.Reason)
			return nil
		}
	}
}

func closedFrame(err error) *meshpb.Frame {
	out := &meshpb.Closed{Code: signal.CloseInterrupted}
	if closed, ok := errors.AsType[*signal.Closed](err); ok {
		out.Code, out.Reason = uint32(closed.Code), closed.Reason
	}
	return &meshpb.Frame{Body: &meshpb.Frame_Closed{Closed: out}}
}

// proxyServer runs proxied sessions on the media node.
type proxyServer struct {
	meshrpc.UnimplementedSignalServer
	joins *Service
}

func (s *proxyServer) Proxy(stream grpc.BidiStreamingServer[meshpb.Frame, meshpb.Frame]) error {
	entry, ok := rpc.PeerFrom(stream.Context())
	if !ok {
		return status.Error(codes.Unauthenticated, "no certificate")
	}
	f, err := stream.Recv()
	if err != nil {
		return err
	}
	open := f.GetOpen()
	if open == nil || open.Entry != entry || open.Record == nil || open.Record.Name != open.Room {
		return status.Error(codes.InvalidArgument, "the first frame must open a session of the calling node")
	}
	opening := s.joins.cfg.Tracer.Continue(stream.Context(), "open session")
	session, err := s.joins.openProxied(opening, open)
	traces.End(opening, err)
	if to, ok := errors.AsType[*redirect](err); ok {
		return stream.Send(&meshpb.Frame{Body: &meshpb.Frame_Opened{Opened: &meshpb.Opened{Elsewhere: to.node, Moving: to.moving}}})
	}
	if errors.Is(err, errOverloaded) {
		return status.Error(overloadedCode, "the node is overloaded")
	}
	if err != nil {
		return status.Error(codes.FailedPrecondition, err.Error())
	}
	if err := stream.Send(&meshpb.Frame{Body: &meshpb.Frame_Opened{Opened: &meshpb.Opened{}}}); err != nil {
		return err
	}
	return runProxied(stream, session, s.joins.cfg.Faults, open.Room)
}

// runProxied runs a session on the media node. A panic ends the stream, and the client resumes.
func runProxied(stream grpc.BidiStreamingServer[meshpb.Frame, meshpb.Frame], session signal.Session, faults *fault.Monitor, room string) error {
	finished := make(chan struct{}, 2) // receives when the session has ended, and when a goroutine has panicked
	unit := faults.Unit(fault.Session, func(error) { finished <- struct{}{} }, "room", room)
	c := newStreamConn(stream, unit)
	// A blocked Recv returns only once this handler has returned, so the session cannot run on the handler's goroutine.
	unit.Go(nil, func() {
		code, reason := signal.CloseSessionEnded, ""
		if session.Run(stream.Context(), c) != nil {
			code, reason = signal.CloseInterrupted, "session interrupted"
		}
		c.Close(code, reason)
		finished <- struct{}{}
	})
	<-finished
	c.Close(signal.CloseInterrupted, "session interrupted")
	<-c.drained
	return nil
}

// openProxied verifies the client's token again, so that a compromised entry node cannot impersonate
// a participant.
func (s *Service) openProxied(ctx context.Context, open *meshpb.Open) (signal.Session, error) {
	claims, err := s.cfg.Verifier.Verify(open.Token)
	if err == nil {
		err = claims.RequireJoin()
	}
	if err == nil {
		err = s.cfg.Revocations.Check(claims)
	}
	if err != nil {
		return nil, err
	}
	req := new(livekit.JoinRequest)
	if err := proto.Unmarshal(open.Join, req); err != nil {
		return nil, err
	}
	j, err := signal.NewJoin(open.Token, claims, req)
	if err != nil {
		return nil, err
	}
	if j.Room != open.Room {
		return nil, errors.New("the token is for another room")
	}
	if err := s.checkScope(j); err != nil {
		return nil, err
	}
	if err := s.checkMeeting(j); err != nil {
		return nil, err
	}
	j.Region, j.RemoteAddr, j.SinglePC, j.Entry = open.Region, open.RemoteAddr, open.SinglePc, open.Entry
	j.Placement, j.AddrVerified = signal.Placement(open.Placement), open.AddrVerified
	label.Assign(&s.cfg.Config, j, open.UsageLabel)
	j.Arrived = j.Arrived.Add(-time.Duration(open.ElapsedMs) * time.Millisecond)
	return s.openSession(ctx, j, placement.Assignment{Node: s.self, Record: open.Record}, open.TakeOver)
}

// streamConn is the signal.Conn of a proxied session on the media node.
type streamConn struct {
	stream  grpc.BidiStreamingServer[meshpb.Frame, meshpb.Frame]
	out     chan *meshpb.Frame
	drained chan struct{} // closed once out is closed and all its frames are sent

	mu     sync.Mutex // guards the fields below
	closed bool
	queued int // total bytes queued in out
}

func newStreamConn(s grpc.BidiStreamingServer[meshpb.Frame, meshpb.Frame], unit *fault.Unit) *streamConn {
	c := &streamConn{stream: s, out: make(chan *meshpb.Frame, proxyQueueLength), drained: make(chan struct{})}
	unit.Go(nil, c.send)
	return c
}

// send sends the queued frames until c is closed.
func (c *streamConn) send() {
	defer close(c.drained)
	for f := range c.out {
		c.mu.Lock()
		c.queued -= len(f.GetMessage())
		c.mu.Unlock()
		if c.stream.Send(f) != nil {
			for range c.out { // drop frames until the session closes c
			}
			return
		}
	}
}

func (c *streamConn) Read(context.Context) (*livekit.SignalRequest, error) {
	for {
		f, err := c.stream.Recv()
		if errors.Is(err, io.EOF) || status.Code(err) == codes.Canceled {
			return nil, &signal.Closed{Code: signal.CloseGoingAway, Reason: "entry node ended the stream"}
		}
		if err != nil {
			return nil, err
		}
		switch b := f.Body.(type) {
		case *meshpb.Frame_Closed:
			return nil, &signal.Closed{Code: int(b.Closed.Code), Reason: b.Closed.Reason}
		case *meshpb.Frame_Message:
			req := new(livekit.SignalRequest)
			if err := proto.Unmarshal(b.Message, req); err != nil {
				return nil, signal.ErrBadMessage
			}
			return req, nil
		}
	}
}

func (c *streamConn) Write(m *livekit.SignalResponse) error {
	b, err := proto.Marshal(m)
	if err != nil {
		return err
	}
	return c.put(&meshpb.Frame{Body: &meshpb.Frame_Message{Message: b}})
}

// WriteShared implements signal.Proxy.
func (c *streamConn) WriteShared(b []byte, delay time.Duration) error {
	return c.put(&meshpb.Frame{
		Body:          &meshpb.Frame_Message{Message: b},
		SharedDelayMs: new(uint32(delay.Milliseconds())),
	})
}

func (c *streamConn) put(f *meshpb.Frame) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return signal.ErrClosed
	}
	if len(c.out) == cap(c.out) || len(c.out) > 0 && c.queued+len(f.GetMessage()) > proxyQueueSize {
		c.closed = true
		close(c.out)
		return signal.ErrSlow
	}
	c.queued += len(f.GetMessage())
	c.out <- f // does not block: only this method sends, with mu held, and out is not full
	return nil
}

func (c *streamConn) Close(code int, reason string) {
	_ = c.put(&meshpb.Frame{Body: &meshpb.Frame_Closed{Closed: &meshpb.Closed{Code: uint32(code), Reason: reason}}})
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.closed = true
		close(c.out)
	}
}

var _ signal.Conn = (*streamConn)(nil)
