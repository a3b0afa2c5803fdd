package dsp

import (
	"testing"
	"time"
)

// Each iteration processes 20 ms of audio.
func BenchmarkEncode(b *testing.B) {
	for _, c := range []Codec{Opus, G722, PCMA} {
		b.Run(c.String(), func(b *testing.B) {
			e, err := NewEncoder(c)
			if err != nil {
				b.Fatal(err)
			}
			payload := make([]byte, 0, 1500)
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				if _, err := e.Encode(payload, speech(i)); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

func BenchmarkPlay(b *testing.B) {
	for _, c := range []Codec{Opus, G722, PCMA} {
		b.Run(c.String(), func(b *testing.B) {
			e, err := NewEncoder(c)
			if err != nil {
				b.Fatal(err)
			}
			var packets [][]byte
			for i := range voice {
				payload, err := e.Encode(nil, speech(i))
				if err != nil {
					b.Fatal(err)
				}
				packets = append(packets, payload)
			}
			p, err := NewPlayer(c)
			if err != nil {
				b.Fatal(err)
			}
			var f Frame
			var m Mixer
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				now := int64(i) * int64(FrameTime)
				if i%20 != 0 { // drop one packet in twenty
					late := int64(i*7%20) * int64(time.Millisecond)
					p.Push(Packet{Seq: uint16(i), Timestamp: uint32(i) * c.FrameTicks(), Payload: packets[i%len(packets)], Arrived: now + late})
				}
				p.Play(now, &f)
				m.Add("a", &f)
				m.Mix(&f)
			}
		})
	}
}

func TestNoAllocationsPerPacket(t *testing.T) {
	for _, c := range []Codec{Opus, G722, PCMA, PCMU} {
		packets := payloads(t, c)
		e, err := NewEncoder(c)
		if err != nil {
			t.Fatal(err)
		}
		p, err := NewPlayer(c)
		if err != nil {
			t.Fatal(err)
		}
		var (
			i    int
			f    Frame
			m    Mixer
			room = make([]byte, 0, 1500)
		)
		frame := func() {
			now := int64(i) * int64(FrameTime)
			if i%20 != 0 {
				p.Push(Packet{Seq: uint16(i), Timestamp: uint32(i) * c.FrameTicks(), Payload: packets[i%count], Arrived: now})
			}
			p.Play(now, &f)
			m.Add("a", &f)
			m.Mix(&f)
			if _, err := e.Encode(room, &f); err != nil {
				t.Fatal(err)
			}
			i++
		}
		for range 100 {
			frame()
		}
		if n := testing.AllocsPerRun(200, frame); n > 0 {
			t.Errorf("%v: %v allocations in 20 ms", c, n)
		}
	}
}
