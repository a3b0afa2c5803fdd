package track

import "maille/relay"

// Holder is a Classifier that can keep the packets of an audio track back until it knows their layer. Its methods are
// serialised with Classify.
type Holder interface {
	Classifier
	// Hold is called before Classify. If it returns true, it has retained the packet, and Classify is not called yet.
	Hold(*relay.Packet) bool
	// Held returns the oldest packet that no longer has to wait, with its reference, or nil.
	Held(now int64) *relay.Packet
	// Discard releases the packets that are held.
	Discard()
}

// classifier is a Classifier, and the same value as a Holder if it is one.
type classifier struct {
	Classifier
	holder Holder
}

// DeliverHeld delivers the packets that the track's Holder has stopped holding. The next Push would do the same.
func (t *Track) DeliverHeld() {
	t.withHolder(func(e *encoding, h Holder) { t.deliverHeld(e, h, t.now()) })
}

func (t *Track) discardHeld() {
	t.withHolder(func(_ *encoding, h Holder) { h.Discard() })
}

func (t *Track) withHolder(f func(*encoding, Holder)) {
	if c := t.classify.Load(); c != nil && c.holder != nil {
		e := &t.encodings[0]
		e.deliverMu.Lock()
		defer e.deliverMu.Unlock()
		f(e, c.holder)
	}
}

// deliverHeld implements DeliverHeld. The caller must hold e.deliverMu.
func (t *Track) deliverHeld(e *encoding, h Holder, now int64) {
	for p := h.Held(now); p != nil; p = h.Held(now) {
		h.Classify(p)
		t.deliver(e, p, now)
		p.Release()
	}
}
