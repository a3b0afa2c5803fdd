package disclosure

import (
	"testing"
	"time"

	"maille/node/room/roster"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

func TestAllows(t *testing.T) {
	member := func(part string, floor bool) *roster.Member {
		return &roster.Member{Member: &roompb.Member{Info: &livekit.ParticipantInfo{
			Attributes: map[string]string{livekit.WebinarAttribute: part},
			Permission: &livekit.ParticipantPermission{CanPublish: floor},
		}}}
	}
	attendee, speaker := member(livekit.Audience, false), member(livekit.Audience, true)
	hidden, selective := member("", true), member("", true)
	hidden.Hidden = true
	selective.Permission = &livekit.SubscriptionPermission{TrackPermissions: []*livekit.TrackPermission{
		{ParticipantSid: "PA_ann", AllTracks: true},
	}}
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	ann := Recipient{
		Info:     &livekit.ParticipantInfo{Identity: "ann", Sid: "PA_ann", Permission: subscriber},
		Admitted: []Period{{at(10), at(20)}, {From: at(30)}},
	}
	unsubscribed := Recipient{Info: &livekit.ParticipantInfo{Identity: "bob"}}
	for _, tt := range []struct {
		name string
		item Item
		want string // for Ann, Bob, the audience and the transcriber
	}{
		{"a silent attendee", Item{Kind: Presence, From: attendee}, "yy--"},
		{"an attendee who wrote", Item{Kind: Presence, From: attendee, Wrote: true}, "yyy-"},
		{"an attendee with the floor", Item{Kind: Presence, From: speaker}, "yyyy"},
		{"a hidden participant", Item{Kind: Presence, From: hidden}, "----"},
		{"a speaker's track", Item{Kind: Media, From: speaker}, "y-yy"},
		{"a hidden track", Item{Kind: Media, From: hidden}, "----"},
		{"a restricted track", Item{Kind: Media, From: selective}, "y---"},
		{"its publication", Item{Kind: Publication, From: selective}, "y-yy"},
		{"a private message", Item{Kind: Message, To: []string{"bob"}}, "-y--"},
		{"an aside", Item{Kind: Aside}, "yy--"},
		{"metrics", Item{Kind: Metrics}, "----"},
		{"before the first period", Item{Kind: Subtitle, Made: at(9)}, "----"},
		{"in the first period", Item{Kind: Subtitle, Made: at(10)}, "y---"},
		{"between the periods", Item{Kind: Subtitle, Made: at(20)}, "----"},
		{"in the running period", Item{Kind: Subtitle, Made: at(99)}, "y---"},
	} {
		got := ""
		for _, to := range []Recipient{ann, unsubscribed, Audience, Transcriber} {
			got += map[bool]string{true: "y", false: "-"}[Allows(to, tt.item)]
		}
		if got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.name, got, tt.want)
		}
	}
}
