package load

import (
	"maps"
	"testing"

	"maille/bench/load/script"
	"maille/proto/livekit"
)

func TestRequestsFollowPagesMicrophonesAndAnnouncements(t *testing.T) {
	p := &participant{
		run: &run{plan: Plan{BuiltInPage: true}}, room: &room{members: map[string]int{"ann": 0, "bob": 1}},
		requested: make(map[string]request), roster: make(roster, 2), unmuted: make(map[int]bool),
		videos: make(map[string][]remoteVideo), microphones: make(map[string]*livekit.TrackInfo), member: 1,
	}
	p.room.script = &script.Script{Members: []script.Member{{}, {Subscribes: true}}}
	announce := func(name, sid string, muted bool) {
		p.updateRoster([]*livekit.ParticipantInfo{{Identity: name, Tracks: []*livekit.TrackInfo{
			{Sid: sid, Type: livekit.TrackType_VIDEO}, {Sid: "microphone", Muted: muted},
		}}})
	}
	tile := script.Size{Width: 320, Height: 180}
	full, slow := request{Size: tile}, request{tile, listenerFrameRate}
	expect := func(shown string, want map[string]request) {
		t.Helper()
		got, _ := p.requestsFor(display{sizes: map[uint32]script.Size{p.videos[shown][0].track: tile}})
		p.slowListeners(got)
		maps.Copy(p.requested, got)
		if !maps.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
	announce("ann", "a", true)
	expect("ann", map[string]request{"a": full})
	announce("bob", "b", true)
	expect("ann", map[string]request{"a": slow, "b": {}})
	announce("ann", "a", false)
	expect("ann", map[string]request{"a": full})
	expect("bob", map[string]request{"a": {}, "b": slow})
	announce("bob", "republished", true)
	expect("bob", map[string]request{"republished": slow})
}
