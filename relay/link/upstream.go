package link

import (
	"sync"
	"sync/atomic"

	"maille/relay"
	"maille/relay/codec"
	"maille/relay/link/repair"
	"maille/relay/track"
	"maille/relay/wire"

	linkpb "maille/proto/link"
)

// incomingStreams holds the streams that this node receives.
type incomingStreams struct {
	streams[*Upstream]
	next uint16 // last handle assigned; guarded by mu
}

// There are twice as many handles as streams, and they are assigned round-robin, so that late packets from a closed
// stream do not reach a new one.
const handles = 2 * maxStreams

// add assigns a free handle to the stream and registers it.
func (t *incomingStreams) add(u *Upstream) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.ended != nil:
		return t.ended
	case len(t.byHandle) >= maxStreams:
		return errTooMany
	}
	for t.next = (t.next + 1) % handles; t.byHandle[t.next] != nil; t.next = (t.next + 1) % handles {
	}
	u.handle = t.next
	t.byHandle[u.handle] = u
	return nil
}

// Upstream receives a track from the peer. It is the relay.Source of the track on this node.
type Upstream struct {
	s      *Session
	handle uint16
	ref    TrackRef
	track  *track.Track

	done chan struct{}

	mu               sync.Mutex // guards the fields below
	layers           relay.LayerSet
	reportedWatchers int   // watcher count last sent to the peer
	err              error // why the stream ended

	encodings [relay.MaxSpatial]struct {
		sync.Mutex // guards the fields below and keeps pushed packets in order
		*repair.Chain
		ssrc      uint32
		inspector *codec.Inspector
	}
	bytes        atomic.Uint64
	peerShed     atomic.Uint64
	pendingNACKs pendingNACKs
	inGapList    atomic.Bool // in repairRequests.withGaps
}

// Pull requests a track from the peer and pushes its packets into the local track into. The returned Upstream becomes
// that track's source and receives its layer demand. Packets start to arrive once the demand is not relay.NoLayers.
// Pull itself never fails: if the peer refuses, the track ends or the session is lost, Done is closed and Err returns
// the reason.
func (s *Session) Pull(ref TrackRef, into *track.Track) *Upstream {
	u := &Upstream{s: s, ref: ref, track: into, done: make(chan struct{})}
	if err := s.incoming.add(u); err != nil {
		u.finish(err)
		return u
	}
	s.control.add(&linkpb.Control{Body: &linkpb.Control_Demand{Demand: &linkpb.Demand{
		Handle: uint32(u.handle), Track: &linkpb.TrackRef{Room: ref.Room, Id: string(ref.ID)},
	}}})
	into.SetMonitor(s.endpoint.cfg.Faults)
	into.SetSource(u)
	return u
}

// Done is closed when the stream has ended.
func (u *Upstream) Done() <-chan struct{} { return u.done }

// Err returns why the stream ended: ErrClosed after Close, ErrRefused, ErrEnded, or the reason
// why the session ended. It is nil before Done closes.
func (u *Upstream) Err() error {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.err
}

// Demand implements relay.Source. The stream stays open even if layers is relay.NoLayers.
func (u *Upstream) Demand(layers relay.LayerSet) {
	watchers := u.track.Stats().Sinks
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.layers != layers {
		u.s.do(func() { u.sendDemand(layers, watchers) })
	}
}

// reportWatchers sends the number of local sinks to the peer if it has changed.
func (u *Upstream) reportWatchers() {
	watchers := u.track.Stats().Sinks
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.layers != relay.NoLayers && u.reportedWatchers != watchers {
		u.sendDemand(u.layers, watchers)
	}
}

func (u *Upstream) sendDemand(layers relay.LayerSet, watchers int) {
	if u.err == nil {
		u.layers, u.reportedWatchers = layers, watchers
		u.s.control.add(&linkpb.Control{Body: &linkpb.Control_Demand{Demand: &linkpb.Demand{
			Handle: uint32(u.handle), Layers: uint32(layers), Watchers: uint32(watchers),
		}}})
	}
}

// Keyframe implements relay.Source.
func (u *Upstream) Keyframe(spatial uint8) {
	if u.Err() != nil {
		return
	}
	u.s.do(func() {
		u.s.control.add(&linkpb.Control{Body: &linkpb.Control_Keyframe{Keyframe: &linkpb.Keyframe{
			Handle: uint32(u.handle), Spatial: uint32(spatial),
		}}})
	})
}

// Close ends the stream. The track keeps the packets that it has already received. Close must not be called from within
// the track's Push.
func (u *Upstream) Close() {
	if u.finish(ErrClosed) {
		u.s.control.add(&linkpb.Control{Body: &linkpb.Control_Closed{Closed: &linkpb.Closed{Handle: uint32(u.handle)}}})
	}
}

// finish ends the stream with err. It returns false if the stream had already ended.
func (u *Upstream) finish(err error) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.err != nil {
		return false
	}
	u.err = err
	u.s.incoming.remove(u.handle, u)
	close(u.done)
	return true
}

// receivePacket takes ownership of the packet that f has completed.
func (u *Upstream) receivePacket(p *relay.Packet, f *wire.Frame, now int64) {
	p.Arrived = now
	in := &u.encodings[f.Encoding]
	in.Lock()
	defer in.Unlock()
	if in.Chain == nil {
		in.Chain, in.inspector = repair.NewChain(u.track.Kind()), codec.NewInspector(u.track.Mime())
	}
	if f.HasSSRC && f.SSRC != in.ssrc {
		if in.ssrc != 0 {
			in.Restart()
		}
		in.ssrc = f.SSRC
	}
	before := in.LateRepairs
	var duplicate, gapped bool
	if f.Recovered {
		duplicate, gapped = in.Recover(f.Seq, f.Prev, f.HasPrev, now)
	} else {
		duplicate, gapped = in.Receive(f.Seq, f.Prev, f.HasPrev, now)
	}
	u.s.counters.lateRepairs.Add(in.LateRepairs - before)
	if gapped {
		u.s.repairs.noteGap(u)
	}
	if duplicate {
		u.s.counters.drops.Add(relay.DropDuplicate)
		p.Release()
		return
	}
	p.SSRC = in.ssrc
	in.inspector.InspectRelayed(p)
	u.bytes.Add(uint64(len(p.Payload)))
	u.track.Push(p)
}
