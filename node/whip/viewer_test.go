package whip

import (
	"strings"
	"testing"

	"maille/proto/livekit"
)

// info returns a participant with the given join time. tracks is a space-separated list of cam, screen and mic, each
// with a "!" suffix if muted.
func info(sid string, joined int64, tracks string) *livekit.ParticipantInfo {
	p := &livekit.ParticipantInfo{Sid: sid, Identity: strings.ToLower(sid), JoinedAtMs: joined}
	for word := range strings.FieldsSeq(tracks) {
		kind, muted := strings.CutSuffix(word, "!")
		t := &livekit.TrackInfo{Sid: sid + "-" + kind, Muted: muted, Type: livekit.TrackType_VIDEO}
		switch kind {
		case "cam":
			t.Source = livekit.TrackSource_CAMERA
		case "screen":
			t.Source = livekit.TrackSource_SCREEN_SHARE
		case "mic":
			t.Type, t.Source = livekit.TrackType_AUDIO, livekit.TrackSource_MICROPHONE
		}
		p.Tracks = append(p.Tracks, t)
	}
	return p
}

// rejoin returns a participant who rejoined with a new session before the room noticed that the old one had ended. sid
// is the old SID plus a digit.
func rejoin(sid string, joined int64, tracks string) *livekit.ParticipantInfo {
	p := info(sid, joined, tracks)
	p.Identity = strings.TrimRight(p.Identity, "0123456789")
	return p
}

func update(participants ...*livekit.ParticipantInfo) *livekit.SignalResponse {
	return livekit.Respond(&livekit.ParticipantUpdate{Participants: participants})
}

// speaking builds a speaker update from a string such as "A:xx B". The number of characters after the colon is the
// audio level; a participant without a colon has stopped speaking.
func speaking(levels string) *livekit.SignalResponse {
	m := new(livekit.SpeakersChanged)
	for word := range strings.FieldsSeq(levels) {
		sid, level, active := strings.Cut(word, ":")
		m.Speakers = append(m.Speakers, &livekit.SpeakerInfo{Sid: sid, Active: active, Level: float32(len(level))})
	}
	return livekit.Respond(m)
}

func left(sid string) *livekit.SignalResponse {
	p := info(sid, 0, "")
	p.State = livekit.ParticipantInfo_DISCONNECTED
	return update(p)
}

func TestViewerTrackSelection(t *testing.T) {
	join := livekit.Respond(&livekit.JoinResponse{
		Participant: &livekit.ParticipantInfo{Identity: "me"}, OtherParticipants: []*livekit.ParticipantInfo{info("A", 1, "mic cam"), info("B", 2, "cam mic")},
	})
	type step struct {
		m    *livekit.SignalResponse
		want string // expected subscriptions; a "-" prefix means unsubscribe
	}
	for name, tt := range map[string]struct {
		only   string
		screen bool
		steps  []step
	}{
		"follows the speaker": {steps: []step{
			{join, "A-mic A-cam"},
			{speaking("B:x"), "-A-mic B-mic -A-cam B-cam"},
			{speaking("A:xx"), ""},
			{speaking("B"), "-B-mic A-mic -B-cam A-cam"},
			{speaking("A"), ""},
			{left("A"), "-A-mic B-mic -A-cam B-cam"},
			{left("B"), "-B-mic -B-cam"},
		}},
		"the loudest after silence": {steps: []step{
			{join, "A-mic A-cam"}, {speaking("A:x B:xx"), "-A-mic B-mic -A-cam B-cam"},
		}},
		"a screen before its owner": {steps: []step{
			{join, "A-mic A-cam"}, {update(info("A", 1, "mic cam screen")), "-A-cam A-screen"}, {update(info("A", 1, "mic cam")), "-A-screen A-cam"},
		}},
		"another when the camera is off": {steps: []step{
			{join, "A-mic A-cam"}, {speaking("A:x"), ""}, {update(info("A", 1, "mic cam!")), "-A-cam B-cam"},
		}},
		"one by name": {only: "b", steps: []step{
			{join, "B-mic B-cam"}, {speaking("A:x"), ""}, {left("B"), "-B-mic -B-cam"},
		}},
		"screens only": {screen: true, steps: []step{
			{join, "A-mic"}, {update(info("B", 2, "screen cam")), "B-screen"},
		}},
		"another if one cannot be decoded": {steps: []step{
			{join, "A-mic A-cam"},
			{livekit.Respond(&livekit.SubscriptionResponse{TrackSid: "A-cam", Err: livekit.SubscriptionError_SE_CODEC_UNSUPPORTED}), "-A-cam B-cam"},
			{livekit.Respond(&livekit.SubscriptionPermissionUpdate{TrackSid: "B-cam"}), "-B-cam"},
			{livekit.Respond(&livekit.SubscriptionPermissionUpdate{TrackSid: "B-cam", Allowed: true}), "B-cam"},
		}},
		"one by name who comes back": {only: "b", steps: []step{
			{join, "B-mic B-cam"},
			{update(rejoin("B2", 3, "")), "-B-mic -B-cam"},
			{update(rejoin("B2", 3, "mic cam")), "B2-mic B2-cam"},
			{update(rejoin("B3", 4, "cam")), "-B2-mic -B2-cam B3-cam"},
			{left("B"), ""}, // late update for a session that has been replaced
		}},
		"the first who comes back": {steps: []step{
			{join, "A-mic A-cam"},
			{update(rejoin("A2", 3, "")), "-A-mic B-mic -A-cam B-cam"},
			{update(rejoin("A2", 3, "cam")), "-B-cam A2-cam"},
			{update(rejoin("A2", 3, "mic cam")), "-B-mic A2-mic"},
		}},
		"the speaker who comes back": {steps: []step{
			{join, "A-mic A-cam"},
			{speaking("B:x"), "-A-mic B-mic -A-cam B-cam"},
			{update(rejoin("B2", 3, "")), "-B-mic A-mic -B-cam A-cam"},
			{update(rejoin("B2", 3, "cam mic")), "-A-mic B2-mic -A-cam B2-cam"},
			{speaking("B A:x"), "-B2-mic A-mic -B2-cam A-cam"},
			{speaking("B2:x A"), "-A-mic B2-mic -A-cam B2-cam"},
		}},
		"another speaks before the first is back": {steps: []step{
			{join, "A-mic A-cam"},
			{update(rejoin("A2", 3, "")), "-A-mic B-mic -A-cam B-cam"},
			{speaking("B:x"), ""},
			{speaking("B"), ""},
			{update(rejoin("A2", 3, "mic cam")), ""},
		}},
		"not oneself": {steps: []step{{join, "A-mic A-cam"}, {update(info("ME", 0, "screen mic")), ""}, {speaking("ME:x"), ""}}},
	} {
		v := newViewer(tt.only, tt.screen)
		for i, s := range tt.steps {
			var got []string
			for _, r := range v.handle(s.m) {
				word := r.GetSubscription().TrackSids[0]
				if !r.GetSubscription().Subscribe {
					word = "-" + word
				}
				got = append(got, word)
			}
			if strings.Join(got, " ") != s.want {
				t.Errorf("%s, step %d: %v, want %s", name, i+1, got, s.want)
			}
		}
	}
}
