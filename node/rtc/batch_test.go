package rtc

import (
	"testing"
	"testing/synctest"
	"time"

	"maille/relay"
	"maille/relay/track"
)

func TestMutedTracksWaitLongerInALargeMeeting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		c := newSlowClient(w, 50*time.Millisecond)
		subscribe := func(sid relay.TrackID, muted bool) {
			_, err := c.peer.Subscribe(Down{Sid: sid, Stream: "PA_a|" + string(sid), Kind: relay.Audio, Mime: MimeRED, Muted: muted}, track.New(sid, relay.Audio, MimeRED))
			w.check(err)
		}
		after := func(d time.Duration, tracks int) {
			t.Helper()
			c.run(d)
			c.wantTracks(tracks)
		}
		subscribe("TR_small", true)
		after(200*time.Millisecond, 1)
		subscribeToParticipants(t, c.peer, 0, 150)
		after(time.Second, 301)

		subscribe("TR_muted", true)
		after(2*maxPause, 301)
		after((mutedPauseFactor-2)*maxPause, 302)

		subscribe("TR_unmuted", true)
		after(2*maxPause, 302)
		c.peer.Unmuted("TR_unmuted", NoTurn)
		after(600*time.Millisecond, 303)

		subscribe("TR_first", true)
		after(2*maxPause, 303)
		subscribe("TR_live", false)
		subscribe("TR_last", true)
		after(600*time.Millisecond, 306)
	})
}

func TestOnlyALargeBatchSkipsThePause(t *testing.T) {
	for joins, want := range map[int]time.Duration{12: maxPause, 20: offerInterval} {
		synctest.Test(t, func(t *testing.T) {
			w := newTestEnv(t)
			defer w.close()
			c := newSlowClient(w, 50*time.Millisecond)
			subscribeToParticipants(t, c.peer, 0, 150)
			c.run(time.Second)
			subscribeToParticipants(t, c.peer, 150, 150+joins)
			if got := c.peer.down.batchDelay(offerInterval); got > want || got < want-time.Second {
				t.Errorf("%d joins wait for %v, want about %v", joins, got, want)
			}
		})
	}
}

func TestOnlyAnUrgentTurnSkipsThePause(t *testing.T) {
	for turn, want := range map[Turn]int{BatchedTurn: 300, UrgentTurn: 301} {
		for _, muted := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				w := newTestEnv(t)
				defer w.close()
				c := newSlowClient(w, 50*time.Millisecond)
				subscribeToParticipants(t, c.peer, 0, 150)
				c.run(time.Second)
				down := Down{Sid: "TR_turn", Stream: "PA_a|TR_turn", Kind: relay.Audio, Mime: MimeRED, Muted: muted}
				if !muted {
					down.Turn = turn
				}
				_, err := c.peer.Subscribe(down, track.New(down.Sid, relay.Audio, MimeRED))
				w.check(err)
				if muted {
					c.peer.Unmuted(down.Sid, turn)
				}
				c.run(200 * time.Millisecond)
				c.wantTracks(want)
			})
		}
	}
}
