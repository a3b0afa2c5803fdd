package room

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/auth"
	"maille/node/signal"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

func annsMicrophone(muted bool) *livekit.TrackInfo {
	return &livekit.TrackInfo{Sid: "TR_mic", Muted: muted, Codecs: []*livekit.SimulcastCodecInfo{{MimeType: "audio/opus"}}}
}

// reportAnn applies the roster of Ann's previous node.
func (s *testRoom) reportAnn(version uint32, muted bool) {
	ann := &roompb.Member{Version: uint64(version), JoinedNs: 1, Info: &livekit.ParticipantInfo{
		Identity: "ann", Sid: "PA_ann", Version: version, Tracks: []*livekit.TrackInfo{annsMicrophone(muted)},
	}}
	if err := s.room.callErr(func() error {
		changes, err := s.room.roster.Snapshot("lyon", &roompb.Roster{Version: uint64(version), Members: []*roompb.Member{ann}})
		s.room.apply(changes)
		return err
	}); err != nil {
		s.t.Fatal(err)
	}
}

func mutedTracks(muted bool) []string {
	if muted {
		return []string{"TR_mic"}
	}
	return []string{}
}

// In each case one source has the right state, and all others have the opposite.
func TestTakeoverUsesLatestAcknowledgedMute(t *testing.T) {
	const tokenVersion = 5
	for name, tt := range map[string]struct {
		record   uint32 // its version, or 0 without one
		late     bool   // it arrives between the resume and the sync_state
		oldToken bool   // from v1.4.0
		right    string
	}{
		"newer record":            {record: tokenVersion + 1, right: "record"},
		"late record":             {record: tokenVersion + 1, late: true, right: "record"},
		"older record":            {record: tokenVersion - 1, right: "token"},
		"rate-limited record":     {record: tokenVersion, right: "token"},
		"no record":               {right: "token"},
		"old token":               {record: tokenVersion - 1, oldToken: true, right: "record"},
		"old token and no record": {oldToken: true, right: "client"},
	} {
		for _, want := range []bool{true, false} {
			synctest.Test(t, func(t *testing.T) {
				s := newSimulatedRoom(t)
				mutedIn := func(source string) bool { return want == (source == tt.right) }
				token := &auth.Session{Room: "RM_1", Sid: "PA_ann", Version: tokenVersion, Tracks: []string{"TR_mic"}}
				if !tt.oldToken {
					token.MutedTracks = mutedTracks(mutedIn("token"))
				}
				if tt.late {
					s.reportAnn(1, !want)
				} else if tt.record > 0 {
					s.reportAnn(tt.record, mutedIn("record"))
				}
				ann := s.resumeAnn(livekit.ClientInfo_JS, func(j *signal.Join) { j.Claims.Session, j.SyncState = token, nil })
				got := s.sessionOf("ann").MutedTracks
				switch {
				case tt.late:
					s.reportAnn(tt.record, mutedIn("record"))
				case tt.right == "client" && got != nil, tt.right != "client" && (got == nil || !slices.Equal(got, mutedTracks(want))):
					t.Errorf("%s, muted %t: a third node would be told %#v", name, want, got)
				}
				ann.requests <- &livekit.SignalRequest{Message: &livekit.SignalRequest_SyncState{SyncState: &livekit.SyncState{
					Answer:        audioSDP("answer", "a=inactive"),
					PublishTracks: []*livekit.TrackPublishedResponse{{Cid: "mic", Track: annsMicrophone(mutedIn("client"))}},
				}}}
				if got := s.sessionOf("ann").MutedTracks; !slices.Equal(got, mutedTracks(want)) {
					t.Errorf("%s: the muted tracks are %q, want %q", name, got, mutedTracks(want))
				}
			})
		}
	}
}

// addMicrophone requests a track, and returns its sid.
func addMicrophone(t *testing.T, d *clientSocket) string {
	d.requests <- &livekit.SignalRequest{Message: &livekit.SignalRequest_AddTrack{AddTrack: &livekit.AddTrackRequest{Cid: "mic"}}}
	return d.await(t, "the track", func(m *livekit.SignalResponse) bool { return m.GetTrackPublished() != nil }).GetTrackPublished().Track.Sid
}

func TestMuteRefreshesToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulatedRoom(t)
		ann := s.join("ann")
		sid := addMicrophone(t, ann)
		isToken := func(m *livekit.SignalResponse) bool { return m.GetRefreshToken() != "" }
		for _, muted := range []bool{true, false} {
			time.Sleep(2 * tickInterval)
			before := ann.count(isToken)
			ann.requests <- &livekit.SignalRequest{Message: &livekit.SignalRequest_Mute{Mute: &livekit.MuteTrackRequest{Sid: sid, Muted: muted}}}
			time.Sleep(2 * tickInterval)
			if n, got := ann.count(isToken)-before, s.sessionOf("ann").MutedTracks; n != 1 || slices.Contains(got, sid) != muted {
				t.Errorf("muted %t: %d new tokens with %q", muted, n, got)
			}
		}
	})
}

// Ann has muted on a node of which this one has not heard, and returns.
func TestReclaimedSessionTakesMutesFromToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulatedRoom(t)
		sid := addMicrophone(t, s.join("ann"))
		token := s.sessionOf("ann")
		token.Fence, token.MutedTracks = token.Fence+1, []string{sid}
		s.join("ann", func(j *signal.Join) { j.Reconnect, j.ParticipantSid, j.Claims.Session = true, token.Sid, token })
		if got := s.sessionOf("ann").MutedTracks; !slices.Equal(got, token.MutedTracks) {
			t.Errorf("the muted tracks are %q, want %q", got, token.MutedTracks)
		}
	})
}
