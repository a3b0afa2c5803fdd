package egress

import (
	"testing"

	"maille/node/egress/plan"
	"maille/node/room/media"
	"maille/proto/livekit"
)

func TestMutedTiles(t *testing.T) {
	const audio, microphone, screen = livekit.TrackType_AUDIO, livekit.TrackSource_MICROPHONE, livekit.TrackSource_SCREEN_SHARE_AUDIO
	for _, tc := range []struct {
		track *livekit.TrackInfo
		muted bool
	}{
		{&livekit.TrackInfo{Type: audio, Source: microphone}, false},
		{&livekit.TrackInfo{Type: audio}, false},
		{&livekit.TrackInfo{Type: audio, Source: microphone, Muted: true}, true},
		{&livekit.TrackInfo{Type: audio, Source: screen}, true},
		{&livekit.TrackInfo{Type: livekit.TrackType_VIDEO}, true},
	} {
		if got := tiles(nil, []*livekit.ParticipantInfo{{Tracks: []*livekit.TrackInfo{tc.track}}})[0].Muted; got != tc.muted {
			t.Errorf("%v: muted is %v", tc.track, got)
		}
	}
}

// A composite without audio still needs to know who speaks.
func TestVideoOnlyCompositeReadsAudioLevels(t *testing.T) {
	r := &roomState{plan: &plan.Plan{VideoOnly: true}}
	ann, microphone := &livekit.ParticipantInfo{Identity: "ann"}, &livekit.TrackInfo{Sid: "TR_ann", Type: livekit.TrackType_AUDIO}
	if !r.want(ann, microphone) {
		t.Error("the microphone is not read")
	}
	r.update([]media.Recordable{{Owner: ann, Info: microphone}}, []*livekit.ParticipantInfo{ann})
	scene := r.scene()
	if len(scene.Sources) != 1 || !scene.Sources[0].LevelOnly || r.firstTrack() != nil {
		t.Errorf("sources %+v, first track %v", scene.Sources, r.firstTrack())
	}
	if r.plan.Identity = "ann"; r.want(ann, microphone) {
		t.Error("a recording of one participant reads the microphone")
	}
}
