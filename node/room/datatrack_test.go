package room

import (
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"maille/node/signal"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

func publishRequest(handle uint32, name string) *livekit.SignalRequest {
	return &livekit.SignalRequest{Message: &livekit.SignalRequest_PublishDataTrackRequest{
		PublishDataTrackRequest: &livekit.PublishDataTrackRequest{PubHandle: handle, Name: name},
	}}
}

func isPublished(m *livekit.SignalResponse) bool { return m.GetPublishDataTrackResponse() != nil }

func isHandles(n int) func(*livekit.SignalResponse) bool {
	return func(m *livekit.SignalResponse) bool {
		return m.GetDataTrackSubscriberHandles() != nil && len(m.GetDataTrackSubscriberHandles().SubHandles) == n
	}
}

// A client that joins with data auto-subscribe receives all data tracks. Other clients must subscribe to each one.
func TestDataTrackSubscription(t *testing.T) {
	s := newTestRoom(t)
	ann := s.join("ann")
	ann.await(t, "join", isJoin)
	all := s.join("all", func(j *signal.Join) { j.AutoSubscribeData = true })
	all.await(t, "join", isJoin)
	one := s.join("one")
	one.await(t, "join", isJoin)
	ann.requests <- publishRequest(1, "pose")
	sid := ann.await(t, "answer", isPublished).GetPublishDataTrackResponse().Info.Sid
	for _, h := range all.await(t, "handles", isHandles(1)).GetDataTrackSubscriberHandles().SubHandles {
		if h.TrackSid != sid || h.PublisherIdentity != "ann" {
			t.Errorf("handle of %v, want %s of ann", h, sid)
		}
	}
	one.await(t, "update with the track", func(m *livekit.SignalResponse) bool {
		for _, p := range m.GetUpdate().GetParticipants() {
			if p.Identity == "ann" && len(p.DataTracks) == 1 && p.DataTracks[0].Sid == sid {
				return true
			}
		}
		return false
	})
	one.mu.Lock()
	for _, m := range one.received {
		if m.GetDataTrackSubscriberHandles() != nil {
			t.Errorf("unasked: %v", m)
		}
	}
	one.mu.Unlock()
	one.requests <- &livekit.SignalRequest{Message: &livekit.SignalRequest_UpdateDataSubscription{
		UpdateDataSubscription: &livekit.UpdateDataSubscription{Updates: []*livekit.UpdateDataSubscription_Update{{TrackSid: sid, Subscribe: true}}},
	}}
	one.await(t, "handles", isHandles(1))
}

// Revoking the permission to publish data unpublishes the client's data tracks.
func TestRevokedPermissionUnpublishesDataTracks(t *testing.T) {
	s := newTestRoom(t)
	ann := s.join("ann")
	ann.await(t, "join", isJoin)
	ann.requests <- publishRequest(1, "pose")
	ann.await(t, "answer", isPublished)
	_ = s.room.call(func() {
		p := s.room.local["ann"]
		now := proto.Clone(p.info.Permission).(*livekit.ParticipantPermission)
		now.CanPublishData = false
		if _, err := p.update(&livekit.UpdateParticipantRequest{Permission: now}); err != nil {
			t.Error(err)
		}
		if n := len(s.room.roster.Get("ann").Info.DataTracks); n != 0 {
			t.Errorf("%d data tracks in the roster", n)
		}
	})
	ann.await(t, "the end", func(m *livekit.SignalResponse) bool {
		return m.GetUnpublishDataTrackResponse().GetInfo().GetPubHandle() == 1
	})
}

// A participant whose join update is still batched is announced before its first data packet is delivered.
func TestSenderIsIntroduced(t *testing.T) {
	s := newTestRoom(t)
	s.stopClock()
	one := s.join("one")
	one.await(t, "join", isJoin)
	two := s.join("two")
	two.await(t, "join", isJoin)
	three := s.join("three")
	three.await(t, "join", isJoin)
	_ = s.room.call(func() {
		if one.count(isUpdateOf("three", livekit.ParticipantInfo_JOINED)) > 0 {
			t.Error("the join update was not batched, which this test requires")
		}
		s.room.data.Deliver(&roompb.Data{
			Reliable: true, Origin: 1, Number: 1, First: true, Sender: "three", SenderSid: s.room.local["three"].info.Sid,
		})
	})
	if one.count(isUpdateOf("three", livekit.ParticipantInfo_JOINED)) == 0 {
		t.Error("a client received data from a participant it does not know")
	}
}

// A client's data capabilities are reported to the other participants.
func TestCapabilitiesAreMirrored(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	s := newTestRoom(t)
	ann := s.join("ann")
	ann.await(t, "join", isJoin)
	s.join("bob", func(j *signal.Join) {
		j.Client = &livekit.ClientInfo{ClientProtocol: 2, Capabilities: []livekit.ClientInfo_Capability{livekit.ClientInfo_CAP_COMPRESSION_DEFLATE_RAW}}
		j.Claims.Kind, j.Claims.KindDetails = "agent", []string{"cloud_agent", "of_tomorrow"}
	})
	kind := []livekit.ParticipantInfo_KindDetail{livekit.ParticipantInfo_CLOUD_AGENT}
	ann.await(t, "bob with his capabilities and kind", func(m *livekit.SignalResponse) bool {
		for _, p := range m.GetUpdate().GetParticipants() {
			if p.Identity == "bob" && p.ClientProtocol == 2 && len(p.Capabilities) == 1 &&
				p.Kind == livekit.ParticipantInfo_AGENT && slices.Equal(p.KindDetails, kind) {
				return true
			}
		}
		return false
	})
}
