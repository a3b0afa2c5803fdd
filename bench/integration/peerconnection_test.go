package integration

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	"maille/bench/load/client"
	"maille/proto/livekit"
)

// inBothModes runs a test with clients that use a single peer connection and, if fasttest.Full, with clients that use
// two. Most other tests use two.
func inBothModes(t *testing.T, f func(t *testing.T, start starter)) {
	inModes(t, fasttest.IfFull([]bool{true, false}, []bool{true}), f)
}

// inModes runs a test once for each of the given values of Cluster.Single.
func inModes(t *testing.T, modes []bool, f func(t *testing.T, start starter)) {
	for _, single := range modes {
		t.Run(map[bool]string{false: "two connections", true: "one connection"}[single], func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f(t, func(seed uint64, delay time.Duration, names ...string) *Cluster {
					c := Start(t, seed, delay, names...)
					c.Single = single
					return c
				})
			})
		})
	}
}

// starter is like Start, but also sets the clients' peer connection mode.
type starter func(seed uint64, delay time.Duration, names ...string) *Cluster

// mediaSectionCounter counts the m-lines that the node has requested from a client.
type mediaSectionCounter struct {
	mu            sync.Mutex // guards all below
	audio, video  uint32
	asked, leaves int
}

func (s *mediaSectionCounter) onSignal(m *livekit.SignalResponse) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := m.GetMediaSectionsRequirement(); r != nil {
		s.asked++
		s.audio, s.video = s.audio+r.NumAudios, s.video+r.NumVideos
	}
	if m.GetLeave() != nil {
		s.leaves++
	}
}

// Twelve participants publish on two nodes, and a client with a single peer connection subscribes to all of them. The
// node batches its requests for the missing m-lines into a few messages.
func TestManyPublishersOneConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 21, 20*time.Millisecond, "paris", "lyon")
		c.Single = true
		const publishers = 12
		sids := make(map[string]bool)
		for i := range publishers {
			cl := c.Join([]string{"paris", "lyon"}[i%2], "plenary", fmt.Sprint("p", i))
			a := cl.PublishAudio(20)
			v := cl.PublishVideo(1, 10, 300)
			sids[a.Info.Sid], sids[v.Info.Sid] = false, true
		}
		var seen mediaSectionCounter
		late := c.JoinWith("paris", "plenary", "late", client.Options{Single: true, OnSignal: seen.onSignal})
		for sid, video := range sids {
			if !video {
				continue // only the loudest audio tracks are sent
			}
			late.WaitPackets(sid, 10)
		}
		mids := late.Mids()
		if len(mids) != len(sids) {
			t.Errorf("%d tracks in the map of sections, want %d", len(mids), len(sids))
		}
		for _, sid := range mids {
			if _, ok := sids[sid]; !ok {
				t.Errorf("the map names %s, which nobody publishes", sid)
			}
		}
		seen.mu.Lock()
		defer seen.mu.Unlock()
		if seen.audio != publishers-3 || seen.video != publishers-3 || seen.asked > 3 {
			t.Errorf("asked %d times for %d and %d sections, want %d of each in at most 3", seen.asked, seen.audio, seen.video, publishers-3)
		}
	})
}

// When a client unsubscribes and subscribes again, the track reuses a free m-line. The client's other tracks continue
// when other participants mute or leave.
func TestSubscribeAgain(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(22, 20*time.Millisecond, "paris", "lyon")
		ann := c.Join("paris", "standup", "ann")
		bob := c.Join("lyon", "standup", "bob")
		v := ann.PublishVideo(3, 30, 1000)
		sid := v.Info.Sid
		for round := range 3 {
			bob.WaitPackets(sid, 30)
			bob.Subscribe(false, sid)
			time.Sleep(time.Second)
			gone := bob.Track(sid).Packets.Load()
			time.Sleep(time.Second)
			if now := bob.Track(sid).Packets.Load(); now != gone {
				t.Errorf("round %d: %d packets of a track that is not subscribed", round, now-gone)
			}
			bob.Subscribe(true, sid)
			bob.Forget(sid)
		}
		ann.Mute(sid, true)
		muted := func(want bool) func() bool {
			return func() bool {
				p := bob.Participants()["ann"]
				return p != nil && len(p.Tracks) == 1 && p.Tracks[0].Muted == want
			}
		}
		bob.Wait("the mute", muted(true))
		ann.Mute(sid, false)
		bob.Wait("the unmute", muted(false))
		bob.WaitPackets(sid, 30)
		check(t, ann.Close())
		bob.Wait("ann leaving", func() bool { return len(bob.Participants()) == 0 })
	})
}

// A client that has lost its WebSocket resumes on a new one and restarts ICE. Media is interrupted for one or two round
// trips.
func TestResumeInBothModes(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(23, 20*time.Millisecond, "paris", "lyon")
		ann := c.Join("paris", "standup", "ann", "lyon")
		bob := c.Join("lyon", "standup", "bob")
		mine := ann.PublishAudio(20)
		his := bob.PublishAudio(20)
		for round := range 2 {
			ann.WaitPackets(his.Info.Sid, uint64(50+500*round))
			ann.Resume()
			time.Sleep(5 * time.Second)
		}
		// The client catches up on changes that happened while its WebSocket was disconnected.
		ann.Cut()
		v := bob.PublishVideo(1, 30, 500)
		time.Sleep(2 * time.Second)
		ann.Resume()
		ann.WaitPackets(v.Info.Sid, 30)
		bob.More(mine.Info.Sid, 50)
		// Allow 100 ms of loss for each of the three ICE restarts.
		if gaps := bob.Track(mine.Info.Sid).Gaps.Load(); gaps > 15 {
			t.Errorf("bob missed %d packets of ann", gaps)
		}
		ann.Stays()
	})
}

// Firefox sends its first offer after joining.
func TestOfferAfterJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 24, 20*time.Millisecond, "paris", "lyon")
		c.Single = true
		ann := c.Join("paris", "standup", "ann")
		a := ann.PublishAudio(20)
		var seen mediaSectionCounter
		bob := c.JoinWith("lyon", "standup", "bob", client.Options{Single: true, LateOffer: true, OnSignal: seen.onSignal})
		bob.WaitPackets(a.Info.Sid, 50)
		seen.mu.Lock()
		defer seen.mu.Unlock()
		if seen.asked > 1 {
			t.Errorf("asked %d times for sections", seen.asked)
		}
	})
}

// The node sends a newly published track to Firefox only after Firefox has received the SDP answer for the track's
// m-line. This also holds if the track was published while Firefox's WebSocket was disconnected.
func TestLaterTracksOfFirefox(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 27, 20*time.Millisecond, "paris", "lyon")
		c.Single = true
		ann := c.Join("paris", "standup", "ann")
		bob := c.JoinWith("lyon", "standup", "bob", client.Options{Single: true, LateOffer: true, Browser: "firefox"})
		first := ann.PublishVideo(1, 30, 500)
		bob.WaitPackets(first.Info.Sid, 30)
		bob.Cut()
		second := ann.PublishVideo(1, 30, 500)
		time.Sleep(2 * time.Second)
		bob.Resume()
		bob.WaitPackets(second.Info.Sid, 30)
	})
}
