package rtc

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4"

	"maille/relay"
	"maille/relay/codec"
	"maille/relay/track"
)

func TestWithoutTrailer(t *testing.T) {
	for payload, want := range map[string]string{
		"":                           "",
		"LKTS":                       "LKTS",
		"frame":                      "frame",
		"frame" + "ab\xf8LKTS":       "frame",
		"frame" + "\xfaLKTS":         "frame",
		"\xfaLKTS":                   "",
		"frame" + "\xfbLKTS":         "frame\xfbLKTS", // length is shorter than the trailer's suffix
		"frame" + "\x00LKTS":         "frame\x00LKTS", // length exceeds the payload
		"frame" + "ab\xf8LKTS" + "x": "frameab\xf8LKTSx",
	} {
		if got := string(withoutTrailer([]byte(payload))); got != want {
			t.Errorf("%q becomes %q, want %q", payload, got, want)
		}
	}
}

// Each frame has a trailer, also in a lower spatial layer. In an aggregation packet, the size of the last NAL unit includes it.
func TestTrailerIsCutFromFrames(t *testing.T) {
	const trailer = "ab\xf8LKTS"
	for name, c := range map[string]struct {
		mime     string
		marker   bool
		in, want string
	}{
		"H.264 NAL unit":      {webrtc.MimeTypeH264, true, "\x65\x88idr" + trailer, "\x65\x88idr"},
		"H.264 STAP-A":        {webrtc.MimeTypeH264, true, "\x18\x00\x02\x67s\x00\x09\x65\x88" + trailer, "\x18\x00\x02\x67s\x00\x02\x65\x88"},
		"H.265 aggregation":   {webrtc.MimeTypeH265, true, "\x60\x01\x00\x03\x40\x01v\x00\x0a\x26\x01\x80" + trailer, "\x60\x01\x00\x03\x40\x01v\x00\x03\x26\x01\x80"},
		"across NAL units":    {webrtc.MimeTypeH264, true, "\x18\x00\x02\x67s\x00\x05\xf6LKTS", "\x18\x00\x02\x67s\x00\x05\xf6LKTS"},
		"wrong NAL unit size": {webrtc.MimeTypeH264, true, "\x18\x00\x02\x67s\xff\xff\x65\x88" + trailer, "\x18\x00\x02\x67s\xff\xff\x65\x88" + trailer},
		"end of a VP9 layer":  {webrtc.MimeTypeVP9, false, "\x2e\x00\x00\x40frame" + trailer, "\x2e\x00\x00\x40frame"},
		"within a VP9 layer":  {webrtc.MimeTypeVP9, false, "\x2a\x00\x00\x40frame" + trailer, "\x2a\x00\x00\x40frame" + trailer},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				tr := track.New("TR_V", relay.Video, c.mime)
				defer tr.Close()
				tr.SetSource(&recordingSource{})
				s, k := watch(t, tr, Down{MaxSpatial: 2, MaxTemporal: 2, CutTrailer: true}, relay.Now)
				p := relay.NewPacket()
				p.SSRC, p.Marker, p.Arrived = 9, c.marker, relay.Now()
				p.Payload = p.Buffer()[:copy(p.Buffer(), c.in)]
				codec.NewInspector(c.mime).Inspect(p)
				p.Retain()
				defer p.Release()
				tr.Push(p)
				time.Sleep(time.Millisecond)
				sent := k.got()
				if len(sent) != 1 || string(sent[0].Payload) != c.want {
					t.Fatalf("sent %q, want %q", payloads(sent), c.want)
				}
				s.answerNacks(relay.Now(), []uint16{sent[0].SequenceNumber})
				if sent = k.got(); len(sent) != 2 || !bytes.Equal(sent[1].Payload[originBytes:], sent[0].Payload) {
					t.Errorf("sent and retransmitted %q", payloads(sent))
				}
				if string(p.Payload) != c.in {
					t.Errorf("other subscribers get %q", p.Payload)
				}
			})
		})
	}
}

func payloads(packets []rtp.Packet) (out [][]byte) {
	for _, p := range packets {
		out = append(out, p.Payload)
	}
	return out
}
