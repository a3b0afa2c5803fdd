package media

import (
	"fmt"
	"testing"

	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
	"maille/relay"
)

// The token stays small regardless of the number of tracks, and video tracks are kept in preference to audio.
func TestSessionCodecsAreLimited(t *testing.T) {
	p := &Publisher{published: make(map[relay.TrackID]*publication)}
	add := func(sid string, kind livekit.TrackType) *livekit.TrackInfo {
		info := &livekit.TrackInfo{Sid: sid, Type: kind, Codecs: []*livekit.SimulcastCodecInfo{{
			Cid: fmt.Sprintf("%36s", sid), Layers: []*livekit.VideoLayer{{Rid: "q", Ssrc: 1 << 31, RepairSsrc: 1<<31 + 1}},
		}}}
		p.published[relay.TrackID(sid)] = &publication{info: info}
		return info
	}
	for i := range maxTracks - 1 {
		add(fmt.Sprint("TR_A", i), livekit.TrackType_AUDIO)
	}
	camera := add("TR_Z", livekit.TrackType_VIDEO)
	codecs := p.SessionCodecs()
	if len(codecs) > sessionCodecsLimit {
		t.Errorf("%d bytes", len(codecs))
	}
	if got := withCodecs(&livekit.TrackInfo{Sid: camera.Sid}, codecs); len(got.Codecs) != 1 || !proto.Equal(got.Codecs[0], camera.Codecs[0]) {
		t.Errorf("got %v, want the codecs of %v", got, camera)
	}
}
