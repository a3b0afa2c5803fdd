package room

import (
	"testing"

	"maille/proto/livekit"
	"maille/relay/track"
)

func TestRoomMicrophoneMarkReachesTranscriber(t *testing.T) {
	s := newTestRoom(t)
	d := s.join("hall")
	sidAt(t, d)
	var mark string // belongs to the room's loop
	hear := func(_ string, info *livekit.ParticipantInfo, _ []*track.Track) {
		mark = info.GetAttributes()[livekit.RoomMicrophoneAttribute]
	}
	if err := s.room.SetTranscriber(Transcriber{Hear: hear}); err != nil {
		t.Fatal(err)
	}
	expect := func(after any, want string) {
		t.Helper()
		var got string
		if err := s.room.call(func() { got = mark }); err != nil || got != want {
			t.Errorf("after %v, the transcriber has the mark %q, want %q (%v)", after, got, want, err)
		}
	}
	for i, c := range []struct {
		attributes map[string]string
		allowed    bool
		mark       string
	}{
		{map[string]string{livekit.RoomMicrophoneAttribute: "yes"}, false, ""},
		{map[string]string{livekit.RoomMicrophoneAttribute: "true", "maille.role": "host"}, false, ""},
		{map[string]string{livekit.SpokenLanguageAttribute: "true"}, false, ""},
		{
			map[string]string{livekit.RoomMicrophoneAttribute: "true", livekit.SpokenLanguageAttribute: "fr"},
			true, "true",
		},
		{map[string]string{livekit.RoomMicrophoneAttribute: ""}, true, ""},
	} {
		u := &livekit.UpdateParticipantMetadata{Attributes: c.attributes, RequestId: uint32(i + 1)}
		answers := func(m *livekit.SignalResponse) bool { return m.GetRequestResponse().GetRequestId() == uint32(i+1) }
		d.requests <- &livekit.SignalRequest{Message: &livekit.SignalRequest_UpdateMetadata{UpdateMetadata: u}}
		reason := d.await(t, "response", answers).GetRequestResponse().Reason
		if (reason == livekit.RequestResponse_OK) != c.allowed {
			t.Errorf("%v: %v", c.attributes, reason)
		}
		expect(c.attributes, c.mark)
	}

	request := &livekit.UpdateParticipantRequest{
		Room: "standup", Identity: "hall", Attributes: map[string]string{livekit.RoomMicrophoneAttribute: "true"},
	}
	if _, err := s.room.API.UpdateParticipant(t.Context(), request); err != nil {
		t.Fatal(err)
	}
	expect("a call to the server API", "true")
}
