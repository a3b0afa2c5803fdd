package rtc

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4"

	"maille/relay"
	"maille/relay/track"
)

// Packets of a frame that differ by one byte are nearly always padded to the same size. Receivers see the original
// payload.
func TestAlignment(t *testing.T) {
	const header = 12
	sizes := make(map[int]bool)
	for size := header + 1; size < 1400; size++ {
		n := alignment(size)
		if n == 0 {
			continue
		}
		head, payload := make([]byte, header, 1500), bytes.Repeat([]byte{7}, size-header)
		head[0] = 0x80
		b := head[:header+len(pad(head, payload, n))]
		var got rtp.Packet
		if err := got.Unmarshal(b); err != nil || !bytes.Equal(got.Payload, payload) {
			t.Fatalf("%d bytes arrive as %d: %v", len(payload), len(got.Payload), err)
		}
		if sizes[len(b)] = true; len(b) > 1200 || len(b) > size*103/100 {
			t.Errorf("%d bytes grow to %d", size, len(b))
		}
	}
	if len(sizes) != 40 {
		t.Errorf("packets have %d sizes", len(sizes))
	}
}

func TestVideoIsPaddedOnlyWhenAllowed(t *testing.T) {
	for _, allowed := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			tr := track.New("TR_V", relay.Video, webrtc.MimeTypeVP8)
			defer tr.Close()
			s, k := watch(t, tr, Down{}, relay.Now)
			s.peer.options.PadVideo = allowed
			p := (&camera{now: relay.Now}).next()
			p.Payload = p.Buffer()[:1001]
			tr.Push(p)
			time.Sleep(20 * time.Millisecond)
			if got := k.got(); len(got) != 1 || got[0].Padding != allowed {
				t.Errorf("padding allowed %t: got %v", allowed, got)
			}
		})
	}
}
