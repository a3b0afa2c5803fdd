package dsp

import (
	"math"
	"testing"
	"time"
)

// voice is one second of synthetic speech: harmonics of a pitch around 110 Hz, modulated into four syllables.
var voice [50]Frame

func init() {
	for i := range voice {
		voice[i] = say(i)
	}
}

// speech returns a frame of voice, which loops forever. It is a copy, because callers may change it.
func speech(frame int) *Frame { return new(voice[frame%len(voice)]) }

func say(frame int) (f Frame) {
	for i := range f {
		t := float64(frame*FrameSize+i) / Rate
		phase := 2 * math.Pi * (110*t + 2*math.Sin(2*math.Pi*t))
		for h := 1.0; h <= 12; h++ {
			f[i] += float32(math.Sin(h*phase+h*h) / h / 6)
		}
		f[i] *= float32(0.55 + 0.45*math.Sin(2*math.Pi*4*t))
	}
	return f
}

// Audio keeps its loudness on the way from one phone to another.
func TestEndToEnd(t *testing.T) {
	for _, c := range []Codec{Opus, G722, PCMA, PCMU} {
		t.Run(c.String(), func(t *testing.T) {
			encoder, err := NewEncoder(c)
			if err != nil {
				t.Fatal(err)
			}
			player, err := NewPlayer(c)
			if err != nil {
				t.Fatal(err)
			}
			var mixer Mixer
			var said, heard float32
			for i := range 150 {
				now := int64(i) * int64(FrameTime)
				f := speech(i)
				payload, err := encoder.Encode(nil, f)
				if err != nil {
					t.Fatal(err)
				}
				player.Push(Packet{Seq: uint16(i), Timestamp: uint32(i) * c.FrameTicks(), Payload: payload, Arrived: now})
				var in, out Frame
				if player.Play(now+int64(time.Millisecond), &in) {
					mixer.Add("a", &in)
				}
				if mixer.Mix(&out); i >= 50 {
					said, heard = said+power(f[:]), heard+power(out[:])
				}
			}
			if ratio := heard / said; ratio < 0.8 || ratio > 1.1 {
				t.Errorf("the output has %.2f times the power of the input", ratio)
			}
		})
	}
}

// During silence, the Opus encoder sends one packet every 400 ms, and it resumes immediately when speech returns.
func TestOpusDTX(t *testing.T) {
	encoder, err := NewEncoder(Opus)
	if err != nil {
		t.Fatal(err)
	}
	packets := 0
	for range 500 {
		payload, err := encoder.Encode(nil, new(Frame))
		if err != nil {
			t.Fatal(err)
		}
		if len(payload) > 0 {
			packets++
		}
	}
	if packets > 50 {
		t.Errorf("%d packets in 10 s of silence", packets)
	}
	if payload, err := encoder.Encode(nil, speech(3)); err != nil || len(payload) < 10 {
		t.Errorf("the first word after a pause has %d bytes, %v", len(payload), err)
	}
}

func TestLevel(t *testing.T) {
	var square, sine Frame
	for i := range square {
		square[i] = 1 - 2*float32(i/10%2)
		sine[i] = float32(math.Sin(2 * math.Pi * float64(i) / 48))
	}
	for _, tc := range []struct {
		name string
		f    *Frame
		want uint8
	}{{"square wave", &square, 0}, {"sine", &sine, 3}, {"silence", new(Frame), Silence}} {
		if got, _ := new(Detector).Measure(tc.f); got != tc.want {
			t.Errorf("%s has level %d, want %d", tc.name, got, tc.want)
		}
	}
}

func TestVoiceActivityDetection(t *testing.T) {
	var d Detector
	x := uint32(1)
	noise := func(f *Frame) *Frame {
		for i := range f {
			x = x*1664525 + 1013904223
			f[i] += (float32(x>>8)/(1<<23) - 1) * 0.01
		}
		return f
	}
	count := func(frame func(i int) *Frame) (n int) {
		for i := range 200 {
			if _, speech := d.Measure(noise(frame(i))); speech {
				n++
			}
		}
		return n
	}
	if n := count(func(int) *Frame { return new(Frame) }); n > 0 {
		t.Errorf("%d of 200 frames of noise are speech", n)
	}
	if n := count(speech); n < 190 {
		t.Errorf("%d of 200 frames of speech are speech", n)
	}
	if n := count(func(int) *Frame { return new(Frame) }); n > speechHangover {
		t.Errorf("%d of 200 frames after speech are speech", n)
	}
}
