package sip

import (
	"math/rand/v2"
	"net"
	"testing"
	"time"

	"maille/node/room/media"
	"maille/node/sip/dsp"
	"maille/proto/livekit"
)

// noSocket discards all writes.
type noSocket struct{ net.PacketConn }

func (noSocket) WriteTo(b []byte, _ net.Addr) (int, error) { return len(b), nil }

var random = rand.New(rand.NewPCG(1, 2))

// noise generates a signal that costs codecs as much work as speech. It includes pauses, because steady noise would be
// classified as background and not be encoded.
func noise(f *dsp.Frame, frame int) {
	if frame%10 >= 8 {
		*f = dsp.Frame{}
		return
	}
	last := float32(0)
	for i := range f {
		last = 0.9*last + 0.05*(random.Float32()*2-1)
		f[i] = last
	}
}

// BenchmarkCall measures the audio processing for 20 ms of a G.711 call, without sockets and signalling. A caller hears
// at most three speakers.
func BenchmarkCall(b *testing.B) {
	b.Run("silence", func(b *testing.B) { benchmarkCall(b, 0, false) })
	b.Run("hears_one", func(b *testing.B) { benchmarkCall(b, 1, false) })
	b.Run("hears_three", func(b *testing.B) { benchmarkCall(b, 3, false) })
	b.Run("speaks", func(b *testing.B) { benchmarkCall(b, 0, true) })
	b.Run("speaks_and_hears_three", func(b *testing.B) { benchmarkCall(b, 3, true) })
}

func benchmarkCall(b *testing.B, speakers int, callerSpeaks bool) {
	l := newSession()
	if err := l.acceptOffer([]byte(session + "m=audio 4000 RTP/AVP 8\r\n")); err != nil {
		b.Fatal(err)
	}
	m, err := newMicrophone()
	if err != nil {
		b.Fatal(err)
	}
	var others []*microphone
	var heard []media.Recordable
	for range speakers {
		o, err := newMicrophone()
		if err != nil {
			b.Fatal(err)
		}
		others = append(others, o)
		heard = append(heard, media.Recordable{Track: o.track, Info: &livekit.TrackInfo{Sid: string(o.track.ID())}})
	}
	var e mix
	e.setTracks(heard)
	phone, _ := dsp.NewEncoder(dsp.PCMA)
	b.ReportAllocs()
	for i := range b.N {
		at := int64(i) * int64(dsp.FrameTime)
		b.StopTimer()
		var f, out dsp.Frame
		for _, o := range others {
			noise(&f, i)
			o.speak(&f, true, time.Unix(0, at), at)
		}
		f = dsp.Frame{}
		if callerSpeaks {
			noise(&f, i)
		}
		payload, _ := phone.Encode(nil, &f)
		b.StartTimer()
		l.player.Push(dsp.Packet{Seq: uint16(i), Timestamp: uint32(i * 160), Payload: payload, Arrived: at})
		said := l.play(at, &f)
		m.speak(&f, said, time.Unix(0, at), at)
		e.render(at, &out)
		l.send(&out)
	}
	b.ReportMetric(100*float64(b.Elapsed())/float64(b.N)/float64(dsp.FrameTime), "%core")
}
