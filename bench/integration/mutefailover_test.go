package integration

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	"maille/bench/load/client"
	"maille/node/auth"
	"maille/proto/livekit"
)

// digitalSilence is the audio level that SDKs send for a muted microphone.
const digitalSilence = 127

// muteCall is a call in which ann on paris publishes a microphone and a camera, and bob on lyon records their mute
// states. She has published the microphone unmuted and the camera muted, and has then switched both.
type muteCall struct {
	*Cluster
	sdk           livekit.ClientInfo_SDK
	ann, bob      *Client
	voice, camera *client.Published

	mu     sync.Mutex        // guards states
	states map[string][]bool // by track sid, without repetitions
}

func startMuteCall(t *testing.T, sdk livekit.ClientInfo_SDK) *muteCall {
	c := &muteCall{Cluster: Start(t, 75, 10*time.Millisecond, "paris", "lyon", "brest"), sdk: sdk, states: map[string][]bool{}}
	c.ann = c.JoinWith("paris", "standup", "ann", client.Options{SDK: sdk})
	c.bob = c.JoinWith("lyon", "standup", "bob", client.Options{OnSignal: c.observe})
	c.voice = c.ann.PublishAudio(20)
	c.camera = c.ann.PublishLayered("video/VP8", "", 5, 200, func(r *livekit.AddTrackRequest) {
		r.Muted, r.Layers = true, r.Layers[2:]
	})
	time.Sleep(time.Second)
	c.voice.SetLevel(digitalSilence)
	c.ann.Mute(c.voice.Info.Sid, true)
	c.ann.Mute(c.camera.Info.Sid, false)
	time.Sleep(time.Second)
	return c
}

func (c *muteCall) observe(m *livekit.SignalResponse) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range m.GetUpdate().GetParticipants() {
		for _, t := range p.Tracks {
			c.states[t.Sid] = slices.Compact(append(c.states[t.Sid], t.Muted))
		}
	}
}

// resume continues ann's session through entry. Like the SDKs, she describes her tracks as they were published.
func (c *muteCall) resume(entry string) {
	c.voice.Stop() // the next client writes to the same tracks
	c.camera.Stop()
	c.ann = c.join(entry, entry, "", client.Options{Token: c.ann.Token(), SDK: c.sdk, After: c.ann.Client})
	c.voice, c.camera = c.ann.Republish(c.voice), c.ann.Republish(c.camera)
	time.Sleep(2 * time.Second)
}

// expect checks the successive mute states that bob has seen.
func (c *muteCall) expect(of *client.Published, want ...bool) {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	if got := c.states[of.Info.Sid]; !slices.Equal(got, want) {
		c.t.Errorf("the %s track was muted: %v, want %v", of.Info.Type, got, want)
	}
}

func (c *muteCall) crash() {
	c.Crash("paris")
	time.Sleep(300 * time.Millisecond)
	c.resume("brest")
}

func TestOwnMutesSurviveFailover(t *testing.T) {
	for name, fail := range fasttest.SampleMap("crash", map[string]func(*muteCall){
		"crash": (*muteCall).crash,
		"drain": func(c *muteCall) {
			old, drained := c.ann, make(chan struct{})
			go func() {
				defer close(drained)
				c.Nodes["paris"].Node.Drain(c.t.Context())
			}()
			old.Ends("MIGRATION RESUME")
			c.resume("brest")
			<-drained
			old.Drop()
		},
	}) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := startMuteCall(t, livekit.ClientInfo_JS)
				fail(c)
				if node := livekit.NodeOf(c.bob.Participants()["ann"]); node == "paris" {
					t.Fatal("ann is still on paris")
				}
				c.expect(c.voice, false, true)
				c.expect(c.camera, true, false)

				c.voice.SetLevel(20)
				c.ann.Mute(c.voice.Info.Sid, false)
				c.ann.Mute(c.camera.Info.Sid, true)
				c.bob.More(c.voice.Info.Sid, 20)
				c.expect(c.voice, false, true, false)
				c.expect(c.camera, true, false, true)
			})
		})
	}
}

// Ann's request to unmute is lost with her socket, and her SDK does not repeat it.
func TestLostUnmute(t *testing.T) {
	type scenario struct {
		sdk                livekit.ClientInfo_SDK
		stays, byHost      bool
		silent, wantUnmute bool
	}
	for name, tt := range fasttest.SampleMap("after a crash", map[string]scenario{
		"after a crash":     {sdk: livekit.ClientInfo_PYTHON, wantUnmute: true},
		"on the same node":  {sdk: livekit.ClientInfo_PYTHON, stays: true, wantUnmute: true},
		"still muted":       {sdk: livekit.ClientInfo_PYTHON, silent: true},
		"muted by a host":   {sdk: livekit.ClientInfo_PYTHON, byHost: true},
		"SDK that corrects": {sdk: livekit.ClientInfo_JS},
	}) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := startMuteCall(t, tt.sdk)
				sid := c.voice.Info.Sid
				if tt.byHost {
					mute := &livekit.MuteRoomTrackRequest{Room: "standup", Identity: "ann", TrackSid: sid, Muted: true}
					api := c.backend("paris", &auth.Grants{RoomAdmin: true, Room: "standup"})
					api.do("RoomService/MutePublishedTrack", mute, new(livekit.MuteRoomTrackResponse))
					c.ann.Mute(sid, true)
					time.Sleep(time.Second)
				}
				if !tt.silent {
					c.voice.SetLevel(20)
				}
				if tt.stays {
					time.Sleep(4 * time.Second) // her ping timeout
					c.expect(c.voice, false, true)
					c.ann.Resume()
					time.Sleep(2 * time.Second)
				} else {
					c.crash()
				}
				if tt.wantUnmute {
					c.expect(c.voice, false, true, false)
					c.bob.More(sid, 20)
				} else {
					c.expect(c.voice, false, true)
				}
			})
		})
	}
}

// Once the client has sent a mute request after its resume, the node knows the state, and audio does not change it.
func TestMuteAfterResumeIsFinal(t *testing.T) {
	fasttest.OnlyIfFull(t)
	synctest.Test(t, func(t *testing.T) {
		c := startMuteCall(t, livekit.ClientInfo_PYTHON)
		c.crash()
		c.ann.Mute(c.voice.Info.Sid, true)
		time.Sleep(time.Second)
		c.voice.SetLevel(20)
		time.Sleep(2 * time.Second)
		c.expect(c.voice, false, true)
	})
}
