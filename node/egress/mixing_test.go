package egress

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
		return &livekit.AudioRoute{Match: &livekit.AudioRoute_TrackId{TrackId: id}, Channel: int32(side)}
	}
	who := func(id string, side compose.Side) *livekit.AudioRoute {
		return &livekit.AudioRoute{Match: &livekit.AudioRoute_ParticipantIdentity{ParticipantIdentity: id}, Channel: int32(side)}
	}
	agents := &livekit.AudioRoute{Match: &livekit.AudioRoute_ParticipantKind{ParticipantKind: int32(livekit.ParticipantInfo_AGENT)}, Channel: int32(compose.Right)}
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
	} {
		got := ""
		for i, sid := range []string{"TR_voice", "TR_music", "TR_bot"} {
			owner := ann
			if sid == "TR_bot" {
				owner = bot
			}
			if side, ok := tc.m.side(owner, &livekit.TrackInfo{Sid: sid}, i); ok {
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
	left := &livekit.AudioRoute{Match: ann.Match, Channel: int32(compose.Left)}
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
		{"two sources", new(livekit.MediaSource), []*livekit.AudioRoute{ann, voice}, true},
		{"a track and her audio", &livekit.MediaSource{Video: camera}, []*livekit.AudioRoute{ann}, true},
	} {
		tc.m.Audio = &livekit.AudioConfig{Routes: tc.routes}
		p := new(plan)
		if err := p.parseMedia(tc.m); err != nil || p.composite() != tc.mixed || p.needsFFmpeg() != tc.mixed || p.audioOnly != (tc.m.Video == nil) {
			t.Errorf("%s: %+v %v", tc.name, p, err)
		}
	}
	if err := new(plan).parseMedia(&livekit.MediaSource{Audio: &livekit.AudioConfig{Routes: slices.Repeat([]*livekit.AudioRoute{ann}, maxRoutes+1)}}); err == nil {
		t.Error("too many routes were accepted")
	}
}
