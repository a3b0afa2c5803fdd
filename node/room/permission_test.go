package room

import (
	"errors"
	"testing"

	"google.golang.org/protobuf/proto"

	"maille/node/room/media"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// A restricted track is served to another node only if a participant on that node may subscribe to it.
func TestRestrictedTrackNeedsPermittedSubscriber(t *testing.T) {
	s := newTestRoom(t)
	d := s.join("ann")
	sidAt(t, d)
	s.publish("ann", &livekit.TrackInfo{Sid: "TR_1", Type: livekit.TrackType_AUDIO, MimeType: "audio/opus"})
	eve := &livekit.ParticipantInfo{Identity: "eve", Sid: "PA_eve", Permission: &livekit.ParticipantPermission{CanSubscribe: true}}
	snapshot, err := proto.Marshal(&roompb.RoomMessage{RoomSid: "RM_1", Epoch: 1, Body: &roompb.RoomMessage_Snapshot{
		Snapshot: &roompb.Roster{Version: 1, Members: []*roompb.Member{{Info: eve, Version: 1, JoinedNs: 1}}},
	}})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.room.Serve("lyon", "TR_1"); !errors.Is(err, media.ErrNotServing) {
		t.Errorf("served to a node that does not serve the room: %v", err)
	}
	s.room.Receive("lyon", snapshot)
	_ = s.room.call(func() {}) // wait until the message has been processed
	permit := func(p *livekit.SubscriptionPermission) {
		_ = s.room.call(func() { s.room.local["ann"].publisher.Permit(p) })
	}
	if _, err := s.room.Serve("lyon", "TR_1"); err != nil {
		t.Fatalf("unrestricted track was refused: %v", err)
	}
	permit(&livekit.SubscriptionPermission{TrackPermissions: []*livekit.TrackPermission{{ParticipantIdentity: "bob", AllTracks: true}}})
	if _, err := s.room.Serve("lyon", "TR_1"); !errors.Is(err, media.ErrNotFromHere) {
		t.Errorf("served to a node without a permitted subscriber: %v", err)
	}
	permit(&livekit.SubscriptionPermission{TrackPermissions: []*livekit.TrackPermission{{ParticipantSid: "PA_eve", TrackSids: []string{"TR_1"}}}})
	if _, err := s.room.Serve("lyon", "TR_1"); err != nil {
		t.Errorf("refused although eve is permitted to subscribe: %v", err)
	}
}
