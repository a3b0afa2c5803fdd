package segment

import (
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"maille/node/sip/dsp"
	"maille/node/sip/prompts"
	"maille/node/subtitles/segment/segmenttest"
)

const (
	testRate = 16000
	ms       = time.Millisecond
)

var epoch = time.Unix(1e9, 0)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// encode returns a packet for each frame of a signal. With DTX, its payload is empty.
func encode(d time.Duration, signal func(t float64) float64) (packets []Packet) {
	encoder := must(dsp.NewEncoder(dsp.Opus))
	var meter dsp.Detector
	for i := range int(d / frameDuration) {
		var frame dsp.Frame
		for j := range frame {
			frame[j] = float32(signal(float64(i*dsp.FrameSize+j) / dsp.Rate))
		}
		level, _ := meter.Measure(&frame)
		packets = append(packets, Packet{Level: level, HasLevel: true, Payload: must(encoder.Encode(nil, &frame))})
	}
	return packets
}

func voice(d time.Duration) (packets []Packet) {
	for _, payload := range segmenttest.Speech(d) {
		packets = append(packets, Packet{Payload: payload})
	}
	return packets
}

func silence(d time.Duration) []Packet {
	return slices.Repeat([]Packet{{Level: dsp.Silence, HasLevel: true, Payload: []byte{0xf8, 0xff, 0xfe}}}, int(d/frameDuration))
}

func dtx(d time.Duration) []Packet { return make([]Packet, d/frameDuration) }

var sentence = sync.OnceValue(func() dsp.Clip {
	clips, _, err := prompts.Load("en", "")
	return must(clips, err)["code"]
})

func playClip(clip dsp.Clip, from float64) func(float64) float64 {
	return func(t float64) float64 {
		if i := int(math.Round((t - from) * dsp.Rate)); i >= 0 && i < len(clip) {
			return float64(clip[i]) / math.MaxInt16
		}
		return 0
	}
}

// noise returns Gaussian noise with the given RMS. The closer pole is to 1, the deeper it is.
func noise(rms, pole float64) func(float64) float64 {
	r, y := rand.New(rand.NewPCG(1, 2)), 0.0
	return func(float64) float64 {
		y = pole*y + rms*math.Sqrt(1-pole*pole)*r.NormFloat64()
		return y
	}
}

func hum(hz float64) func(float64) float64 {
	hiss := noise(0.003, 0)
	return func(t float64) (v float64) {
		for harmonic := 1.0; harmonic <= 6; harmonic++ {
			v += 0.08 * math.Sin(2*math.Pi*hz*harmonic*t) / harmonic
		}
		return v + hiss(t)
	}
}

// typing returns clicks that ring briefly.
func typing() func(float64) float64 {
	r := rand.New(rand.NewPCG(3, 4))
	var last, next, hz float64
	return func(t float64) float64 {
		if t >= next {
			last, next, hz = t, t+0.06+0.2*r.Float64(), 200+1000*r.Float64()
		}
		return 0.2 * math.Exp(-(t-last)/0.012) * (0.5*r.NormFloat64() + math.Sin(2*math.Pi*hz*(t-last)))
	}
}

// stream numbers packets, starting just before the counters wrap.
func stream(parts ...[]Packet) []Packet {
	packets, seq := slices.Concat(parts...), uint16(math.MaxUint16-60)
	for i := range packets {
		packets[i].Seq, packets[i].Timestamp = seq, uint32((i-70)*dsp.FrameSize)
		if len(packets[i].Payload) > 0 {
			seq++
		}
	}
	return packets
}

type utterance struct {
	start, closed time.Duration
	pcm           []int16
}

func (u utterance) length() time.Duration { return time.Duration(len(u.pcm)) * time.Second / testRate }
func (u utterance) end() time.Duration    { return u.start + u.length() }

// listener assembles utterances, and checks the rules that all chunks obey.
type listener struct {
	testing.TB
	heard []utterance
	open  bool
}

func (l *listener) add(chunks []Chunk, now time.Time) {
	for _, c := range chunks {
		if c.First == l.open {
			l.Fatalf("First = %v while open = %v", c.First, l.open)
		}
		if c.First {
			l.heard = append(l.heard, utterance{start: c.Start.Sub(epoch)})
		}
		u := &l.heard[len(l.heard)-1]
		u.pcm, u.closed, l.open = append(u.pcm, c.PCM...), now.Sub(epoch), !c.Last
		if u.length() > MaxDuration {
			l.Fatalf("an utterance lasts %v", u.length())
		}
	}
}

// listen delivers a packet every 20 ms, and then ticks for a second.
func listen(t testing.TB, s *Segmenter, packets []Packet) []utterance {
	l, now := listener{TB: t}, epoch
	for _, p := range slices.Concat(packets, dtx(time.Second)) {
		now = now.Add(frameDuration)
		if len(p.Payload) > 0 {
			l.add(s.Push(p, now), now)
		}
		if s.Active() && now.Sub(epoch)%TickInterval == 0 {
			l.add(s.Tick(now), now)
		}
	}
	if l.open || s.Active() {
		t.Fatal("still active a second after the last packet")
	}
	return l.heard
}

func hear(t *testing.T, want int, packets []Packet) []utterance {
	t.Helper()
	heard := listen(t, New(testRate), packets)
	for _, u := range heard {
		t.Logf("utterance from %v to %v", u.start, u.end())
	}
	if len(heard) != want {
		t.Fatalf("got %d utterances, want %d", len(heard), want)
	}
	return heard
}

func between(t *testing.T, what string, got, low, high time.Duration) {
	t.Helper()
	if got < low || got > high {
		t.Errorf("%s = %v, want %v to %v", what, got, low, high)
	}
}

func withoutLevels(packets []Packet) []Packet {
	packets = slices.Clone(packets)
	for i := range packets {
		packets[i].HasLevel = false
	}
	return packets
}
