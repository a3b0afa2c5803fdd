package integration

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/proto/livekit"
)

// participantObserver records the updates that a client receives about one other participant.
type participantObserver struct {
	mu       sync.Mutex // guards all below
	identity string
	ended    int
	versions []uint32
	sids     map[string]bool
}

func newParticipantObserver(of string) *participantObserver {
	return &participantObserver{identity: of, sids: make(map[string]bool)}
}

func (w *participantObserver) onSignal(m *livekit.SignalResponse) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range m.GetUpdate().GetParticipants() {
		if p.Identity != w.identity {
			continue
		}
		if p.State == livekit.ParticipantInfo_DISCONNECTED {
			w.ended++
		}
		w.sids[p.Sid] = true
		w.versions = append(w.versions, p.Version)
	}
}

// joinMigratable joins a client that supports migration to another node.
func (c *Cluster) joinMigratable(entry, who string) *Client {
	c.t.Helper()
	return c.JoinWith(entry, "standup", who, client.Options{SDK: livekit.ClientInfo_JS})
}

// resumeVia resumes the given client's session through the given entry node.
func (c *Cluster) resumeVia(entry string, from *Client) *Client {
	c.t.Helper()
	return c.join(c.Nodes[entry].Region, entry, "", client.Options{Token: from.Token(), SDK: livekit.ClientInfo_JS, After: from.Client})
}

// simulate sends a SimulateScenario request, which asks the node to simulate a fault.
func simulate(t *testing.T, c *Client, s *livekit.SimulateScenario) {
	t.Helper()
	c.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_Simulate{Simulate: s}})
}

// A participant migrates to another node and keeps its SID and tracks. The other participants see only a brief gap in
// its media.
func TestMigration(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(61, 20*time.Millisecond, "paris", "lyon", "brest")
		ann := c.joinMigratable("paris", "ann")
		w := newParticipantObserver("ann")
		bob := c.JoinWith("lyon", "standup", "bob", client.Options{OnSignal: w.onSignal})
		audio := ann.PublishAudio(20)
		bob.WaitPackets(audio.Info.Sid, 100)
		time.Sleep(time.Second) // wait for a refreshed token that lists her track
		simulate(t, ann, &livekit.SimulateScenario{Scenario: &livekit.SimulateScenario_Migration{Migration: true}})
		ann.Ends("MIGRATION RESUME")
		sid := ann.Join().Participant.Sid
		again := c.resumeVia("paris", ann)
		again.Republish(audio)
		bob.More(audio.Info.Sid, 100)
		again.Resume() // a plain resume also works on the new node
		bob.More(audio.Info.Sid, 100)
		info := bob.Participants()["ann"]
		if node := livekit.NodeOf(info); node == "paris" || info.Sid != sid {
			t.Errorf("ann is %s on %s, want %s on another node than paris", info.Sid, node, sid)
		}
		time.Sleep(10 * time.Second) // wait until the old node has removed the participant
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.ended > 0 || len(w.sids) != 1 {
			t.Errorf("bob saw %d disconnects, SIDs %v", w.ended, w.sids)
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

// The publisher leaves one subscriber's node for another's. Neither needs a negotiation to keep receiving.
func TestMigrationKeepsSubscriptions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 5701, 20*time.Millisecond, "paris", "lyon")
		ann := c.joinMigratable("paris", "ann")
		video := ann.PublishVideo(1, 15, 300)
		var negotiations, pauses atomic.Int32
		var subscribers []*Client
		for _, at := range []string{"paris", "lyon"} {
			s := c.JoinWith(at, "standup", "in-"+at, client.Options{OnSignal: func(m *livekit.SignalResponse) {
				if m.GetOffer() != nil || m.GetMediaSectionsRequirement() != nil {
					negotiations.Add(1)
				}
			}})
			s.WaitPackets(video.Info.Sid, 20)
			subscribers = append(subscribers, s)
		}
		negotiations.Store(0)
		simulate(t, ann, &livekit.SimulateScenario{Scenario: &livekit.SimulateScenario_Migration{Migration: true}})
		<-ann.Left()
		c.join("paris", "paris", "", client.Options{Token: ann.Token(), SDK: livekit.ClientInfo_JS, After: ann.Client, OnSignal: func(m *livekit.SignalResponse) {
			if u := m.GetSubscribedQualityUpdate(); u != nil && !u.SubscribedQualities[0].Enabled {
				pauses.Add(1)
			}
		}}).Republish(video)
		ann.Drop()
		time.Sleep(6 * time.Second) // the old node closes its tracks after 5 s
		for _, s := range subscribers {
			s.More(video.Info.Sid, 10)
		}
		if node, n := livekit.NodeOf(subscribers[0].Participants()["ann"]), negotiations.Load(); node != "lyon" || n > 0 {
			t.Errorf("ann is on %s after %d negotiations of the subscribers, want lyon and none", node, n)
		}
		if pauses.Load() > 0 {
			t.Error("the new node paused a camera that has subscribers")
		}
	})
}

// A participant who publishes RED audio migrates to another node and continues without RED. Subscribers keep using the
// same m-line.
func TestAudioWithoutREDAfterMigration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 64, 20*time.Millisecond, "paris", "lyon", "brest")
		with := []string{"audio/red", "video/VP8"}
		ann := c.JoinWith("paris", "standup", "ann", client.Options{SDK: livekit.ClientInfo_JS, Codecs: with})
		// ann migrates to the node that serves one of the subscribers. From the other subscriber's point of view, she
		// moves between two remote nodes.
		clients := make(map[string]*Client)
		for _, at := range []string{"lyon", "brest"} {
			clients[at] = c.JoinWith(at, "standup", "in-"+at, client.Options{Codecs: with, OnSignal: func(m *livekit.SignalResponse) {
				if m.GetSubscriptionResponse() != nil {
					t.Errorf("the subscriber in %s received %v", at, m)
				}
			}})
		}
		voice := ann.PublishRED(20)
		for _, cl := range clients {
			cl.WaitPackets(voice.Info.Sid, 100)
		}
		time.Sleep(time.Second) // wait for a refreshed token that lists her track
		simulate(t, ann, &livekit.SimulateScenario{Scenario: &livekit.SimulateScenario_Migration{Migration: true}})
		<-ann.Left()
		again := c.resumeVia("paris", ann)
		again.Republish(voice)
		time.Sleep(time.Second)
		for at, cl := range clients {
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

// During a rolling restart, a participant can migrate several times and keeps its tracks each time.
func TestRepeatedMigration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 68, 20*time.Millisecond, "paris", "lyon", "brest")
		ann := c.joinMigratable("paris", "ann")
		track := ann.PublishAudio(20)
		for range 2 {
			time.Sleep(2 * time.Second) // wait for a refreshed token that lists the track
			simulate(t, ann, &livekit.SimulateScenario{Scenario: &livekit.SimulateScenario_Migration{Migration: true}})
			<-ann.Left()
			again := c.resumeVia("paris", ann)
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
