package link

import (
	"strconv"

	"maille/relay"
	"maille/relay/wire"
)

const (
	// A backlog gets one receiver for every datagramsPerReceiver datagrams. That is about 25 µs of work, several times
	// the cost of waking a goroutine. Decryption and parsing stay on one goroutine, so more than maxReceivers would
	// gain little.
	datagramsPerReceiver = 12
	maxReceivers         = 8
	// maxAssigned limits the frames per round, and thereby the receivers' memory and the wait of a round's first frame.
	maxAssigned = 1024
)

// receivers spreads the frames of a backlog of direct datagrams over several goroutines. It works in rounds: each
// stream's frames are assigned to one receiver, and a round starts when the previous one has finished, so streams stay
// in order. The caller decrypts the datagrams of the next round meanwhile. A link without a backlog starts no goroutine.
//
// Its methods are called only by directReceiver.run.
type receivers struct {
	s        *Session
	count    int // receivers for the current backlog; if 0, frames are handled immediately
	assigned int // frames in the next round
	all      [maxReceivers]receiver
}

type receiver struct {
	helper
	index  int
	next   []assignedFrame
	frames []assignedFrame // of the running round
}

type assignedFrame struct {
	wire.Frame
	joined *relay.Packet // the packet that the frame completes, if it was split or copied
	to     *Upstream
	now    int64
}

// plan sets the number of receivers for a backlog.
func (r *receivers) plan(datagrams int) {
	if r.count = min(datagrams/datagramsPerReceiver, maxReceivers); r.count == 0 {
		r.wait()
	}
}

// add passes a frame to its stream, at the latest after flush is called.
func (r *receivers) add(u *Upstream, f *wire.Frame, now int64) {
	if r.count > 0 && f.Part == wire.Whole {
		r.assign(u, f, nil, now)
		return
	}
	// Halves are joined here, because the session's Joiner would evict those of a receiver that falls behind.
	r.addCopy(u, f, now)
}

// addCopy is like add, but the caller may reuse the frame's memory immediately.
func (r *receivers) addCopy(u *Upstream, f *wire.Frame, now int64) {
	if r.count == 0 {
		u.receiveFrame(f, now)
	} else if p := u.assemble(f); p != nil {
		r.assign(u, f, p, now)
	}
}

func (r *receivers) assign(u *Upstream, f *wire.Frame, joined *relay.Packet, now int64) {
	// Fibonacci hashing, because consecutive handles tend to alternate between audio and video.
	to := &r.all[int(f.Handle*40503)*r.count>>16]
	to.next = append(to.next, assignedFrame{*f, joined, u, now})
	if r.assigned++; r.assigned == maxAssigned {
		r.flush()
	}
}

// flush waits for the running round and starts the next. Frames alias their datagrams, whose memory must therefore stay
// unchanged until flush has been called again.
func (r *receivers) flush() {
	r.wait()
	r.assigned = 0
	for i := range r.all[:r.count] {
		if w := &r.all[i]; len(w.next) > 0 {
			w.index, w.frames, w.next = i, w.next, w.frames
			w.start(r.s, w)
		}
	}
}

func (r *receivers) wait() {
	for i := range r.all {
		r.all[i].wait()
	}
}

// stop makes the goroutines exit.
func (r *receivers) stop() {
	for i := range r.all {
		r.all[i].stop()
	}
}

func (w *receiver) label() string { return "link receiver " + strconv.Itoa(w.index) }

func (w *receiver) run() {
	frames := w.frames
	w.frames = frames[:0]
	for i := range frames {
		if f := &frames[i]; f.joined != nil {
			f.to.receivePacket(f.joined, &f.Frame, f.now)
		} else {
			f.to.receiveFrame(&f.Frame, f.now)
		}
	}
	clear(frames)
}
