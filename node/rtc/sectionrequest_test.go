package rtc

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/webrtc/v4"

	"maille/node/rtc/sdp"
	"maille/relay"
	"maille/relay/track"
)

// slowClient negotiates as livekit-client does, without connecting. It adds the m-lines of each request, has one offer
// in flight at a time, and sends another offer after the answer if a request arrived in the meantime.
type slowClient struct {
	*recordingHandler
	w       *testEnv
	peer    *Peer
	latency time.Duration // from creating an offer to its arrival

	kinds    []string
	handled  int    // number of requests handled
	inFlight string // SDP of the offer in flight
	arrives  time.Time
	again    bool
	rounds   int
}

func newSlowClient(w *testEnv, latency time.Duration) *slowClient {
	c := &slowClient{recordingHandler: new(recordingHandler), w: w, latency: latency, kinds: append(sectionKinds(3, 3), "application")}
	var err error
	c.peer, err = w.engine.NewPeer(c.recordingHandler, Options{Role: Duplex})
	w.check(err)
	_, err = c.peer.SetOffer(chromiumSDP(c.kinds), 1)
	w.check(err)
	return c
}

func (c *slowClient) run(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		c.mu.Lock()
		for _, r := range c.asked[c.handled:] {
			c.kinds, c.again = append(c.kinds, sectionKinds(int(r[0]), int(r[1]))...), true
		}
		c.handled = len(c.asked)
		c.mu.Unlock()
		if c.inFlight != "" && !time.Now().Before(c.arrives) {
			_, err := c.peer.SetOffer(c.inFlight, 1)
			c.w.check(err)
			c.inFlight = ""
			c.rounds++
		}
		if c.inFlight == "" && c.again {
			c.inFlight, c.arrives, c.again = chromiumSDP(c.kinds), time.Now().Add(c.latency), false
		}
	}
}

func (c *slowClient) wantTracks(n int) {
	c.w.t.Helper()
	if got, most := len(c.peer.Mids()), n+1+2*maxSpare; got != n || len(c.kinds) > most {
		c.w.t.Errorf("%d tracks in %d m-lines, want %d in at most %d", got, len(c.kinds), n, most)
	}
}

func TestSlowClientAddsSectionsOnce(t *testing.T) {
	for _, crossing := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w := newTestEnv(t)
			defer w.close()
			c := newSlowClient(w, 12*time.Second)
			c.again = crossing // the client's own offer is in flight when the request arrives
			c.run(time.Second)
			subscribeToParticipants(t, c.peer, 0, 150)
			c.run(time.Minute)
			c.wantTracks(300)
		})
	}
}

func TestAudioIsNegotiatedBeforeMostVideo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		c := newSlowClient(w, time.Second)
		subscribeToParticipants(t, c.peer, 0, 300)
		c.run(1500 * time.Millisecond)
		var got [2]int
		for _, sid := range c.peer.Mids() {
			got[sid[len("TR_")]-'0']++
		}
		if want := [2]int{300, 3 + firstVideoBatch}; got != want {
			t.Errorf("audio and video tracks after one negotiation: %v, want %v", got, want)
		}
		c.run(time.Second)
		c.wantTracks(600)
	})
}

func TestJoinsAreBatchedInALargeMeeting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		c := newSlowClient(w, 50*time.Millisecond)
		subscribeToParticipants(t, c.peer, 0, 150)
		c.run(5 * time.Second)
		subscribeToParticipants(t, c.peer, 150, 151)
		c.run(250 * time.Millisecond)
		subscribeToParticipants(t, c.peer, 151, 152)
		c.run(350 * time.Millisecond)
		c.wantTracks(304) // the first change after a quiet period is negotiated quickly

		c.rounds = 0
		for i := 152; i < 172; i++ {
			subscribeToParticipants(t, c.peer, i, i+1)
			c.run(250 * time.Millisecond)
		}
		c.run(maxPause)
		if c.wantTracks(344); c.rounds > 3 {
			t.Errorf("%d negotiations for 20 joins in 5 s", c.rounds)
		}
	})
}

func TestSpareSectionsTakeLateTracks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		c := newSlowClient(w, time.Second)
		subscribeToParticipants(t, c.peer, 0, 32)
		c.run(500 * time.Millisecond)
		subscribeToParticipants(t, c.peer, 32, 34)
		c.run(10 * time.Second)
		if c.wantTracks(68); c.rounds != 1 {
			t.Errorf("%d negotiations, want 1", c.rounds)
		}
	})
}

// At the section limit, a new track reuses the m-line of an ended track, and the other media kind is not affected.
func TestSectionsAreLimitedPerKind(t *testing.T) {
	for _, role := range []Role{Duplex, Downlink} {
		synctest.Test(t, func(t *testing.T) {
			w := newTestEnv(t)
			defer w.close()
			var peer *Peer
			var negotiate func()
			if role == Duplex {
				c := newSlowClient(w, 0)
				peer, negotiate = c.peer, func() { c.run(3 * maxPause) }
			} else {
				peer, negotiate = answeringClient(w)
			}
			subscribe := func(sid string, kind relay.Kind, mime string) error {
				_, err := peer.Subscribe(Down{Sid: relay.TrackID(sid), Stream: "PA_x|" + sid, Kind: kind, Mime: mime}, track.New(relay.TrackID(sid), kind, mime))
				return err
			}
			for i := range MaxSubscriptions {
				w.check(subscribe("TR_V"+itoa(i), relay.Video, webrtc.MimeTypeVP8))
			}
			negotiate()
			if err := subscribe("TR_screen", relay.Video, webrtc.MimeTypeVP8); !errors.Is(err, ErrLimit) {
				t.Errorf("%v: one more video: %v", role, err)
			}
			peer.Unsubscribe("TR_V7")
			w.check(subscribe("TR_screen", relay.Video, webrtc.MimeTypeVP8))
			w.check(subscribe("TR_A", relay.Audio, webrtc.MimeTypeOpus))
			negotiate()
			peer.mu.Lock()
			sections := len(peer.sections)
			peer.mu.Unlock()
			if n := len(peer.Mids()); n != MaxSubscriptions+1 || sections > MaxSubscriptions+4 {
				t.Errorf("%v: %d tracks in %d m-lines", role, n, sections)
			}
		})
	}
}

// answeringClient returns a Downlink, and a function that answers its offers for a while.
func answeringClient(w *testEnv) (*Peer, func()) {
	h := new(recordingHandler)
	peer, err := w.engine.NewPeer(h, Options{Role: Downlink})
	w.check(err)
	h.onOffer = func(text string, id uint32) {
		var kinds []string
		for _, s := range sdp.Parse(text).Sections {
			kinds = append(kinds, s.Kind)
		}
		if err := peer.SetAnswer(strings.ReplaceAll(chromiumSDP(kinds), "actpass", "active"), id); err != nil {
			w.t.Error(err)
		}
	}
	return peer, func() { time.Sleep(3 * maxPause) }
}
