package link

import (
	"errors"
	"fmt"
	"strings"

	"maille/relay"

	linkpb "maille/proto/link"
	"maille/relay/track"
)

// outgoingStreams holds the streams that this node sends.
//
// Handler.Serve may be slow if the track's room is busy, and that must not delay requests for tracks in other rooms.
// The control reader therefore does not call it. Instead, one goroutine per room opens the requested tracks
// sequentially.
type outgoingStreams struct {
	streams[*outStream]
	s             *Session
	refusedTracks reasons

	// Guarded by streams.mu.
	tracks  map[relay.TrackID]int // number of streams per track
	opening map[uint16]*opening
	rooms   map[string][]*opening // queued open requests; a room has an entry while its goroutine runs
}

// opening is a stream that the peer has requested but that is not open yet.
type opening struct {
	handle  uint16
	ref     TrackRef
	waiting trackRequests
}

// trackRequests accumulates the peer's unhandled requests for a stream.
type trackRequests struct {
	demand    bool // layers and watchers are set
	layers    relay.LayerSet
	watchers  uint32
	keyframes [relay.MaxSpatial]bool
	closed    bool
}

func (t *outgoingStreams) init(s *Session) {
	t.s, t.byHandle, t.tracks = s, make(map[uint16]*outStream), make(map[relay.TrackID]int)
	t.opening, t.rooms = make(map[uint16]*opening), make(map[string][]*opening)
}

// request applies a request to a stream, or defers it until the stream is open. Requests for unknown handles are
// ignored, because both sides may close a stream at the same time.
func (t *outgoingStreams) request(handle uint32, note func(*trackRequests)) {
	t.mu.Lock()
	if op := t.opening[uint16(handle)]; op != nil && handle <= 0xffff {
		note(&op.waiting)
		t.mu.Unlock()
		return
	}
	t.mu.Unlock()
	if o := t.get(handle); o != nil {
		var w trackRequests
		note(&w)
		o.apply(w)
	}
}

func (o *outStream) apply(w trackRequests) {
	if w.closed {
		o.close()
		return
	}
	if w.demand {
		o.watchers.Store(w.watchers)
		o.setLayers(w.layers)
	}
	for spatial, yes := range w.keyframes {
		if yes {
			o.keyframeRequested(uint8(spatial))
		}
	}
}

// demand opens a stream or changes the set of layers that the peer wants from it.
func (t *outgoingStreams) demand(d *linkpb.Demand) error {
	w := trackRequests{demand: true, layers: relay.LayerSet(d.Layers) & relay.AllLayers, watchers: d.Watchers}
	if d.Track == nil {
		t.request(d.Handle, func(old *trackRequests) { old.demand, old.layers, old.watchers = true, w.layers, w.watchers })
		return nil
	}
	op := &opening{handle: uint16(d.Handle), ref: TrackRef{Room: d.Track.Room, ID: relay.TrackID(d.Track.Id)}, waiting: w}
	t.mu.Lock()
	defer t.mu.Unlock()
	if d.Handle > 0xffff || t.opening[op.handle] != nil || t.byHandle[op.handle] != nil {
		return fmt.Errorf("%w: handle %d is in use or invalid", ErrProtocol, d.Handle)
	}
	t.s.control.reuse(op.handle)
	switch {
	case op.ref.ID == "" || len(op.ref.ID) > maxName || len(op.ref.Room) > maxName:
		t.refuse(op.handle, errName)
		return nil
	case len(t.opening) >= maxStreams:
		t.refuse(op.handle, errTooMany)
		return nil
	}
	t.opening[op.handle] = op
	waiting, busy := t.rooms[op.ref.Room]
	if t.rooms[op.ref.Room] = append(waiting, op); !busy {
		t.s.unit.Go(&t.s.wg, func() { t.openAll(op.ref.Room) })
	}
	return nil
}

