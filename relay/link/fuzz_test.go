package link

import (
	"bytes"
	"context"
	"testing"

	"google.golang.org/protobuf/proto"

	"maille/relay"
	"maille/relay/link/fec"
	"maille/relay/link/path"
	"maille/relay/link/quicio"
	"maille/relay/track"
	"maille/relay/wire"

	linkpb "maille/proto/link"
)

// bareSession returns a session without a network. Anything it sends stays in its queues.
func bareSession(t testing.TB) *Session {
	h := &node{t: t, tracks: map[relay.TrackID]*track.Track{
		"TR_v": track.New("TR_v", relay.Video, ""), "TR_a": track.New("TR_a", relay.Audio, ""),
	}, messages: map[string][]string{}}
	s := &Session{endpoint: &Endpoint{cfg: Config{Self: "b", Handler: h}}, peer: "a", wakeup: make(chan struct{}, 1)}
	s.ctx, s.cancel = context.WithCancelCause(t.Context())
	s.init()
	withBareLane(s, wire.MaxDatagram)
	return s
}

// withBareLane gives a session a lane without a network. The datagrams that it sends stay in its queue.
func withBareLane(s *Session, datagramSize int) *lane {
	l := &lane{s: s, conn: bareConn{size: datagramSize}, queue: make(chan []byte, laneQueueSize)}
	s.lanes.s, s.lanes.control, s.delay.s = s, l, s
	s.lanes.open[0].Store(l)
	s.lanes.inUse.Store(&laneSet{shared: []int{0}})
	return l
}

type bareConn struct {
	datagramConn
	size int
}

func (bareConn) Duplicates() uint64             { return 0 }
func (bareConn) WindowOpen() bool               { return true }
func (c bareConn) DatagramSize() int            { return c.size }
func (bareConn) LastSent() quicio.Stamp         { return quicio.Stamp{} }
func (bareConn) ArrivalOf(uint64) (int64, bool) { return 1, true }

// sent removes and returns the datagrams in the lane's queue.
func (l *lane) sent() (all [][]byte) {
	for len(l.queue) > 0 {
		all = append(all, <-l.queue)
	}
	return all
}

// FuzzControl feeds length-prefixed control messages to a session and pushes a packet after each one.
func FuzzControl(f *testing.F) {
	seed := func(all ...*linkpb.Control) {
		var b []byte
		for _, m := range all {
			raw, err := proto.Marshal(m)
			if err != nil {
				f.Fatal(err)
			}
			b = append(append(b, byte(len(raw))), raw...)
		}
		f.Add(b)
	}
	ref := &linkpb.TrackRef{Room: "r", Id: "TR_v"}
	open := &linkpb.Control{Body: &linkpb.Control_Demand{Demand: &linkpb.Demand{Handle: 3, Track: ref, Layers: 0xfff}}}
	seed(open, &linkpb.Control{Body: &linkpb.Control_Keyframe{Keyframe: &linkpb.Keyframe{Handle: 3, Spatial: 2}}},
		&linkpb.Control{Body: &linkpb.Control_Resend{Resend: &linkpb.Resend{Handle: 3, Seqs: []uint32{1, 70000}}}},
		&linkpb.Control{Body: &linkpb.Control_Closed{Closed: &linkpb.Closed{Handle: 3}}})
	seed(open, open)
	seed(&linkpb.Control{Body: &linkpb.Control_Clock{Clock: &linkpb.Clock{Handle: 1, Spatial: 9}}},
		&linkpb.Control{Body: &linkpb.Control_Ended{Ended: &linkpb.Ended{Handle: 1}}})
	f.Fuzz(func(t *testing.T, b []byte) {
		s := bareSession(t)
		here := track.New("TR_x", relay.Video, "")
		s.Pull(TrackRef{ID: "TR_x"}, here)
		tracks := s.endpoint.cfg.Handler.(*node).tracks
		for seq := uint16(0); len(b) > 0 && seq < 50; seq++ {
			n := min(int(b[0]), len(b)-1)
			m := new(linkpb.Control)
			if proto.Unmarshal(b[1:1+n], m) == nil {
				_ = s.handleControl(m)
				s.wg.Wait() // wait for the track to open
			}
			b = b[1+n:]
			for _, tr := range tracks {
				tr.Push(fill(seq, 100))
			}
		}
		s.release(ErrClosed)
		for _, tr := range tracks {
			tr.Close()
		}
		here.Close()
	})
}

// FuzzReceive feeds datagrams to a session with one stream in each direction.
func FuzzReceive(f *testing.F) {
	frame := wire.Frame{Handle: 1, Seq: 4, Prev: 2, HasPrev: true, Payload: []byte("x")}
	bundle := wire.NewBundle(make([]byte, 0, wire.MaxDatagram), wire.TypeMedia, wire.MaxDatagram)
	bundle.Add(&frame)
	first, second := frame.Split()
	bundle.Add(&first)
	bundle.Add(&second)
	f.Add(bytes.Clone(bundle.Seal(7)))
	encoder := fec.NewEncoder()
	bundle.Protect(encoder.Add(bundle.Encoded(), 1))
	f.Add(bundle.Seal(8))
	parity, _ := encoder.Parity(wire.MaxDatagram, 1)
	f.Add(wire.AppendParity(nil, parity))
	f.Add([]byte{byte(wire.TypeProtected), 0, 0, 0})
	f.Add([]byte{byte(wire.TypeParity), 0, 0, 0, 0, 1})
	f.Add(wire.AppendTails(nil, []wire.Tail{{Handle: 1}, {Handle: 9}}))
	f.Add(wire.AppendTails(nil, []wire.Tail{{Handle: 1, Encoding: relay.MaxSpatial}}))
	f.Add([]byte{byte(wire.TypeTails), 0})
	f.Add(wire.AppendAsk(nil, []wire.Gap{{Handle: 3, From: 0, Mask: 0xffffffff}}))
	report, _ := wire.AppendReport(nil, 0, 1, []wire.Arrival{{Got: true, At: 5}, {}, {Got: true, At: 6}})
	f.Add(report)
	f.Add(wire.AppendTransit(nil, wire.Transit{Packet: 1, Sent: 2, Yours: 3}))
	f.Add(wire.AppendProbe(nil, wire.TypeProbe, 5))
	f.Fuzz(func(t *testing.T, b []byte) {
		s := bareSession(t)
		here := track.New("TR_x", relay.Video, "")
		s.Pull(TrackRef{ID: "TR_x"}, here)
		o, err := s.outgoing.open(&opening{handle: 3, ref: TrackRef{ID: "TR_v"}})
		if err != nil {
			t.Fatal(err)
		}
		o.setLayers(relay.AllLayers)
		origin := s.endpoint.cfg.Handler.(*node).tracks["TR_v"]
		bn := &bundler{s: s}
		for seq := range uint16(4) {
			origin.Push(fill(seq, 100))
			bundle := wire.NewBundle(newDatagram(), wire.TypeMedia, wire.MaxDatagram)
			bn.fill(&bundle, s.lanes.control, relay.Now())
			bn.send(&bundle, s.lanes.control, relay.Now())
		}
		for i := range 3 {
			s.lanes.control.receive(b, relay.Now(), relay.Now()+int64(i))
			s.sendFeedback(relay.Now() + int64(i)*int64(path.ReportEvery))
		}
		bn.release()
		s.lanes.control.joiner.Reset()
		s.release(ErrClosed)
		origin.Close()
		here.Close()
	})
}
