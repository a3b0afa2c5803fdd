package link

import (
	"slices"
	"sync"

	"maille/relay"
	"maille/relay/link/repair"

	linkpb "maille/proto/link"
)

// pendingNACKs holds sequence numbers that local sinks have NACKed and that have not been forwarded to the peer yet.
// Clients NACK packets lost on the link within milliseconds, when the link's own repair is already in progress, so
// their NACKs are forwarded only if that repair fails.
type pendingNACKs struct {
	sync.Mutex // guards seqs
	seqs       [relay.MaxSpatial][]uint16
}

// Resend implements relay.Source. It may be called from within Push, which holds the encoding's lock, so it defers the
// work to the maintain goroutine.
func (u *Upstream) Resend(spatial uint8, seqs []uint16) {
	if u.Err() != nil || spatial >= relay.MaxSpatial {
		return
	}
	w := &u.pendingNACKs
	w.Lock()
	for _, q := range seqs {
		if len(w.seqs[spatial]) == maxResend {
			break
		}
		if !slices.Contains(w.seqs[spatial], q) {
			w.seqs[spatial] = append(w.seqs[spatial], q)
		}
	}
	w.Unlock()
	if u.s.repairs.markGap(u) {
		u.s.wake()
	}
}

// forwardNACKs sends an encoding's pending NACKs to the peer. NACKs for packets that the repair chain is still trying
// to recover stay pending, and NACKs for packets that have since arrived are discarded.
func (u *Upstream) forwardNACKs(encoding uint8, c *repair.Chain) {
	w := &u.pendingNACKs
	w.Lock()
	defer w.Unlock()
	if len(w.seqs[encoding]) == 0 {
		return
	}
	m := &linkpb.Resend{Handle: uint32(u.handle), Encoding: uint32(encoding)}
	keep := w.seqs[encoding][:0]
	for _, q := range w.seqs[encoding] {
		switch {
		case c == nil || c.GaveUp(q):
			m.Seqs = append(m.Seqs, uint32(q))
		case !c.Has(q):
			keep = append(keep, q)
		}
	}
	w.seqs[encoding] = keep
	if len(m.Seqs) > 0 {
		u.s.control.add(&linkpb.Control{Body: &linkpb.Control_Resend{Resend: m}})
	}
}
