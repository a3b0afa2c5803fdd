package link

import (
	"time"

	"maille/relay/wire"
)

const (
	// Once packet loss exceeds copyAboveLoss, audio is sent twice until loss falls below copyBelowLoss. Above
	// copyTwiceAboveLoss it is sent three times. Unlike a retransmission, a redundant copy does not cost a round trip,
	// and 80 extra bytes in a datagram are almost free.
	copyAboveLoss      = 0.02
	copyBelowLoss      = 0.012
	copyTwiceAboveLoss = 0.1
	// Packet loss is bursty, so a copy is sent at least minCopyDistance datagrams after the original, or after
	// maxCopyDelay if the link sends fewer datagrams than that.
	minCopyDistance = 8
	maxCopyDelay    = int64(40 * time.Millisecond)
	// At most maxAudioCopies copies are queued, and copies older than maxCopyAge are dropped.
	maxAudioCopies = 128
	maxCopyAge     = int64(80 * time.Millisecond)
	// A copy normally waits for a datagram with spare space. After copyPriorityDelay it takes priority over video.
	copyPriorityDelay = int64(10 * time.Millisecond)
)

// audioCopies holds redundant copies of audio packets, to be sent in later datagrams.
type audioCopies struct {
	perPacket uint8 // copies per packet, not counting the original
	waiting   packetQueue
	datagrams uint32 // number of datagrams sent so far
}

// adapt sets the number of copies per packet based on the current loss rate.
func (d *audioCopies) adapt(loss float64) {
	switch {
	case loss > copyTwiceAboveLoss:
		d.perPacket = 2
	case loss > copyAboveLoss:
		d.perPacket = 1
	case loss < copyBelowLoss:
		d.perPacket = 0
	}
}

// add schedules copies of a packet that was just added to a bundle.
func (d *audioCopies) add(e entry, prev uint16, hasPrev bool, now int64) {
	if d.perPacket == 0 {
		return
	}
	e.p.Retain()
	e.repair, e.prev, e.hasPrev = true, prev, hasPrev
	e.copiesLeft = d.perPacket
	d.push(e, now)
}

func (d *audioCopies) push(e entry, now int64) {
	e.at, e.afterDatagram = now, d.datagrams
	if gone := d.waiting.pushBounded(e, maxAudioCopies); gone.p != nil {
		gone.p.Release()
	}
}

// due reports whether the oldest copy is ready to be sent, and when it was queued.
func (d *audioCopies) due(now int64) (since int64, ok bool) {
	if d.waiting.Len() == 0 {
		return 0, false
	}
	e := d.waiting.At(0)
	return e.at, d.datagrams-e.afterDatagram >= minCopyDistance || now-e.at >= maxCopyDelay
}

// pop returns the next copy that is ready to be sent, or an entry with a nil p if there is none.
func (d *audioCopies) pop(now int64) entry {
	for {
		if _, ok := d.due(now); !ok {
			return entry{}
		}
		e := d.waiting.Pop()
		if now-e.at <= maxCopyAge {
			return e
		}
		e.p.Release()
	}
}

// putBack requeues a copy that did not fit into the bundle.
func (d *audioCopies) putBack(e entry) { d.waiting.PushFront(e) }

// beforeVideo reports whether copies take precedence over video in the current bundle.
func (d *audioCopies) beforeVideo(now int64, withAudio bool) bool {
	since, ok := d.due(now)
	return ok && (withAudio || now-since > copyPriorityDelay)
}

// addAudioCopies adds as many due copies to the bundle as fit.
func (b *bundler) addAudioCopies(bundle *wire.Bundle, via *lane, now int64) {
	for !bundle.Full() {
		e := b.copies.pop(now)
		if e.p == nil {
			return
		}
		again := e.copiesLeft > 1
		if again {
			e.p.Retain()
		}
		if !b.add(bundle, e, via) {
			if again {
				e.p.Release()
			}
			b.copies.putBack(e)
			return
		}
		if again {
			e.copiesLeft--
			b.copies.push(e, now)
		}
		b.s.counters.audioCopies.Add(1)
	}
}
