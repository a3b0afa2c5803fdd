package receive

import (
	"testing"
	"time"

	"github.com/pion/rtp/codecs"

	"maille/bench/load/clip"
	"maille/bench/load/stamp"
)

// svcServer forwards the VP9 recording to one subscriber.
type svcServer struct {
	layer func(picture uint32) uint8
	// lower forwards the lower spatial layers of every picture, not only of key pictures.
	lower bool
	// unmarked leaves the marker bit as the publisher set it.
	unmarked bool
	key      uint32 // number of an additional keyframe, besides the first picture
	// delay returns how late the first packet of a frame arrives, in pictures.
	delay func(picture uint32, layer uint8) uint32
}

const (
	svcLength = 150
	forever   = 2 * svcLength
)

// play returns the number of frames forwarded in the subscriber's layer, the number of frames rendered, and the
// subscriber itself.
func (f svcServer) play(t *testing.T) (forwarded, shown int, s *Subscriber) {
	t.Helper()
	camera, err := clip.NewSVC(1, 0)
	if err != nil {
		t.Fatal(err)
	}
	s = NewSubscriber(0, 9, NewTotals(1))
	seq, due := uint16(65500), make(map[uint32][]Packet)
	for n := uint32(1); n <= svcLength; n++ {
		at := int64(startTime) + int64(n)*int64(defaultFrameInterval)
		camera.Picture(n, n == 1 || n == f.key, func() time.Time { return time.Unix(0, at) }, func(p clip.SVCPacket) {
			var d codecs.VP9Packet
			if _, err := d.Unmarshal(p.Payload); err != nil {
				t.Fatal(err)
			}
			own := d.SID == f.layer(n)
			if d.SID > f.layer(n) || !own && d.Z && !f.lower {
				return
			}
			if own && d.E {
				forwarded++
			}
			seq++
			out, arrives := Packet{SSRC: 7, Seq: seq, Video: true, Marked: p.Marker || own && d.E && !f.unmarked}, n
			if m := new(stamp.Stamp); d.E {
				clip.Stamp(m, p.Payload)
				out.Stamp = m
			}
			if d.B && f.delay != nil {
				arrives += f.delay(n, d.SID)
			}
			due[arrives] = append(due[arrives], out)
		})
		for _, p := range due[n] {
			p.At = at
			s.Take(p)
		}
		for _, p := range s.tracks.Get(1).svc.pictures {
			if p.decoded && p.top.Sent != 0 {
				s.tracks.Get(1).svc.pictures[p.number%svcPictures].top.Sent = 0 // mark as counted
				shown++
			}
		}
	}
	return forwarded, shown, s
}

func TestSVCFramesCountIfABrowserDecodesThem(t *testing.T) {
	always := func(layer uint8) func(uint32) uint8 { return func(uint32) uint8 { return layer } }
	from21 := func(before, after uint8) func(uint32) uint8 {
		return func(n uint32) uint8 {
			if n < 21 {
				return before
			}
			return after
		}
	}
	// Picture 21 is in the base temporal layer, so all later ones depend on it.
	late := func(layer uint8, pictures uint32) func(uint32, uint8) uint32 {
		return func(n uint32, l uint8) uint32 {
			if n == 21 && l == layer {
				return pictures
			}
			return 0
		}
	}
	const all = -1
	for name, tc := range map[string]struct {
		svcServer
		maxShown int // maximum number of frames rendered
	}{
		"lowest layer":                         {svcServer{layer: always(0)}, all},
		"middle layer":                         {svcServer{layer: always(1)}, all},
		"middle layer with the one below":      {svcServer{layer: always(1), lower: true}, all},
		"highest layer":                        {svcServer{layer: always(2)}, all},
		"highest layer with those below":       {svcServer{layer: always(2), lower: true}, svcLength / 5},
		"middle layer without a marker bit":    {svcServer{layer: always(1), unmarked: true}, 0},
		"down at a keyframe":                   {svcServer{layer: from21(2, 1), key: 21}, all},
		"down without a keyframe":              {svcServer{layer: from21(2, 1)}, 20},
		"down after lower layers":              {svcServer{layer: from21(1, 0), lower: true}, all},
		"up at a keyframe":                     {svcServer{layer: from21(0, 2), key: 21}, all},
		"up without a keyframe":                {svcServer{layer: from21(0, 1), lower: true}, 20},
		"a packet is late":                     {svcServer{layer: always(1), delay: late(1, 6)}, all},
		"a packet is lost":                     {svcServer{layer: always(1), delay: late(1, forever)}, 20},
		"a keyframe lost a packet below":       {svcServer{layer: always(2), key: 21, delay: late(1, forever)}, 20},
		"a lower layer lost a reference frame": {svcServer{layer: always(1), lower: true, delay: late(0, forever)}, 21},
	} {
		forwarded, shown, s := tc.play(t)
		switch {
		case tc.maxShown != all && shown > tc.maxShown:
			t.Errorf("%s: %d of %d frames were shown, want at most %d", name, shown, forwarded, tc.maxShown)
		case tc.maxShown == all && shown != forwarded:
			t.Errorf("%s: %d of %d frames were shown, want all", name, shown, forwarded)
		case tc.maxShown == all:
			video, want := s.totals.Video, s.streams.Get(7).received
			if video.Received != want || video.Lost != 0 || video.Repeated != 0 {
				t.Errorf("%s: %+v, want %d packets received once", name, video, want)
			}
		}
	}
}
