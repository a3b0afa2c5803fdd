package room

import (
	"slices"
	"testing"

	"maille/node/room/media"
	"maille/node/rtc"
	"maille/proto/livekit"
	"maille/relay"
	"maille/relay/track"
)

// A new video track keeps all its layers enabled until the publisher's browser has estimated its uplink bandwidth.
func TestNewVideoKeepsItsLayers(t *testing.T) {
	s := newTestRoom(t)
	d := s.join("ann")
	sidAt(t, d) // wait until the participant has joined
	var layers []*livekit.VideoLayer
	for i, width := range []uint32{320, 640, 1280} {
		layers = append(layers, &livekit.VideoLayer{Quality: livekit.VideoQuality(i), Width: width})
	}
	d.requests <- &livekit.SignalRequest{Message: &livekit.SignalRequest_AddTrack{AddTrack: &livekit.AddTrackRequest{
		Cid: "c", Type: livekit.TrackType_VIDEO, Layers: layers,
	}}}
	sid := relay.TrackID(d.await(t, "track", func(m *livekit.SignalResponse) bool { return m.GetTrackPublished() != nil }).GetTrackPublished().Track.Sid)
	tr := track.New(sid, relay.Video, "video/VP8")
	defer tr.Close()
	var ann *media.Publisher
	_ = s.room.call(func() {
		ann = s.room.local["ann"].publisher
		ann.Started(rtc.Published{Sid: sid, Cid: "c", SdpCid: "c", Mime: "video/VP8", Encodings: 3, Track: tr})
		ann.Demanded(sid, relay.UpTo(0, 3))
	})
	low := func(m *livekit.SignalResponse) bool {
		u := m.GetSubscribedQualityUpdate()
		return u != nil && !u.SubscribedQualities[2].Enabled
	}
	_ = s.room.call(ann.RepeatQualities)
	if d.count(low) > 0 {
		t.Error("the highest layer was disabled too early")
	}
	_ = s.room.call(ann.RepeatQualities)
	d.await(t, "qualities", func(m *livekit.SignalResponse) bool {
		return low(m) && m.GetSubscribedQualityUpdate().SubscribedQualities[0].Enabled
	})
}

// The SIF trailer is the same on every node of a room, and differs between rooms.
func TestSifTrailer(t *testing.T) {
	a := newTestRoom(t).join("ann").await(t, "join", isJoin).GetJoin()
	b := newTestRoom(t).join("bob").await(t, "join", isJoin).GetJoin()
	if len(a.SifTrailer) < 16 || !slices.Equal(a.SifTrailer, b.SifTrailer) || a.Room.Sid != b.Room.Sid {
		t.Errorf("trailers %x and %x of %s and %s", a.SifTrailer, b.SifTrailer, a.Room.Sid, b.Room.Sid)
	}
	if slices.Equal(a.SifTrailer, media.Trailer("RM_other")) {
		t.Error("two rooms have the same trailer")
	}
}

func TestWithoutH264(t *testing.T) {
	if got := withoutH264(nil); len(got) != len(rtc.Codecs())-1 || slices.Contains(got, "video/H264") {
		t.Errorf("of all codecs, %q remain", got)
	}
	if got := withoutH264([]string{"video/H264"}); len(got) == 0 {
		t.Error("a room with only H.264 would allow every codec")
	}
}
