package cluster

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/proto/livekit"
)

// witness records what a client learns of another participant.
type witness struct {
	mu       sync.Mutex // guards all below
	of       string
	ended    int
	versions []uint32
	sids     map[string]bool
}

func watching(of string) *witness { return &witness{of: of, sids: make(map[string]bool)} }

func (w *witness) see(m *livekit.SignalResponse) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range m.GetUpdate().GetParticipants() {
		if p.Identity != w.of {
			continue
		}
		if p.State == livekit.ParticipantInfo_DISCONNECTED {
			w.ended++
		}
		w.sids[p.Sid] = true
		w.versions = append(w.versions, p.Version)
	}
}

// mover joins a client that can move to another node.
func (c *Cluster) mover(entry, who string) *Client {
	c.t.Helper()
	return c.JoinWith(entry, "standup", who, client.Options{SDK: livekit.ClientInfo_JS})
}

// goOn continues a session through another node.
func (c *Cluster) goOn(entry string, from *Client) *Client {
	c.t.Helper()
	return c.join(c.Nodes[entry].Region, entry, "", client.Options{Token: from.Token(), SDK: livekit.ClientInfo_JS, After: from.Client})
}

// simulate requests one of the faults that clients can simulate.
func simulate(t *testing.T, c *Client, s *livekit.SimulateScenario) {
	t.Helper()
	c.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_Simulate{Simulate: s}})
}

// A participant moves to another node with the same sid and tracks. The others only miss packets
// for a moment.
func TestSentToAnotherNode(t *testing.T) {
	bothForms(t, func(t *testing.T, start starter) {
		c := start(61, 20*time.Millisecond, "paris", "lyon", "brest")
		ann := c.mover("paris", "ann")
		w := watching("ann")
		bob := c.JoinWith("lyon", "standup", "bob", client.Options{OnSignal: w.see})
		sound := ann.PublishAudio(20)
		bob.WaitPackets(sound.Info.Sid, 100)
		time.Sleep(time.Second) // her newest token names her track
		simulate(t, ann, &livekit.SimulateScenario{Scenario: &livekit.SimulateScenario_Migration{Migration: true}})
		ann.Ends("MIGRATION RESUME")
		sid := ann.Join().Participant.Sid
		again := c.goOn("paris", ann)
		again.Republish(sound)
		bob.More(sound.Info.Sid, 100)
		again.Resume() // her socket is cut there, too
		bob.More(sound.Info.Sid, 100)
		info := bob.Participants()["ann"]
		if node := livekit.NodeOf(info); node == "paris" || info.Sid != sid {
			t.Errorf("ann is %s on %s, want %s on another node than paris", info.Sid, node, sid)
		}
		time.Sleep(10 * time.Second) // the old node has removed the participant
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.ended > 0 || len(w.sids) != 1 {
			t.Errorf("bob was told of %d ends, sids %v", w.ended, w.sids)
		}
		for i := 1; i < len(w.versions); i++ {
			if w.versions[i] < w.versions[i-1] {
				t.Errorf("versions went back: %v", w.versions)
				break
			}
		}
		ann.Drop()
	})
}

// After a node has failed, its participants resume on other nodes with the same sid, even if the
// room has already removed them.
func TestNodeOfAParticipantVanishes(t *testing.T) {
	for name, forgotten := range map[string]bool{"at once": false, "when all have forgotten": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := Start(t, 62, 20*time.Millisecond, "paris", "lyon", "brest")
				c.Single = true
				bob := c.Join("lyon", "standup", "bob")
				ann := c.mover("paris", "ann")
				sound := ann.PublishAudio(20)
				bob.WaitPackets(sound.Info.Sid, 100)
				time.Sleep(time.Second)
				c.Kill("paris")
				if forgotten {
					bob.Wait("ann's end", func() bool { return len(bob.Participants()) == 0 })
				} else {
					time.Sleep(2 * time.Second) // the other nodes detect it
				}
				again := c.goOn("lyon", ann)
				again.Republish(sound)
				bob.Wait("ann", func() bool {
					return bob.Participants()["ann"].GetSid() == ann.Join().Participant.Sid
				})
				bob.More(sound.Info.Sid, 100)
				ann.Drop()
			})
		})
	}
}

// A participant whose audio had RED moves to another node, where it has none. Subscribers
// continue with the same m-line.
func TestVoiceWithoutRedundancyAfterAMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 64, 20*time.Millisecond, "paris", "lyon", "brest")
		with := []string{"audio/red", "video/VP8"}
		ann := c.JoinWith("paris", "standup", "ann", client.Options{SDK: livekit.ClientInfo_JS, Codecs: with})
		// She goes to the node of one of them; for the other she moves between two far ones.
		people := make(map[string]*Client)
		for _, at := range []string{"lyon", "brest"} {
			people[at] = c.JoinWith(at, "standup", "in-"+at, client.Options{Codecs: with, OnSignal: func(m *livekit.SignalResponse) {
				if m.GetSubscriptionResponse() != nil {
					t.Errorf("in %s they are told %v", at, m)
				}
			}})
		}
		voice := ann.PublishRED(20)
		for _, cl := range people {
			cl.WaitPackets(voice.Info.Sid, 100)
		}
		time.Sleep(time.Second) // her newest token names her track
		simulate(t, ann, &livekit.SimulateScenario{Scenario: &livekit.SimulateScenario_Migration{Migration: true}})
		<-ann.Left()
		again := c.goOn("paris", ann)
		again.Republish(voice)
		time.Sleep(time.Second)
		for at, cl := range people {
			r := cl.Track(voice.Info.Sid)
			before, redundant := r.Packets.Load(), r.Redundant.Load()
			cl.WaitPackets(voice.Info.Sid, before+100)
			if got := cl.Participants()["ann"].Tracks[0].MimeType; got != "audio/opus" || r.Redundant.Load() != redundant {
				t.Errorf("in %s the voice is %s, %d packets with redundancy", at, got, r.Redundant.Load()-redundant)
			}
		}
		ann.Drop()
	})
}

// In a rolling restart a participant can move several times, and keeps its tracks each time.
func TestSentAwayTwice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 68, 20*time.Millisecond, "paris", "lyon", "brest")
		ann := c.mover("paris", "ann")
		track := ann.PublishAudio(20)
		for range 2 {
			time.Sleep(2 * time.Second) // its newest token names the track
			simulate(t, ann, &livekit.SimulateScenario{Scenario: &livekit.SimulateScenario_Migration{Migration: true}})
			<-ann.Left()
			again := c.goOn("paris", ann)
			track = again.Republish(track)
			ann.Drop()
			ann = again
		}
		bob := c.Join("lyon", "standup", "bob")
		time.Sleep(3 * time.Second)
		if p := bob.Participants()["ann"]; p == nil || len(p.Tracks) != 1 || p.Tracks[0].Sid != track.Info.Sid {
			t.Errorf("bob knows %v, want track %s", p, track.Info.Sid)
		}
	})
}