// openAll opens the requested tracks of one room.
func (t *outgoingStreams) openAll(room string) {
	for t.s.ctx.Err() == nil {
		t.mu.Lock()
		queued := t.rooms[room]
		if len(queued) == 0 {
			delete(t.rooms, room)
			t.mu.Unlock()
			return
		}
		op := queued[0]
		t.rooms[room] = queued[1:]
		t.mu.Unlock()
		o, err := t.open(op)
		for more := true; more; {
			t.mu.Lock()
			w := op.waiting
			op.waiting = trackRequests{}
			if more = o != nil && w != op.waiting; !more {
				delete(t.opening, op.handle) // from now on, the control reader handles requests directly
			}
			t.mu.Unlock()
			if more {
				o.apply(w)
			}
		}
		if err != nil {
			t.refuse(op.handle, err)
		}
	}
}

// refuse notifies the peer that its request for a track was refused, and counts the refusal.
func (t *outgoingStreams) refuse(handle uint16, err error) {
	why := err.Error()
	why = strings.ToValidUTF8(why[:min(len(why), maxReason)], "") // a split rune would fail to marshal and end the session
	t.s.counters.refusedPulls.Add(1)
	t.refusedTracks.count(why)
	t.s.control.add(&linkpb.Control{Body: &linkpb.Control_Refused{Refused: &linkpb.Refused{Handle: uint32(handle), Reason: why}}})
}

var (
	errTooMany = errors.New("too many streams")
	errName    = errors.New("invalid name")
)

// open asks the Handler for the track and attaches a stream to it. Nothing is sent yet.
func (t *outgoingStreams) open(op *opening) (_ *outStream, err error) {
	var track *track.Track
	if failed := t.s.callHandler(func() { track, err = t.s.endpoint.cfg.Handler.Serve(t.s, op.ref) }); failed != nil {
		return nil, failed
	}
	if err != nil {
		return nil, err
	}
	o := &outStream{s: t.s, handle: op.handle, ref: op.ref, track: track}
	t.mu.Lock()
	full := t.ended != nil || len(t.byHandle) >= maxStreams || t.tracks[op.ref.ID] >= maxPerTrack
	if !full {
		t.byHandle[o.handle] = o
		t.tracks[o.ref.ID]++
	}
	t.mu.Unlock()
	if full {
		return nil, errTooMany
	}
	t.s.control.add(&linkpb.Control{Body: &linkpb.Control_Opened{Opened: &linkpb.Opened{Handle: uint32(op.handle)}}})
	for enc := range uint8(relay.MaxSpatial) {
		if c, ok := track.LastClock(enc); ok {
			o.sendClock(c) // the peer takes it for new, so the next one must follow
		}
	}
	tap := track.Attach(o, relay.NoLayers)
	o.tap.Store(tap)
	if o.ended.Load() {
		tap.Detach() // the track ended while it was being opened
	}
	return o, nil
}

func (t *outgoingStreams) remove(o *outStream) {
	if !t.streams.remove(o.handle, o) {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.tracks[o.ref.ID]--; t.tracks[o.ref.ID] == 0 {
		delete(t.tracks, o.ref.ID)
	}
}

// Revoke ends all streams that send a track to the peer, as if the track had ended, which makes the peer look for
// another route. A node calls it after switching to a different source node for the track, if continuing to serve the
// peer could create a routing loop.
func (s *Session) Revoke(id relay.TrackID) {
	for _, o := range s.outgoing.all() {
		if o.ref.ID == id {
			o.Close()
		}
	}
}

// sendStats sends the peer the sent and dropped packet counts of each outgoing track that has dropped more packets, and
// the number of local sinks of each incoming track.
func (s *Session) sendStats() {
	for _, o := range s.outgoing.all() {
		dropped := o.dropped.Load()
		if dropped == o.reportedDrops {
			continue // the peer reads no other counter
		}
		o.reportedDrops = dropped
		stats := &linkpb.TrackStats{
			Handle: uint32(o.handle), Packets: o.packets.Load(), Bytes: o.bytes.Load(), Shed: dropped,
		}
		s.control.add(&linkpb.Control{Body: &linkpb.Control_Stats{Stats: stats}})
	}
	for _, u := range s.incoming.all() {
		u.reportWatchers()
	}
}
