package dsp

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

const ms = int64(time.Millisecond)

// scenario describes the network path between a sender and a Player.
type scenario struct {
	codec  Codec
	jitter int64   // maximum, in nanoseconds
	loss   float64 // fraction of packets
	clock  float64 // fraction by which the sender's clock is slow
	pause  func(frame int) bool
}

// playout holds measurements of the Player's output.
type playout struct {
	delay     []int64 // per frame, relative to a jitter-free network and no buffering
	concealed int     // number of concealed frames
	silent    int
	jump      float32 // largest difference between consecutive samples
}

const count = 1000 // packets in 20 s

var encoded = make(map[Codec][][]byte)

// payloads returns the encoded payloads for 20 s of speech.
func payloads(t *testing.T, c Codec) [][]byte {
	t.Helper()
	if encoded[c] != nil {
		return encoded[c]
	}
	e, err := NewEncoder(c)
	if err != nil {
		t.Fatal(err)
	}
	if c == Opus { // enable in-band FEC, as phones and browsers do
		e.opus.SetFEC(true)
		if err := errors.Join(e.opus.SetPacketLoss(10), e.opus.SetComplexity(0)); err != nil {
			t.Fatal(err)
		}
	}
	for i := range count {
		payload, err := e.Encode(nil, speech(i))
		if err != nil {
			t.Fatal(err)
		}
		encoded[c] = append(encoded[c], payload)
	}
	return encoded[c]
}

// play sends 20 s of speech through the scenario.
func (tr scenario) play(t *testing.T) (h playout) {
	t.Helper()
	player, err := NewPlayer(tr.codec)
	if err != nil {
		t.Fatal(err)
	}
	r := rand.New(rand.NewPCG(1, 2))
	var packets []Packet
	var seq uint16
	for i, payload := range payloads(t, tr.codec) {
		if tr.pause != nil && tr.pause(i) {
			continue
		}
		if seq++; r.Float64() < tr.loss {
			continue
		}
		packets = append(packets, Packet{
			Seq: seq + 65000, Timestamp: uint32(i)*tr.codec.FrameTicks() - 5000, Payload: payload,
			Arrived: int64(float64(i)*float64(FrameTime)*(1+tr.clock)) + r.Int64N(tr.jitter+1),
		})
	}
	slices.SortStableFunc(packets, func(a, b Packet) int { return cmp.Compare(a.Arrived, b.Arrived) })
	last := float32(0)
	for i := range count {
		now := int64(i)*int64(FrameTime) + 7*ms
		for len(packets) > 0 && packets[0].Arrived <= now {
			player.Push(packets[0])
			packets = packets[1:]
		}
		var f Frame
		if !player.Play(now, &f) {
			h.silent++
		} else if i > 100 && player.concealed == 0 && player.playing {
			begins := player.next - int64(player.ready) - FrameSize - resetThreshold
			h.delay = append(h.delay, now-int64(float64(nanoseconds(begins))*(1+tr.clock)))
		}
		if player.concealed > 0 || player.lag > 0 {
			h.concealed++
		}
		for _, v := range f {
			h.jump, last = max(h.jump, v-last, last-v), v
		}
	}
	return h
}

func TestPlayerMinimizesDelay(t *testing.T) {
	for _, tc := range []struct {
		name       string
		trip       scenario
		mean, most int64 // delay in ms
		guessed    int   // concealed frames out of 1000
	}{
		{"no jitter", scenario{codec: PCMA}, 12, 30, 0},
		{"20 ms of jitter", scenario{codec: PCMA, jitter: 20 * ms}, 35, 60, 60},
		{"60 ms of jitter", scenario{codec: PCMA, jitter: 60 * ms}, 75, 100, 60},
		{"Opus", scenario{codec: Opus, jitter: 20 * ms}, 40, 60, 60},
		{"a slow clock", scenario{codec: PCMA, jitter: 5 * ms, clock: 3e-4}, 30, 45, 60},
		{"a fast clock", scenario{codec: PCMA, jitter: 5 * ms, clock: -3e-4}, 30, 45, 60},
	} {
		t.Run(tc.name, func(t *testing.T) {
			h := tc.trip.play(t)
			sum := int64(0)
			for _, d := range h.delay {
				sum += d
			}
			mean, most := sum/int64(len(h.delay))/ms, slices.Max(h.delay)/ms
			t.Logf("delay %d ms, at most %d; %d frames concealed, %d silent, jump %.2f", mean, most, h.concealed, h.silent, h.jump)
			if mean > tc.mean || most > tc.most {
				t.Errorf("delay is %d ms, at most %d; want %d and %d", mean, most, tc.mean, tc.most)
			}
			if h.concealed > tc.guessed || h.silent > 10 {
				t.Errorf("%d frames concealed, %d silent", h.concealed, h.silent)
			}
		})
	}
}

