package track

import (
	"testing"

	"maille/relay"
)

func TestRetransmittedKeyframeStartsGroupLongAfterPrevious(t *testing.T) {
	track := newTrack(t)
	push := func(seq uint16, key bool) {
		track.Push(packet(seq, func(p *relay.Packet) { p.Timestamp, p.Keyframe = uint32(seq), key }))
	}
	for seq := range uint16(40_000) {
		push(seq, seq == 0)
	}
	push(40_001, false)
	push(40_000, true)
	equal(t, "keyframes", track.Stats().Encodings[0].Keyframes, 2)
}

func TestNACKLimitDoesNotApplyToNextCycle(t *testing.T) {
	var now int64
	track, from := newTrack(t, WithClock(func() int64 { return now })), &source{}
	track.SetSource(from)
	const lost = 65_530
	for range 2 {
		for seq := range 1 << 16 {
			if seq != lost {
				track.Push(packet(uint16(seq), nil))
			}
		}
		for range maxNACKs + 1 {
			now += nackInterval
			track.Resend(0, []uint16{lost})
		}
	}
	equal(t, "requests", len(from.resends), 2*maxNACKs)
}
