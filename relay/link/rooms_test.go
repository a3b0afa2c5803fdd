package link

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"maille/relay"
	"maille/relay/track"
)

func TestQueueIsFairBetweenRooms(t *testing.T) {
	s, outs := queueOf(make([]relay.Kind, 21)...)
	defer s.queue.release()
	for i, o := range outs {
		o.track = track.New("TR", relay.Video, "")
		o.ref.Room = "greedy"
		if i == 20 {
			o.ref.Room = "modest"
		}
		for seq := range uint16(50) {
			p := fill(seq, 1100)
			s.queue.push(entry{p: p, out: o})
			p.Release()
		}
	}
	modest := 0
	for range 80 {
		e, _ := s.queue.pop(0, nil)
		if e.out == outs[20] {
			modest++
		}
		e.p.Release()
	}
	if modest < 38 {
		t.Errorf("of 80 packets the room with one stream sent %d", modest)
	}
	for _, o := range outs {
		s.queue.removeStream(o)
	}
	if len(s.queue.rooms) != 0 || s.queue.videoCount != 0 || len(s.queue.active) != 0 {
		t.Errorf("left behind: %d rooms, %d packets", len(s.queue.rooms), s.queue.videoCount)
	}
}

// Two rooms share a link with enough bandwidth for a third of their media. The smaller room keeps its base layers and
// its audio.
func TestGreedyRoomDoesNotStarveAnother(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, conditions{Delay: 30 * ms, Rate: 8e6, Queue: 400_000})
		defer p.stop()
		_, sb := p.sessions(t)
		var wg sync.WaitGroup
		var tracks []*track.Track
		const lasts = 15 * time.Second
		begin := relay.Now() + int64(5*time.Second)
		publish := func(room string, kind relay.Kind, every time.Duration, burst, size int) *result {
			id := relay.TrackID(fmt.Sprint(room, len(tracks)))
			origin, here := p.track(id, kind)
			tracks = append(tracks, origin, here)
			r := new(result)
			here.Attach(&meter{mu: new(sync.Mutex), r: r, begin: begin, end: begin + int64(lasts)}, relay.AllLayers)
			sb.Pull(TrackRef{Room: room, ID: id}, here)
			wg.Go(func() {
				time.Sleep(time.Second)
				for seq := uint16(1); relay.Now() < begin+int64(lasts); time.Sleep(every) {
					for range burst {
						pk := relay.NewPacket()
						pk.Seq, pk.SSRC, pk.Arrived = seq, 7, relay.Now()
						pk.Payload = pk.Buffer()[:size]
						stamp(pk)
						if pk.Arrived >= begin && pk.Arrived < begin+int64(lasts) {
							r.sent++
						}
						origin.Push(pk)
						seq++
					}
				}
			})
			return r
		}
		for range 15 {
			publish("greedy", relay.Video, 40*ms, 5, 1150)
		}
		publish("greedy", relay.Video, 2*time.Second, 200, 1150) // keyframes
		base := publish("modest", relay.Video, 40*ms, 1, 600)
		voice := publish("modest", relay.Audio, 20*ms, 1, 80)
		wg.Wait()
		settle(time.Second)
		for _, r := range []*result{base, voice} {
			slices.Sort(r.delay)
			t.Log(r)
		}
		if base.share() < .995 || base.at(.95) > 150*ms {
			t.Errorf("base layer of the modest room %v", base)
		}
		if voice.share() < .999 || voice.at(.99) > 150*ms {
			t.Errorf("audio of the modest room %v", voice)
		}
		for _, tr := range tracks {
			tr.Close()
		}
	})
}

func TestWatcherCountIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, conditions{Delay: 20 * ms})
		defer p.stop()
		sa, sb := p.sessions(t)
		origin, here := p.track("TR_v", relay.Video)
		sb.Pull(TrackRef{Room: "r", ID: "TR_v"}, here)
		var got [3]sink
		reported := func() uint32 { return sa.outgoing.all()[0].watchers.Load() }
		here.Attach(&got[0], relay.AllLayers)
		settle(200 * ms)
		if reported() != 1 {
			t.Errorf("peer reported %d watchers, want 1", reported())
		}
		here.Attach(&got[1], relay.AllLayers)
		here.Attach(&got[2], relay.AllLayers)
		settle(3 * time.Second)
		if reported() != 3 {
			t.Errorf("peer reported %d watchers, want 3", reported())
		}
		origin.Close()
		here.Close()
	})
}
