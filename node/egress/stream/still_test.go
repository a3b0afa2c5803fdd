package stream

import (
	"slices"
	"testing"
	"time"

	"maille/relay"
	"maille/relay/codec"
	"maille/relay/track"
)

// screen is a VP8 publisher that sends a frame only when it is told to, and a reader of it, in simulated time.
type screen struct {
	keyframeCounter
	track  *track.Track
	reader *Reader
	now    int64
	seq    [relay.MaxSpatial]uint16
	asked  [relay.MaxSpatial]bool // for a keyframe
	frames []Frame
}

func newScreen(t *testing.T) *screen {
	s := &screen{now: int64(time.Hour)}
	s.track = track.New("TR_S", relay.Video, "video/VP8", track.WithClock(func() int64 { return s.now }))
	s.track.SetSource(s)
	t.Cleanup(s.track.Close)
	return s
}

func (s *screen) Keyframe(spatial uint8) { s.asked[spatial] = true }

func (s *screen) record(t *testing.T, screenShare bool) {
	s.reader = NewReader(s.track, Options{Spatial: relay.MaxSpatial - 1, ScreenShare: screenShare}, s.now)
	t.Cleanup(s.reader.Close)
}

// send sends a frame whose last byte is slide.
func (s *screen) send(encoding uint8, key bool, slide byte) {
	p := relay.NewPacket()
	p.Payload = []byte{0x10, 1, 0, 0, slide}
	if key {
		p.Payload = []byte{0x10, 0, 0, 0, 0x9d, 1, 0x2a, 64, 0, 48, 0, slide}
	}
	s.seq[encoding]++
	p.Seq, p.Timestamp, p.Arrived, p.Marker = s.seq[encoding], uint32(s.now/1e6*90), s.now, true
	codec.NewInspector("video/VP8").Inspect(p)
	p.Encoding, p.Spatial, p.SSRC = encoding, encoding, uint32(1+encoding)
	s.track.Push(p)
}

func (s *screen) wait(d time.Duration) {
	for end := s.now + int64(d); s.now < end; s.now += int64(50 * time.Millisecond) {
		if s.reader != nil {
			s.reader.Read(s.now, func(f Frame) { s.frames = append(s.frames, f) })
		}
	}
}

func (s *screen) slides() (out string) {
	for _, f := range s.frames {
		out += string(f.Data[len(f.Data)-1:])
	}
	return out
}

// A publisher that is silent does not reveal which encodings it has, so a request for the highest one may reach nobody.
func TestSilentPublisherIsAskedForAKeyframe(t *testing.T) {
	s := newScreen(t)
	s.send(0, false, 'a')
	s.wait(time.Minute)
	s.record(t, true)
	s.wait(time.Second)
	if !s.asked[0] {
		t.Errorf("keyframes requested by encoding: %v", s.asked)
	}
}

func TestSlideAfterALongPause(t *testing.T) {
	s := newScreen(t)
	s.record(t, true)
	s.send(0, true, 'a')
	s.wait(time.Minute)
	s.send(0, false, 'b')
	s.wait(time.Second)
	if got := s.slides(); got != "ab" {
		t.Errorf("recorded the slides %q", got)
	}
}

func TestSlideSentBeforeTheRecording(t *testing.T) {
	for name, tc := range map[string]struct {
		before      func(*screen)
		screenShare bool
		want        string
	}{
		"one frame":           {func(*screen) {}, true, "a"},
		"a second frame":      {func(s *screen) { s.send(0, false, 'b') }, true, "ab"},
		"simulcast":           {func(s *screen) { s.send(1, true, 'A') }, true, "A"},
		"an outdated layer":   {func(s *screen) { s.send(1, true, 'A'); s.wait(time.Minute); s.send(0, true, 'b') }, true, "b"},
		"an expired keyframe": {func(s *screen) { s.wait(time.Minute); s.send(0, false, 'b') }, true, ""},
		"muted since":         {func(s *screen) { s.track.Mute(true); s.track.Mute(false) }, true, ""},
		"a camera":            {func(*screen) {}, false, ""},
	} {
		s := newScreen(t)
		s.send(0, true, 'a')
		tc.before(s)
		s.wait(time.Hour)
		start := s.now
		s.record(t, tc.screenShare)
		s.wait(10 * time.Second)
		if got := s.slides(); got != tc.want || slices.ContainsFunc(s.frames, func(f Frame) bool { return f.Arrived < start }) {
			t.Errorf("%s: recorded %q, want %q: %+v", name, got, tc.want, s.frames)
		}
	}
}

// A publisher that answers the keyframe request is recorded from that keyframe, not from an older one.
func TestFreshSlideIsPreferred(t *testing.T) {
	s := newScreen(t)
	s.send(0, true, 'a')
	s.wait(time.Minute)
	s.record(t, true)
	s.wait(time.Second)
	s.send(0, true, 'b')
	s.wait(10 * time.Second)
	if got := s.slides(); got != "b" {
		t.Errorf("recorded the slides %q", got)
	}
}

// Both keyframes of a simulcast slide arrive before the selector knows which encodings exist, so it takes the first.
func TestSimulcastSlideEndsUpOnItsBestLayer(t *testing.T) {
	s := newScreen(t)
	s.record(t, true)
	s.send(0, true, 'a')
	s.send(1, true, 'A')
	s.wait(10 * time.Second)
	if got := s.slides(); got != "aA" {
		t.Errorf("recorded the slides %q", got)
	}
}
