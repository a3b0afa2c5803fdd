package media

import (
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/audio"
)

func TestLoudestSetting(t *testing.T) {
	for _, tc := range []struct {
		settings *meshpb.RoomSettings
		want     int
	}{
		{nil, 3},
		{&meshpb.RoomSettings{}, 3},
		{&meshpb.RoomSettings{Loudest: proto.Uint32(0)}, 0},
		{&meshpb.RoomSettings{Loudest: proto.Uint32(5)}, 5},
		{&meshpb.RoomSettings{Loudest: proto.Uint32(4e9)}, audio.MaxLoudest},
	} {
		if got := Loudest(tc.settings); got != tc.want {
			t.Errorf("%v: the loudest %d, want %d", tc.settings, got, tc.want)
		}
	}
}

func TestRankedSources(t *testing.T) {
	r := &Tracks{voices: audio.NewRanking(3)}
	for _, tc := range []struct {
		kind   livekit.TrackType
		source livekit.TrackSource
		ranked bool
	}{
		{livekit.TrackType_AUDIO, livekit.TrackSource_MICROPHONE, true},
		{livekit.TrackType_AUDIO, livekit.TrackSource_UNKNOWN, true}, // an unknown source must not bypass the ranking
		{livekit.TrackType_AUDIO, livekit.TrackSource_SCREEN_SHARE_AUDIO, false},
		{livekit.TrackType_VIDEO, livekit.TrackSource_CAMERA, false},
	} {
		if got := r.voiceOf(&livekit.TrackInfo{Type: tc.kind, Source: tc.source}, "ann", false) != nil; got != tc.ranked {
			t.Errorf("%s %s: ranked %v, want %v", tc.kind, tc.source, got, tc.ranked)
		}
	}
}

func TestReceivesAllAudio(t *testing.T) {
	for _, tc := range []struct {
		kind     livekit.ParticipantInfo_Kind
		recorder bool
		want     bool
	}{
		{livekit.ParticipantInfo_STANDARD, false, false},
		{livekit.ParticipantInfo_SIP, false, false},
		{livekit.ParticipantInfo_STANDARD, true, true},
		{livekit.ParticipantInfo_EGRESS, false, true},
		{livekit.ParticipantInfo_AGENT, false, true},
	} {
		info := &livekit.ParticipantInfo{Kind: tc.kind, Permission: &livekit.ParticipantPermission{Recorder: tc.recorder}}
		if got := receivesAllAudio(info); got != tc.want {
			t.Errorf("%s, recorder %v: hears all %v, want %v", tc.kind, tc.recorder, got, tc.want)
		}
	}
}

// A subscriber requests more than the shortlist only while it excludes more than audio.Spare open microphones.
func TestSelectiveSubscriber(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, mics := newMeeting(t), numbered("mic", 150)
		want := func(when string, after time.Duration, layer uint8) {
			t.Helper()
			time.Sleep(after)
			if m.SelectAudio(); m.hearing.layer != layer {
				t.Errorf("%s: layer %d, want %d", when, m.hearing.layer, layer)
			}
		}
		unsubscribe := func(sids ...string) {
			m.Choose(&livekit.UpdateSubscription{TrackSids: sids})
			m.Update()
		}
		m.tracks.SubscriptionLimits = [2]uint32{64, 64}
		m.Open()
		m.publish(livekit.TrackSource_MICROPHONE, false, append(mics, "viewer")...)
		want("most tracks wait for an m-line", selectiveDelay, audio.Loud)
		unsubscribe(mics[0])
		want("its own and one more excluded", selectiveDelay, audio.Loud)
		unsubscribe(mics[1])
		want("a third excluded briefly", selectiveDelay/2, audio.Loud)
		want("a third excluded", selectiveDelay/2, audio.Silent)
		m.publish(livekit.TrackSource_MICROPHONE, true, mics[1])
		want("the third is muted", 0, audio.Loud)
		m.Set(&livekit.UpdateTrackSettings{TrackSids: mics[10:11], Disabled: true})
		want("another is disabled", selectiveDelay, audio.Silent)
		m.leave(mics[10])
		want("its publisher left", 0, audio.Loud)
		unsubscribe(mics[3:]...)
		want("one subscription", 0, audio.Silent)
	})
}

func TestSelectiveCaller(t *testing.T) {
	m := newMeeting(t)
	m.publish(livekit.TrackSource_MICROPHONE, false, "a", "b", "c", "d")
	for last, layer := range map[string]uint8{"a": audio.Silent, "b": audio.Loud} {
		r := new(audio.Ranking)
		got := m.tracks.Hear(m.client.info, r, func(_ *livekit.ParticipantInfo, t *livekit.TrackInfo) bool { return t.Sid <= last })[0]
		if got.Layer != layer || got.Loudest != r {
			t.Errorf("tracks up to %q: got %+v, want layer %d and the caller's ranking", last, got, layer)
		}
	}
}
