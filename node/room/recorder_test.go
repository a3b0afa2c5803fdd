package room

import (
	"slices"
	"testing"

	"maille/node/room/media"
	"maille/node/signal"
	"maille/proto/livekit"
)

// Recordings, streams and the speech server's prompt get their names from these two lists.
func TestCapturesKnowOnlyTheStage(t *testing.T) {
	s := newTestRoom(t)
	inAudience := func(j *signal.Join) {
		j.Claims.Attributes = map[string]string{livekit.WebinarAttribute: livekit.Audience}
	}
	sidAt(t, s.join("speaker", inAudience))
	sidAt(t, s.join("attendee", inAudience, func(j *signal.Join) { j.Claims.Video.CanPublish = new(false) }))
	sidAt(t, s.join("spy", func(j *signal.Join) { j.Claims.Video.Hidden = true }))

	var recorded []*livekit.ParticipantInfo
	leave, err := s.room.AddRecorder(Recorder{
		Identity: "EG_1", Ended: func() {},
		Changed: func(_ []media.Recordable, participants []*livekit.ParticipantInfo) { recorded = participants },
	})
	if err != nil {
		t.Fatal(err)
	}
	leave()
	transcribed, _ := s.room.TranscribedParticipants()
	for _, got := range [][]*livekit.ParticipantInfo{recorded, transcribed} {
		if len(got) != 1 || got[0].Identity != "speaker" {
			t.Errorf("got %v", got)
		}
	}
}

func TestRecorderLearnsWhoWasLost(t *testing.T) {
	s := newTestRoom(t)
	var lost []string
	leave, err := s.room.AddRecorder(Recorder{
		Identity: "EG_1", Ended: func() {}, Changed: func([]media.Recordable, []*livekit.ParticipantInfo) {},
		Lost: func(identity string) { lost = append(lost, identity) },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer leave()
	for _, reason := range []livekit.DisconnectReason{
		livekit.DisconnectReason_CLIENT_INITIATED, livekit.DisconnectReason_STATE_MISMATCH,
		livekit.DisconnectReason_PARTICIPANT_REMOVED, livekit.DisconnectReason_MIGRATION,
	} {
		sidAt(t, s.join(reason.String()))
		_ = s.room.call(func() { s.room.remove(s.room.local[reason.String()], reason, livekit.LeaveRequest_RECONNECT) })
	}
	if want := []string{"STATE_MISMATCH", "MIGRATION"}; !slices.Equal(lost, want) {
		t.Errorf("lost %v, want %v", lost, want)
	}
}
