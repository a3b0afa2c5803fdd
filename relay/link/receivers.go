package link

import (
	"context"
	"runtime/pprof"
	"strconv"
	"sync"

	"maille/relay"
	"maille/relay/wire"
)

const (
	// A backlog gets one receiver for every datagramsPerReceiver datagrams. That is about 50 µs of work, several times
	// the cost of waking a goroutine. Decryption and parsing stay on one goroutine and are a fifth of the work, so more
	// than maxReceivers would gain little.
	datagramsPerReceiver = 16
	maxReceivers         = 8
	// maxAssigned limits the frames per round, and thereby the receivers' memory and the wait of a round's first frame.
	maxAssigned = 1024
)

// receivers spreads the frames of a backlog of direct datagrams over several goroutines. It works in rounds: each
// stream's frames are assigned to one receiver, and the next round starts when all receivers have finished. Streams
// therefore stay in order, and frames can alias the receive buffer. A link without a backlog starts no goroutine.
//
// Its methods are called only by directReceiver.run.
type receivers struct {
	s        *Session
	count    int // receivers for the current backlog; below 2, frames are handled immediately
	assigned int // frames in the current round
	all      [maxReceivers]receiver
	round    sync.WaitGroup
}

type receiver struct {
	frames []assignedFrame
	start  chan struct{} // nil until the goroutine is needed
}

type assignedFrame struct {
	wire.Frame
	joined *relay.Packet // the packet that the frame completes, if it was split
	to     *Upstream
	now    int64
}

// plan sets the number of receivers for a backlog.
func (r *receivers) plan(datagrams int) { r.count = min(datagrams/datagramsPerReceiver, maxReceivers) }

// add passes a frame to its stream, at the latest when flush is called.
func (r *receivers) add(u *Upstream, f *wire.Frame, now int64) {
	if r.count < 2 {
		u.receiveFrame(f, now)
		return
	}
	var joined *relay.Packet
	if f.Part != wire.Whole { // here, because the session's Joiner would evict the halves of a receiver that falls behind
		if joined = u.assemble(f); joined == nil {
			return
		}
	}
	// Fibonacci hashing, because consecutive handles tend to alternate between audio and video.
	to := &r.all[int(u.handle*40503)*r.count>>16]
	to.frames = append(to.frames, assignedFrame{*f, joined, u, now})
	if r.assigned++; r.assigned == maxAssigned {
		r.flush()
	}
}

// flush runs a round. The calling goroutine acts as the first receiver that has frames.
func (r *receivers) flush() {
	if r.assigned == 0 {
		return
	}
	r.assigned = 0
	var own *receiver
	for i := range r.all[:r.count] {
		switch next := &r.all[i]; {
		case len(next.frames) == 0:
		case own == nil:
			own = next
		default:
			r.round.Add(1)
			r.wake(i)
		}
	}
	own.run()
	r.round.Wait()
}

func (r *receivers) wake(i int) {
	if r.all[i].start == nil {
		r.startGoroutine(i)
	}
	r.all[i].start <- struct{}{}
}

func (r *receivers) startGoroutine(i int) {
	w := &r.all[i]
	w.start = make(chan struct{}, 1)
	r.s.unit.Go(&r.s.wg, func() {
		// The label shows each receiver's share in a CPU profile.
		pprof.Do(context.Background(), pprof.Labels("loop", "link receiver "+strconv.Itoa(i)), func(context.Context) {
			for range w.start {
				r.s.do(w.run) // the round must finish even after a panic
				r.round.Done()
			}
		})
	})
}

// stop makes the goroutines exit.
func (r *receivers) stop() {
	for i := range r.all {
		if start := r.all[i].start; start != nil {
			close(start)
		}
	}
}

func (w *receiver) run() {
	for i := range w.frames {
		if f := &w.frames[i]; f.joined != nil {
			f.to.receivePacket(f.joined, &f.Frame, f.now)
		} else {
			f.to.receiveFrame(&f.Frame, f.now)
		}
	}
	clear(w.frames)
	w.frames = w.frames[:0]
}