func TestPlayerConcealsLoss(t *testing.T) {
	for _, c := range []Codec{Opus, G722, PCMA} {
		t.Run(c.String(), func(t *testing.T) {
			clean := scenario{codec: c, jitter: 5 * ms}.play(t)
			lossy := scenario{codec: c, jitter: 5 * ms, loss: 0.05}.play(t)
			t.Logf("%d frames concealed, %d silent, jump %.2f, %.2f without loss", lossy.concealed, lossy.silent, lossy.jump, clean.jump)
			if lossy.silent > 10 {
				t.Errorf("%d frames are silent", lossy.silent)
			}
			if lossy.jump > 2*clean.jump {
				t.Errorf("the audio jumps by %.2f, without loss by %.2f", lossy.jump, clean.jump)
			}
		})
	}
}

// A stream that pauses goes silent, and then resumes without a click or additional delay.
func TestPlayerPauses(t *testing.T) {
	for _, c := range []Codec{Opus, PCMA} {
		h := scenario{codec: c, jitter: 20 * ms, pause: func(i int) bool { return i%200 >= 100 }}.play(t)
		t.Logf("%v: delay at most %d ms, %d silent, jump %.2f", c, slices.Max(h.delay)/ms, h.silent, h.jump)
		if h.silent < 250 || h.silent > 500 {
			t.Errorf("%v: %d of 500 frames of pause are silent", c, h.silent)
		}
	}
}

func TestPlayerHandlesNewSSRC(t *testing.T) {
	p, err := NewPlayer(PCMU)
	if err != nil {
		t.Fatal(err)
	}
	payload := make([]byte, 160)
	heard := 0
	for i := range 400 {
		packet := Packet{SSRC: 1, Seq: uint16(i), Timestamp: uint32(i * 160), Payload: payload, Arrived: int64(i) * 20 * ms}
		if i >= 200 { // another device takes over the call
			packet.SSRC, packet.Seq, packet.Timestamp = 2, packet.Seq-30000, packet.Timestamp+1e9
		}
		p.Push(packet)
		if p.Play(packet.Arrived+ms, new(Frame)) {
			heard++
		}
	}
	if heard < 390 {
		t.Errorf("%d of 400 frames are heard", heard)
	}
}

// Corrupt packets produce errors or noise, and never exceed full scale.
func TestCorruptPackets(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	for _, c := range []Codec{Opus, G722, PCMA, PCMU} {
		p, err := NewPlayer(c)
		if err != nil {
			t.Fatal(err)
		}
		packets := payloads(t, c)
		for i := range 1000 {
			b := slices.Clone(packets[i%len(packets)])
			switch r.IntN(5) {
			case 0:
				b = b[:r.IntN(len(b)+1)]
			case 1:
				b = make([]byte, r.IntN(1500))
				fallthrough
			case 2:
				for i := range b {
					b[i] = byte(r.Uint32())
				}
			case 3:
				b[r.IntN(len(b))] ^= 1 << r.IntN(8)
			}
			at := int64(i) * 20 * ms
			p.Push(Packet{Seq: uint16(i + r.IntN(3)), Timestamp: uint32(i+r.IntN(3)) * c.FrameTicks(), Payload: b, Arrived: at})
			var f Frame
			p.Play(at, &f)
			for _, v := range f {
				if !(v >= -1 && v <= 1) {
					t.Fatalf("%v: a sample of packet %d is %v", c, i, v)
				}
			}
		}
	}
}
