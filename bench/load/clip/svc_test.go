package clip

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/pion/rtp/codecs"

	"maille/bench/encoded"
	"maille/bench/load/stamp"
	"maille/relay/codec"
)

// replayed is a packet of the recording with its payload descriptor parsed.
type replayed struct {
	SVCPacket
	codecs.VP9Packet
}

// replay returns the packets of three passes through the recording, grouped by picture. A keyframe is requested in the
// last pass.
func replay(t *testing.T) (pictures [][]replayed) {
	t.Helper()
	c, err := NewSVC(1, 0)
	if err != nil {
		t.Fatal(err)
	}
	for n := range c.loopStart + 3*recordedLoop {
		var packets []replayed
		c.Picture(uint32(n+1), n == 0 || n == c.loopStart+2*recordedLoop+13, func() time.Time { return time.Unix(int64(n), 0) }, func(p SVCPacket) {
			r := replayed{SVCPacket: SVCPacket{slices.Clone(p.Payload), slices.Clone(p.Dependencies), p.Marker}}
			if _, err := r.Unmarshal(r.SVCPacket.Payload); err != nil || len(p.Payload) > MaxPayload {
				t.Fatalf("a payload of %d bytes: %v", len(p.Payload), err)
			}
			packets = append(packets, r)
		})
		pictures = append(pictures, packets)
	}
	return pictures
}

// The loop contains the case that freezes video on a naive server: pictures in temporal layer 0 or 1 that end without a
// marker bit.
func TestRecordingHasDroppedLayers(t *testing.T) {
	r, err := loadRecording()
	if err != nil {
		t.Fatal(err)
	}
	dropped := 0
	for _, picture := range r.pictures[r.loopStart:] {
		if last := picture[len(picture)-1]; !last.marker && last.TID < 2 && int(last.SID) < len(SVCSizes)-1 {
			dropped++
		}
	}
	if dropped < 3 {
		t.Errorf("%d reference pictures of the loop lack their highest layer, want at least 3", dropped)
	}
}

// libvpx decodes each spatial layer across the loop point. The layer is forwarded as a server would forward it: lower
// layers are included only in key pictures.
func TestDecoderPlaysEachSpatialLayer(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	encoded.Need(t)
	pictures := replay(t)
	for layer, size := range SVCSizes {
		file, want := bytes.NewBuffer(ivf("VP90", size)), 0
		for n, packets := range pictures {
			var picture []byte
			for _, p := range packets {
				if int(p.SID) == layer || int(p.SID) < layer && !p.Z {
					picture = append(picture, p.VP9Packet.Payload...)
				}
			}
			if len(picture) > 0 {
				file.Write(ivfFrameHeader(len(picture), n))
				file.Write(picture)
				want++
			}
		}
		const thumbnail = 16 * 9
		out := decode(t, file, "-f", "ivf", "-c:v", "libvpx-vp9", "-i", "-", "-fps_mode", "passthrough", "-s", "16x9", "-pix_fmt", "gray", "-f", "rawvideo", "-")
		if got := len(out) / thumbnail; got != want || want < len(pictures)/2 {
			t.Errorf("layer %d: %d of %d frames decoded, in %d pictures", layer, got, want, len(pictures))
		}
	}
}

// The stamp and both descriptors agree in every packet, and every reference points to a frame that was sent.
func TestReplayIsConsistent(t *testing.T) {
	type frameID struct {
		picture uint16
		layer   uint8
	}
	sent := make(map[frameID]bool)
	var structure, fresh codec.Structure
	frames := uint16(0)
	for n, packets := range replay(t) {
		for _, p := range packets {
			d, err := codec.ParseDescriptor(p.Dependencies, &structure, &fresh)
			if d.Structured {
				structure = fresh
			}
			if p.B {
				frames++
			}
			if err != nil || d.Start != p.B || d.End != p.E || d.Spatial != p.SID || d.Temporal != p.TID || d.Structured != p.V || d.Frame != frames {
				t.Fatalf("picture %d, layer %d: dependency descriptor %+v: %v", n, p.SID, d, err)
			}
			if p.P && !sent[frameID{p.PictureID - uint16(p.PDiff[0]), p.SID}] {
				t.Fatalf("picture %d, layer %d refers to a frame %d pictures back that was not sent", n, p.SID, p.PDiff[0])
			}
			sent[frameID{p.PictureID, p.SID}] = true
			var s stamp.Stamp
			found, intact := Stamp(&s, p.SVCPacket.Payload)
			if found != p.E || found && (!intact || s.Encoding != p.SID || s.Key == p.P || p.P && s.Base != uint16(p.PDiff[0])) {
				t.Fatalf("picture %d, layer %d: stamp %+v, found %t, intact %t", n, p.SID, s, found, intact)
			}
		}
	}
}

// One checksum in 65,536 looks like a stamp's magic number when a superframe index follows it.
func TestStampBeforeSuperframeIndex(t *testing.T) {
	index := []byte{0xc1, 1, 1, 0xc1}
	payload := append(make([]byte, 100), index...)
	for sent := range time.Duration(1 << 18) {
		var got stamp.Stamp
		want := stamp.Stamp{Sent: sent}
		want.Put(payload[:100])
		if _, intact := Stamp(&got, payload); !intact || got != want {
			t.Fatalf("got %+v (intact: %t), want %+v", got, intact, want)
		}
	}
}
