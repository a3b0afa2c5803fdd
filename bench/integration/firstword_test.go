package integration

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/proto/livekit"
)

const (
	mutedLevel, wordLevel = 127, 20
	wordTime              = 400 * time.Millisecond
	wordPackets           = 20
	// edgePackets is how much of the pauses around a word a backlog may keep.
	edgePackets = 12
)

// slowListener is a client that stalls in each negotiation, as a browser does in a large meeting.
type slowListener struct {
	*Client
	stall atomic.Int64
	// atMute is how many packets of Ann's microphone had arrived when it learned of the mute, plus one.
	atMute atomic.Uint64
}

func joinSlowly(c *Cluster, node, identity string) *slowListener {
	l, joined := new(slowListener), make(chan struct{})
	l.Client = c.JoinWith(node, "council", identity, client.Options{OnSignal: func(m *livekit.SignalResponse) {
		if m.GetOffer() != nil || m.GetMediaSectionsRequirement() != nil {
			time.Sleep(time.Duration(l.stall.Load()))
		}
		for _, p := range m.GetUpdate().GetParticipants() {
			if p.Identity == "ann" && len(p.Tracks) > 0 && p.Tracks[0].Muted {
				<-joined
				l.atMute.CompareAndSwap(0, l.Packets(p.Tracks[0].Sid)+1)
			}
		}
	}})
	close(joined)
	return l
}

func sayWord(voice *client.Published) {
	voice.SetLevel(wordLevel)
	time.Sleep(wordTime)
	voice.SetLevel(mutedLevel)
	time.Sleep(200 * time.Millisecond)
}

// Ann publishes her microphone, says a word and is muted, all before the listeners have negotiated the track.
func TestWordDuringANegotiation(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(75, 50*time.Millisecond, "paris", "lyon")
		for _, byHost := range []bool{false, true} {
			ann := c.Join("paris", "council", "ann")
			listeners := []*slowListener{joinSlowly(c, "paris", "bob"), joinSlowly(c, "lyon", "eve")}
			time.Sleep(3 * time.Second)
			for _, l := range listeners {
				l.stall.Store(int64(2 * time.Second))
			}
			voice := ann.PublishAudio(mutedLevel)
			sid := voice.Info.Sid
			time.Sleep(300 * time.Millisecond)
			sayWord(voice)
			if byHost {
				q := &livekit.MuteRoomTrackRequest{Room: "council", Identity: "ann", TrackSid: sid, Muted: true}
				api := c.adminOf("paris", "council")
				api.do("RoomService/MutePublishedTrack", q, new(livekit.MuteRoomTrackResponse))
			} else {
				ann.Mute(sid, true)
			}
			latecomer := c.Join("lyon", "council", "latecomer")
			time.Sleep(8 * time.Second)
			if n := latecomer.Packets(sid); n > 0 {
				t.Errorf("a participant who joined after the word got %d packets", n)
			}
			for _, l := range listeners {
				switch n := l.Packets(sid); {
				case l.atMute.Load() != n+1:
					t.Errorf("the mute came after %d of %d packets", int(l.atMute.Load())-1, n)
				case byHost && n > 0:
					t.Errorf("%d packets came after the host's mute", n)
				case !byHost && (n < wordPackets || n > wordPackets+edgePackets || l.Track(sid).Gaps.Load() > 0):
					t.Errorf("%d packets came for a word of %d, or they have gaps", n, wordPackets)
				}
				l.Close()
			}
			latecomer.Close()
			ann.Close()
		}
	})
}

// A turn that goes on is heard from its start, and without added latency after 5 s.
func TestLateListenerCatchesUp(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(76, 50*time.Millisecond, "paris", "lyon")
		ann, eve := c.Join("paris", "council", "ann"), joinSlowly(c, "lyon", "eve")
		time.Sleep(3 * time.Second)
		eve.stall.Store(int64(time.Second))
		voice := ann.PublishAudio(wordLevel)
		sid := voice.Info.Sid
		eve.WaitPackets(sid, 1)
		r := eve.Track(sid)
		if late := time.Duration(r.LastDelay.Load()); late < 800*time.Millisecond {
			t.Errorf("the first packet was sent %v ago", late)
		}
		time.Sleep(5 * time.Second)
		const inFlight = 12 // during the round trip in which lyon requests the track, and on the way now
		missing := voice.Sent[0].Load() - r.Packets.Load()
		late := time.Duration(r.LastDelay.Load())
		if late > 100*time.Millisecond || missing > inFlight || r.Gaps.Load() > 0 {
			t.Errorf("after 5 s, the latency is %v, with %d packets missing and %d gaps", late, missing, r.Gaps.Load())
		}
	})
}

// A word that overtakes its unmute message is heard, if the client is known to send silence while it is muted.
func TestWordBeforeItsUnmuteMessage(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(77, 50*time.Millisecond, "paris", "lyon")
		listeners := []*Client{c.Join("paris", "council", "bob"), c.Join("lyon", "council", "eve")}
		for _, sdk := range []livekit.ClientInfo_SDK{livekit.ClientInfo_PYTHON, livekit.ClientInfo_GO} {
			heard := sdk != livekit.ClientInfo_GO
			voice := c.JoinWith("paris", "council", sdk.String(), client.Options{SDK: sdk})
			microphone := voice.PublishAudio(mutedLevel)
			sid := microphone.Info.Sid
			voice.Mute(sid, true)
			time.Sleep(2 * time.Second)
			sayWord(microphone)
			microphone.Stop()
			for _, l := range listeners {
				if n := l.Packets(sid); n > 0 {
					t.Errorf("%v: %d packets came before the unmute", sdk, n)
				}
			}
			voice.Mute(sid, false)
			time.Sleep(wordTime / 2)
			for _, l := range listeners {
				if n := l.Packets(sid); n >= wordPackets {
					t.Errorf("%v: %d packets came in one burst", sdk, n)
				}
			}
			time.Sleep(2 * time.Second)
			for _, l := range listeners {
				if n := l.Packets(sid); heard && n < wordPackets || !heard && n > 0 {
					t.Errorf("%v: %d packets came for a word of %d", sdk, n, wordPackets)
				}
			}
		}
	})
}

func TestSubtitlesOfSpeechBeforeItsUnmuteMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startSpeechCluster(t, 78, nil, "paris")
		browser := c.JoinWith("paris", "standup", "ann", client.Options{SDK: livekit.ClientInfo_JS})
		ann := newTalker(browser, livekit.Encryption_NONE)
		c.transcribe("paris", "")
		ann.Mute(ann.microphone.Info.Sid, true)
		ann.breathe()
		ann.talk(time.Second)
		ann.Mute(ann.microphone.Info.Sid, false)
		ann.say()
		ann.say()
		if heard, _, _ := c.server.received(); len(heard) != 2 || heard[0] < heard[1]+time.Second/2 {
			t.Errorf("the server heard %v, want the first utterance to be longer by the second before the message",
				heard)
		}
	})
}
