package compose

import (
	"encoding/binary"
	"fmt"
	"image"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/rtp"

	"maille/bench/encoded"
	"maille/node/egress/file"
)

// simulcastSizes are the default layers of a 720p camera.
var simulcastSizes = []image.Point{{320, 180}, {640, 360}, {1280, 720}}

func TestLayerFitsTile(t *testing.T) {
	const highest = 3
	for _, tc := range []struct {
		layout       string
		participants int
		layers       []image.Point
		want         int
	}{
		{"grid", 1, simulcastSizes, 2},
		{"grid", 4, simulcastSizes, 1},
		{"grid", 16, simulcastSizes, 0},
		{"grid", 1, simulcastSizes[:2], 2}, // none is large enough
		{"grid", 4, make([]image.Point, 3), highest},
		{"grid", 4, []image.Point{{180, 320}, {360, 640}}, 0}, // portrait video is not cropped
	} {
		participants := listeners(tc.participants)
		participants[0].Camera = "camera"
		s := NewStage(Video{Width: 1280, Height: 720, Layout: tc.layout})
		s.Apply(file.Note{Participants: &participants})
		if got, shown := s.Layer("camera", tc.layers); got != tc.want || !shown {
			t.Errorf("%+v: layer %d, shown %v", tc, got, shown)
		}
		participants[0].Screen = "screen"
		s.Apply(file.Note{Participants: &participants})
		if got, shown := s.Layer("screen", simulcastSizes); got != highest || !shown {
			t.Errorf("%+v: the screen share gets layer %d, shown %v", tc, got, shown)
		}
	}
}

// A node that takes over subscribes to what the compositor, which has seen all earlier notes, will show.
func TestStagesAgreeAfterTakeover(t *testing.T) {
	participants, speaker, v := listeners(30), "29", Video{Width: 1280, Height: 720}
	compositor, successor := NewStage(v), NewStage(v)
	compositor.Apply(file.Note{Participants: &participants, Speaker: &speaker})
	for _, s := range []*Stage{compositor, successor} {
		s.Apply(file.Note{Participants: &participants, Takeover: true})
	}
	if !reflect.DeepEqual(compositor.tiles, successor.tiles) {
		t.Errorf("the compositor shows\n%v\nand the recorder subscribes to\n%v", compositor.tiles, successor.tiles)
	}
}

// While two participants take turns to speak, only the layers that their tiles need are recorded.
func TestRecordedLayersFollowSpeaker(t *testing.T) {
	packets := func(ssrc, clockRate uint32, payload []byte) (out []encoded.Packet) {
		for n := range uint32(100) {
			header := rtp.Header{Version: 2, Marker: true, SequenceNumber: uint16(n), Timestamp: n * clockRate / 10, SSRC: ssrc}
			out = append(out, encoded.Packet{At: time.Duration(n) * 100 * time.Millisecond, Packet: &rtp.Packet{Header: header, Payload: payload}})
		}
		return out
	}
	var camera []layer
	for i, size := range simulcastSizes {
		keyframe := binary.LittleEndian.AppendUint32([]byte{0x10, 0, 0, 0, 0x9d, 1, 0x2a}, uint32(size.Y<<16|size.X))
		camera = append(camera, layer{size, packets(uint32(i+1), 90000, keyframe)})
	}
	for layout, want := range map[string]string{ // widths by second and track
		"grid":           "map[4:map[TR_0_video:1280 TR_1_video:1280] 9:map[TR_0_video:1280 TR_1_video:1280]]",
		"speaker":        "map[4:map[TR_0_video:1280 TR_1_video:320] 9:map[TR_0_video:320 TR_1_video:1280]]",
		"single-speaker": "map[4:map[TR_0_video:1280] 9:map[TR_1_video:1280]]",
	} {
		synctest.Test(t, func(t *testing.T) {
			widths := map[int]map[string]int{4: {}, 9: {}}
			for _, c := range recordMeeting(t, NewStage(Video{Width: 1280, Height: 720, Layout: layout}), 2, packets(9, 48000, []byte{0xf8, 0}), camera) {
				for _, s := range c.Samples {
					track, second := c.Tracks[s.Track-1], widths[int(s.Time/time.Second)]
					if frame := (file.Track{Codec: track.Codec}); second != nil && track.Video() && frame.Describe(s.Data) == nil {
						second[track.Name] = frame.Width
					}
				}
			}
			if got := fmt.Sprint(widths); got != want {
				t.Errorf("%s: recorded %s, want %s", layout, got, want)
			}
		})
	}
}
