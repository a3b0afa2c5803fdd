package client

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
)

func TestTextAnswersKeepMediaFromPion(t *testing.T) {
	const data = "v=0\r\na=group:BUNDLE 0\r\nm=application 9 UDP/DTLS/SCTP x\r\na=mid:0\r\na=ice-ufrag:one\r\n"
	a, calls := textAnswers{Capabilities: &Capabilities{Codecs: map[string]string{"VP9": "profile-id=0"}}}, 0
	for i, tt := range []struct{ offer, want string }{
		{data + chromiumVideoReceive + "a=mid:1\r\na=sendonly\r\n", "m=video 9 UDP/TLS/RTP/SAVPF 98 99\r\n"},
		{data + chromiumVideoReceive + "a=mid:1\r\na=inactive\r\n", "a=mid:1\r\na=inactive\r\na=ice-ufrag:one"},
		{strings.Replace(data, "one", "two", 1) + chromiumAudio + "a=mid:1\r\n", "m=audio 0 "},
	} {
		answer, err := a.answer(tt.offer, func(offer string) (string, error) {
			if calls++; len(offer) != len(data) {
				t.Errorf("pion gets %s", offer)
			}
			return offer, nil
		})
		if err != nil || calls != 1+i/2 || !strings.Contains(answer, tt.want) || !strings.Contains(answer, "BUNDLE 0 1") || strings.Contains(answer, "extmap") {
			t.Errorf("offer %d, after %d calls of pion: %v\n%s", i, calls, err, answer)
		}
	}
}

func TestRosterDecodesOnce(t *testing.T) {
	var r Roster
	list := []*livekit.ParticipantInfo{{Identity: "a"}, {Identity: "b", Version: 2}}
	var got []*livekit.SignalResponse
	for _, m := range []*livekit.SignalResponse{
		livekit.Respond(&livekit.JoinResponse{Participant: list[0], OtherParticipants: list, PingInterval: 5}),
		livekit.Respond(&livekit.ParticipantUpdate{Participants: list}), livekit.Respond(&livekit.LeaveRequest{Reason: 2}),
	} {
		b, _ := proto.Marshal(m)
		decoded, err := r.decode(b)
		if got = append(got, decoded); err != nil || !proto.Equal(decoded, m) {
			t.Fatalf("%v became %v: %v", m, decoded, err)
		}
	}
	if got[0].GetJoin().OtherParticipants[1] != got[1].GetUpdate().Participants[1] {
		t.Error("a participant was decoded twice")
	}
}
