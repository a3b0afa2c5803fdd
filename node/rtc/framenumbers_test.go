package rtc

import (
	"encoding/binary"
	"testing"

	"github.com/pion/webrtc/v4"

	"maille/relay"
)

// With three spatial layers at 30 fps, frame numbers advance by half of their range during a pause of six minutes.
func TestFrameNumbersContinueAfterLongPause(t *testing.T) {
	f := newForwarder(Down{Kind: relay.Video, Mime: webrtc.MimeTypeAV1}, 1)
	keyframe := func(number uint16) uint16 {
		p := &relay.Packet{
			Seq: number, Timestamp: uint32(number) * 1000, Arrived: int64(number) * 1e9 / 90,
			Keyframe: true, FrameStart: true, Marker: true,
			Payload: []byte{1}, Descriptor: binary.BigEndian.AppendUint16([]byte{0xc0}, number),
		}
		o, why, ok, _, _ := f.pass(p)
		if !ok {
			t.Fatalf("frame %d was dropped: %v", number, why)
		}
		return binary.BigEndian.Uint16(f.frames.append(nil, p, o.Seq)[frameNumberAt:])
	}
	if before, after := keyframe(100), keyframe(40_000); after != before+1 {
		t.Errorf("frame number %d follows %d", after, before)
	}
}
