package attack

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pion/webrtc/v4"

	"maille/bench/fasttest"
	"maille/bench/integration"
	"maille/proto/livekit"
)

func (s *fixture) wantEnabled(c *integration.Client, mime string) {
	s.t.Helper()
	if !slices.ContainsFunc(c.Join().EnabledPublishCodecs, func(c *livekit.Codec) bool { return strings.EqualFold(c.Mime, mime) }) {
		s.t.Fatalf("%s is not enabled here", mime)
	}
}

// bitWriter writes integers of arbitrary bit width, most significant bit first.
type bitWriter struct {
	b []byte
	n int
}

func (w *bitWriter) put(v uint64, size int) *bitWriter {
	for size--; size >= 0; size-- {
		if w.n%8 == 0 {
			w.b = append(w.b, 0)
		}
		w.b[w.n/8] |= byte(v>>size&1) << (7 - w.n%8)
		w.n++
	}
	return w
}

// hugeDescriptor returns a dependency descriptor (AV1 RTP specification, appendix A) with more
// templates, decode targets and layers than allowed, and the largest resolutions.
func hugeDescriptor(frame uint16) []byte {
	w := new(bitWriter)
	w.put(1, 1).put(0, 1).put(0, 6).put(uint64(frame), 16) // start of frame, not end of frame
	w.put(1, 1).put(0, 1).put(0, 1).put(0, 1).put(0, 1)    // template dependency structure present
	w.put(63, 6).put(31, 5)                                // template offset, decode targets
	for range 3 {
		for range 7 {
			w.put(1, 2) // next temporal layer
		}
		w.put(2, 2) // next spatial layer
	}
	for range 40 {
		w.put(0, 2) // many more templates for the same layer
	}
	return w.b[:min(len(w.b), 240)]
}

// A publisher sends invalid structures in codecs that carry several layers in one stream: too many layers, frames
// without a start or an end, and references to unknown frames. Only the sender's own stream is affected.
func TestCodecStructures(t *testing.T) {
	fill := func(head ...byte) []byte { return append(head, make([]byte, 600)...) }
	for _, c := range fasttest.Sample(1, []struct {
		name, mime string
		payload    func(i int) []byte
		descriptor func(i int) []byte
	}{
		{"vp9 too many layers", webrtc.MimeTypeVP9, func(i int) []byte {
			// RFC 9628 payload descriptor with the I, L, F, B and V bits set, and the maximum layer count and
			// resolutions.
			b := []byte{0xba, 0x80 | byte(i>>8), byte(i), byte(i&7)<<5 | 0x1e, byte(i), 0xf8}
			for range 8 {
				b = append(b, 0xff, 0xff, 0xff, 0xff) // a spatial layer of 65535x65535
			}
			b = append(b, 255) // number of pictures in the picture group
			for range 255 {
				b = append(b, 0xfc, 0xff, 0xff, 0xff) // each with three references
			}
			return b[:min(len(b), 1100)]
		}, nil},
		{"vp9 frame without end", webrtc.MimeTypeVP9, func(i int) []byte {
			return fill(0xa8, 0x80|byte(i>>8), byte(i), 0, byte(i))
		}, nil},
		{"vp9 frame without start", webrtc.MimeTypeVP9, func(i int) []byte {
			return fill(0xe4, 0x80|byte(i>>8), byte(i), 0x20, byte(i))
		}, nil},
		{"av1 oversized structure", webrtc.MimeTypeAV1, func(int) []byte { return fill(0x18, 0x0a, 0xff, 0xff) }, func(i int) []byte {
			return hugeDescriptor(uint16(i))
		}},
		{"av1 frame without end", webrtc.MimeTypeAV1, func(i int) []byte {
			return fill(0x58, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff) // unterminated length field
		}, func(i int) []byte { return []byte{0x80, byte(i >> 8), byte(i)} }},
		{"av1 unknown templates", webrtc.MimeTypeAV1, func(int) []byte { return fill(0x10) }, func(i int) []byte {
			return []byte{0xc0 | byte(i&63), byte(i >> 8), byte(i)}
		}},
		{"h265 frame without end", webrtc.MimeTypeH265, func(i int) []byte {
			return fill(49<<1, byte(1+i%7), 0x80|19) // the first fragment of a keyframe
		}, nil},
		{"h265 truncated aggregation packet", webrtc.MimeTypeH265, func(i int) []byte {
			return append([]byte{48 << 1, 1, 0xff, 0xff, 33 << 1, 1}, make([]byte, i%9)...)
		}, nil},
		{"h264 frame without end", webrtc.MimeTypeH264, func(i int) []byte { return fill(28, 0x80|5) }, nil},
	}) {
		t.Run(c.name, func(t *testing.T) {
			runAttack(t, func(s *fixture) {
				guest := s.join(victims, "guest")
				s.wantEnabled(guest, c.mime)
				r, _ := s.rogue(guest, c.mime)
				for i := range 6000 {
					h := r.header(uint16(i))
					if id := r.ids[descriptorURI]; id != 0 && c.descriptor != nil {
						_ = h.SetExtension(id, c.descriptor(i))
					}
					r.send(h, c.payload(i))
					if i%5 == 0 {
						time.Sleep(time.Millisecond)
					}
				}
				time.Sleep(3 * time.Second) // the node updates its metrics every two seconds
				if got := s.c.Metrics(node)[`maille_client_packets_total{direction="in",kind="video"}`]; got < 5000 {
					t.Errorf("the node took %v packets of 6000: they are refused before anything reads them", got)
				}
			})
		})
	}
}
