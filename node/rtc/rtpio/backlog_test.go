package rtpio

import (
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/rtc/srtp"
	"maille/relay"
	"maille/relay/track"
)

// slowWriter takes a millisecond for each packet, like a starved process.
type slowWriter struct{ written, lastAt atomic.Int64 }

func (w *slowWriter) WriteTo(b []byte, _ net.Addr) (int, error) {
	time.Sleep(time.Millisecond)
	w.written.Add(1)
	w.lastAt.Store(relay.Now())
	return len(b), nil
}

// slowTrack returns a track's only subscriber, and a function that publishes one frame.
func slowTrack(t *testing.T, s *Server, kind relay.Kind) (w *slowWriter, push func()) {
	w, tr, v := new(slowWriter), track.New("TR_x", kind, ""), &viewer{client: s.NewClient(nil, nil, 0)}
	t.Cleanup(tr.Close)
	if err := v.client.SetKeys(srtp.AEADAES128GCM, make([]byte, srtp.AEADAES128GCM.KeyMaterial()), true); err != nil {
		t.Fatal(err)
	}
	v.client.SetRoute(Route{To: clientAddr.AddrPort(), Over: w})
	tr.AttachVia(v.client.Queue(), v, relay.AllLayers)
	var seq uint16
	return w, func() {
		seq++
		p := relay.NewPacket()
		p.Seq, p.Timestamp, p.Arrived, p.Payload = seq, uint32(seq), relay.Now(), p.Buffer()[:80]
		tr.Push(p)
	}
}

func TestAudioOvertakesWaitingVideo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewServer(Config{UDP: &wire{done: make(chan struct{})}, Now: relay.Now, Shards: 1})
		defer s.Close()
		video, pushVideo := slowTrack(t, s, relay.Video)
		audio, pushAudio := slowTrack(t, s, relay.Audio)
		const frames = 2000
		for range frames {
			pushVideo()
			time.Sleep(time.Millisecond / 2)
		}
		s.Pressure()
		sent := relay.Now()
		pushAudio()
		time.Sleep(100 * time.Millisecond)
		if took := time.Duration(audio.lastAt.Load() - sent); audio.written.Load() != 1 || took > 40*time.Millisecond {
			t.Errorf("%d audio packets, after %v", audio.written.Load(), took)
		}
		if p, ok := s.Pressure(); !ok || p.Wait < 450*time.Millisecond || p.Wait > 550*time.Millisecond || p.Busy < 80*time.Millisecond {
			t.Errorf("half a second behind: %+v, %v", p, ok)
		}
		time.Sleep(time.Second)
		if p, ok := s.Pressure(); !ok || p.Wait > 20*time.Millisecond || video.written.Load() != frames {
			t.Errorf("after catching up: %+v, %v, %d video packets", p, ok, video.written.Load())
		}
	})
}

func TestFloodIsNotOverload(t *testing.T) {
	const inSocket = int64(time.Second)
	a, b, c := new(Client), new(Client), new(Client)
	for name, tt := range map[string]struct {
		senders []*Client
		want    int64
	}{
		"meetings":   {[]*Client{a, a, a, b, b, b, c, c, c, nil}, inSocket},
		"one client": {[]*Client{b, a, a, a, a, c, a, a, a, a}, 0},
		"strangers":  {[]*Client{a, nil, nil, nil, nil}, 0},
	} {
		in := intake{more: true}
		for i := range 500 {
			in.add(tt.senders[i%len(tt.senders)], 1)
		}
		if got := in.wait(Never, 1+inSocket); got != tt.want {
			t.Errorf("%s: the wait is %v", name, time.Duration(got))
		}
	}
}
