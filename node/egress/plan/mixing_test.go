package plan

import (
	"fmt"
	"slices"
	"testing"

	"maille/node/egress/compose"
	"maille/proto/livekit"
)

func TestChannelAssignment(t *testing.T) {
	ann, bot := &livekit.ParticipantInfo{Identity: "ann"}, &livekit.ParticipantInfo{Identity: "bot", Kind: livekit.ParticipantInfo_AGENT}
	track := func(id string, side compose.Side) *livekit.AudioRoute {
		return &livekit.AudioRoute{Match: &livekit.AudioRoute_TrackId{TrackId: id}, Channel: livekit.AudioChannel(side)}
	}
	who := func(id string, side compose.Side) *livekit.AudioRoute {
		return &livekit.AudioRoute{Match: &livekit.AudioRoute_ParticipantIdentity{ParticipantIdentity: id}, Channel: livekit.AudioChannel(side)}
	}
	agents := &livekit.AudioRoute{Match: &livekit.AudioRoute_ParticipantKind{ParticipantKind: livekit.ParticipantInfo_AGENT}, Channel: livekit.AudioChannel_AUDIO_CHANNEL_RIGHT}
	excluded := func(r *livekit.AudioRoute) *livekit.AudioRoute { r.Exclude = true; return r }
	named := func(name string, r *livekit.AudioRoute) *livekit.AudioRoute { r.TrackName = name; return r }
	for _, tc := range []struct {
		name string
		m    *mixing
		want string // channels of Ann's microphone, her music and the agent; - if omitted
	}{
		{"by default", nil, "000"},
		{"agents apart", &mixing{kind: livekit.AudioMixing_DUAL_CHANNEL_AGENT, all: true}, "221"},
		{"alternating", &mixing{kind: livekit.AudioMixing_DUAL_CHANNEL_ALTERNATE, all: true}, "121"},
		{"the first route counts", &mixing{routes: []*livekit.AudioRoute{track("TR_music", compose.Right), who("ann", compose.Left)}}, "12-"},
		{"capture all", &mixing{routes: []*livekit.AudioRoute{agents}, all: true}, "002"},
		{"an exclusion overrides capture all", &mixing{routes: []*livekit.AudioRoute{excluded(who("ann", compose.Both))}, all: true}, "--0"},
		{"an exclusion overrides an earlier route", &mixing{routes: []*livekit.AudioRoute{who("ann", compose.Left), excluded(track("TR_music", compose.Both))}}, "1--"},
		{"a name narrows a match", &mixing{routes: []*livekit.AudioRoute{named("voice", who("ann", compose.Left)), named("music", who("bot", compose.Left))}}, "1--"},
		{"a name alone", &mixing{routes: []*livekit.AudioRoute{excluded(named("music", new(livekit.AudioRoute)))}, all: true}, "0-0"},
	} {
		got := ""
		for i, sid := range []string{"TR_voice", "TR_music", "TR_bot"} {
			owner := ann
			if sid == "TR_bot" {
				owner = bot
			}
			if side, ok := tc.m.side(owner, &livekit.TrackInfo{Sid: sid, Name: sid[len("TR_"):]}, i); ok {
				got += fmt.Sprint(int(side))
			} else {
				got += "-"
			}
		}
		if got != tc.want {
			t.Errorf("%s: %s, want %s", tc.name, got, tc.want)
		}
	}
}

// Recording one participant or individual tracks involves no mixing, so it does not need ffmpeg.
func TestMediaSources(t *testing.T) {
	ann := &livekit.AudioRoute{Match: &livekit.AudioRoute_ParticipantIdentity{ParticipantIdentity: "ann"}}
	left := &livekit.AudioRoute{Match: ann.Match, Channel: livekit.AudioChannel_AUDIO_CHANNEL_LEFT}
	voice := &livekit.AudioRoute{Match: &livekit.AudioRoute_TrackId{TrackId: "TR_a"}}
	video, camera := &livekit.MediaSource_ParticipantVideo{ParticipantVideo: &livekit.ParticipantVideo{Identity: "ann"}}, &livekit.MediaSource_VideoTrackId{VideoTrackId: "TR_v"}
	for _, tc := range []struct {
		name   string
		m      *livekit.MediaSource
		routes []*livekit.AudioRoute
		mixed  bool
	}{
		{"ann", &livekit.MediaSource{Video: video}, []*livekit.AudioRoute{ann}, false},
		{"her audio", new(livekit.MediaSource), []*livekit.AudioRoute{ann}, false},
		{"two tracks", &livekit.MediaSource{Video: camera}, []*livekit.AudioRoute{voice}, false},
		{"her video", &livekit.MediaSource{Video: video}, nil, false},
		{"on the left", new(livekit.MediaSource), []*livekit.AudioRoute{left}, true},
		{"one of her tracks", new(livekit.MediaSource), []*livekit.AudioRoute{{Match: ann.Match, TrackName: "music"}}, true},
		{"two sources", new(livekit.MediaSource), []*livekit.AudioRoute{ann, voice}, true},
		{"a track and her audio", &livekit.MediaSource{Video: camera}, []*livekit.AudioRoute{ann}, true},
	} {
		tc.m.Audio = &livekit.AudioConfig{Routes: tc.routes}
		p := new(Plan)
		if err := p.parseMedia(tc.m); err != nil || p.Composite() != tc.mixed || p.NeedsFFmpeg() != tc.mixed || p.AudioOnly != (tc.m.Video == nil) {
			t.Errorf("%s: %+v %v", tc.name, p, err)
		}
	}
	p, without := new(Plan), &livekit.AudioConfig{Routes: []*livekit.AudioRoute{{Match: ann.Match, Exclude: true}}}
	if err := p.parseMedia(&livekit.MediaSource{Video: video, Audio: without}); err != nil || !p.VideoOnly {
		t.Errorf("an exclusion alone selects audio: %+v %v", p, err)
	}
	if err := new(Plan).parseMedia(&livekit.MediaSource{Audio: &livekit.AudioConfig{Routes: slices.Repeat([]*livekit.AudioRoute{ann}, maxRoutes+1)}}); err == nil {
		t.Error("too many routes were accepted")
	}
}
