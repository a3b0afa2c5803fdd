package room

import (
	"testing"
	"time"

	"maille/node/auth"
	"maille/node/signal"
	"maille/proto/livekit"
)

// with runs f on the loop of the node that serves ann.
func (l *testCluster) with(node string, f func(*Participant)) {
	l.t.Helper()
	r := l.rooms[node]
	if !r.holds("ann") {
		l.t.Fatalf("ann is not on %s", node)
	}
	_ = r.call(func() { f(r.local["ann"]) })
}

// splitSession lets ann join on paris, whose clock is ahead, and resume on brest, which has not heard of her.
func splitSession(t *testing.T) *testCluster {
	l := newTestCluster(t, testEngine(t))
	t.Cleanup(l.close)
	l.cut("paris", "brest")
	l.enter("paris", "ann", func(j *signal.Join) { j.Claims.Attributes = map[string]string{"role": "admin"} })
	l.migrate("paris", "brest")
	return l
}

func (l *testCluster) migrate(from, to string) {
	var token *auth.Claims
	l.with(from, func(p *Participant) { token = p.Current() })
	l.enter(to, "ann", func(j *signal.Join) {
		j.Claims, j.Reconnect, j.ParticipantSid, j.SyncState = token, true, l.sids["ann"], new(livekit.SyncState)
	})
}

func TestCallsOnBothSidesOfAPartitionAreMerged(t *testing.T) {
	l := splitSession(t)
	l.with("paris", func(p *Participant) {
		_, _ = p.update(&livekit.UpdateParticipantRequest{Attributes: map[string]string{"role": ""}})
	})
	l.with("brest", func(p *Participant) { _, _ = p.update(&livekit.UpdateParticipantRequest{Name: "Guest"}) })
	l.heal("paris", "brest")
	l.settle()
	l.check()
	l.with("brest", func(p *Participant) {
		if p.info.Name != "Guest" || len(p.info.Attributes) > 0 {
			t.Errorf("a call was undone: %v", p.info)
		}
	})
}

func TestRemovalReachesTheNextOwner(t *testing.T) {
	l := splitSession(t)
	l.with("paris", func(p *Participant) { p.expel(p.room.env.Now()) })
	l.heal("paris", "brest")
	l.settle()
	if l.rooms["brest"].holds("ann") {
		t.Error("the removed participant is still in the room")
	}
}

func TestStaleOwnerLearnsFromAThirdNode(t *testing.T) {
	l := splitSession(t)
	l.settle()
	l.with("paris", func(p *Participant) { p.room.exchange.Confirm() })
	l.settle()
	if l.rooms["paris"].holds("ann") {
		t.Error("the stale owner kept the session")
	}
}

func TestStaleOwnerDoesNotReviveASession(t *testing.T) {
	l := splitSession(t)
	l.sockets["ann"].leave()
	<-l.done["ann"]
	l.heal("paris", "brest")
	l.settle()
	l.check()
	if l.rooms["paris"].holds("ann") {
		t.Error("the session is back")
	}
}

func TestClientReturnsToAnEarlierOwner(t *testing.T) {
	l := splitSession(t)
	l.with("paris", func(p *Participant) {
		_, _ = p.update(&livekit.UpdateParticipantRequest{Name: "Host", Metadata: "missed"})
	})
	l.network.advance(11 * time.Second) // more than the skew
	l.with("brest", func(p *Participant) { _, _ = p.update(&livekit.UpdateParticipantRequest{Name: "Guest"}) })
	l.migrate("brest", "paris")
	l.with("paris", func(p *Participant) {
		if p.info.Name != "Guest" || p.info.Metadata != "missed" {
			t.Errorf("a call was undone: %v", p.info)
		}
	})
	l.heal("paris", "brest")
	l.settle()
	l.check()
	l.with("paris", func(*Participant) {})
}

func TestSyncStateDoesNotOverrideSubscriptions(t *testing.T) {
	s := newTestRoom(t)
	sidAt(t, s.join("ann"))
	sidAt(t, s.join("bob"))
	s.publish("bob", &livekit.TrackInfo{Sid: "TR_1", Type: livekit.TrackType_AUDIO, MimeType: "audio/opus"})
	own := &livekit.UpdateSubscription{TrackSids: []string{"TR_1"}, Subscribe: true}
	_ = s.room.call(func() {
		p := s.room.local["ann"]
		_, _ = p.updateSubscriptions(&livekit.UpdateSubscriptionsRequest{TrackSids: own.TrackSids})
		if p.handleSyncState(&livekit.SyncState{Subscription: own}); p.subscriber.Count() != 0 {
			t.Error("sync_state undid the call")
		}
		p.subscribe(own)
		if p.handleSyncState(&livekit.SyncState{Subscription: own}); p.subscriber.Count() != 1 {
			t.Error("the call undid the client's later request")
		}
	})
}

func TestReloadOutranksSessionOnFailedNode(t *testing.T) {
	l := newTestCluster(t, testEngine(t))
	defer l.close()
	l.cut("paris", "brest")
	l.enter("paris", "ann", nil)
	l.settle()
	l.cut("paris", "lyon")
	l.enter("brest", "ann", nil) // by its clock, before the first join
	l.with("brest", func(p *Participant) { p.room.exchange.Recall() })
	l.settle()
	l.heal("paris", "brest")
	l.heal("paris", "lyon")
	l.settle()
	l.check()
	l.with("brest", func(*Participant) {})
}
