package room

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/room/clientview"
	"maille/node/signal"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// audioSDP returns a description with one audio m-line.
func audioSDP(kind string, attributes ...string) *livekit.SessionDescription {
	lines := []string{
		"v=0", "o=- 1 1 IN IP4 0.0.0.0", "s=-", "t=0 0", "a=group:BUNDLE 0", "m=audio 9 UDP/TLS/RTP/SAVPF 111", "c=IN IP4 0.0.0.0",
		"a=mid:0", "a=ice-ufrag:user", "a=ice-pwd:" + strings.Repeat("p", 24), "a=fingerprint:sha-256 AB" + strings.Repeat(":AB", 31),
		"a=setup:actpass", "a=rtcp-mux", "a=rtpmap:111 opus/48000/2",
	}
	return &livekit.SessionDescription{Type: kind, Sdp: strings.Join(append(lines, attributes...), "\r\n") + "\r\n"}
}

// reportSpeakers applies another node's roster, in which each participant has a microphone.
func (s *testRoom) reportSpeakers(node string, fence int64, identities ...string) {
	snapshot := &roompb.Roster{Version: 1}
	for _, id := range identities {
		track := &livekit.TrackInfo{Sid: "TR_" + id, Codecs: []*livekit.SimulcastCodecInfo{{MimeType: "audio/opus"}}}
		snapshot.Members = append(snapshot.Members, &roompb.Member{
			Info:   &livekit.ParticipantInfo{Identity: id, Sid: "PA_" + id, Tracks: []*livekit.TrackInfo{track}},
			Tracks: []*roompb.TrackFacts{{Sid: track.Sid, Mime: "audio/opus"}}, JoinedNs: fence, History: new(roompb.History),
		})
	}
	if err := s.room.callErr(func() error {
		changes, err := s.room.roster.Snapshot(node, snapshot)
		s.room.apply(changes)
		return err
	}); err != nil {
		s.t.Fatal(err)
	}
}

// The node with the whole meeting hangs. Ann resumes on a node that knew the roster, and Bob elsewhere, just before her first
// negotiation. Her SDK has dropped his track if it saw him leave, and then needs the m-line to change.
func TestResumeAfterNodeIsDropped(t *testing.T) {
	for delay, wantLeft := range map[time.Duration]bool{4 * time.Second: false, clientview.AbsenceTimeout + time.Second: true} {
		synctest.Test(t, func(t *testing.T) {
			s := newSimulatedRoom(t)
			s.reportSpeakers("lyon", 1, "ann", "bob")
			s.room.NodeGone("lyon")
			time.Sleep(delay)
			ann := s.join("ann", func(j *signal.Join) {
				j.Reconnect, j.ParticipantSid, j.SinglePC = true, "PA_ann", true
				j.Client = &livekit.ClientInfo{Sdk: livekit.ClientInfo_JS, Browser: "chrome"}
				j.SyncState = &livekit.SyncState{Answer: audioSDP("answer", "a=sendonly", "a=msid:PA_bob|TR_bob TR_bob")}
			})
			synctest.Wait()
			s.reportSpeakers("brest", 2, "bob")
			negotiate := func(id uint32) (carriesBob bool) {
				offer := audioSDP("offer", "a=recvonly")
				offer.Id = id
				ann.requests <- &livekit.SignalRequest{Message: &livekit.SignalRequest_Offer{Offer: offer}}
				answer := ann.await(t, "answer", func(m *livekit.SignalResponse) bool { return m.GetAnswer().GetId() == id })
				return strings.Contains(answer.GetAnswer().Sdp, "TR_bob")
			}
			first, second := negotiate(1), negotiate(2)

			ann.mu.Lock()
			defer ann.mu.Unlock()
			left := slices.ContainsFunc(ann.received, func(m *livekit.SignalResponse) bool {
				return slices.ContainsFunc(m.GetUpdate().GetParticipants(), func(p *livekit.ParticipantInfo) bool {
					return p.State == livekit.ParticipantInfo_DISCONNECTED
				})
			})
			if left != wantLeft || first == left || !second {
				t.Errorf("after %v: Bob shown as having left: %v; his track in the first answer: %v, in the second: %v", delay, left, first, second)
			}
		})
	}
}

// A client's offer can overtake its sync_state. The answer must still keep the subscribed tracks in their m-lines.
func TestFirstExchangeContinuesSubscriptions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulatedRoom(t)
		s.reportSpeakers("lyon", 1, "ann", "bob")
		ann := s.join("ann", func(j *signal.Join) {
			j.Reconnect, j.ParticipantSid, j.SinglePC = true, "PA_ann", true
			j.Client = &livekit.ClientInfo{Sdk: livekit.ClientInfo_JS, Browser: "chrome"}
		})
		ann.requests <- &livekit.SignalRequest{Message: &livekit.SignalRequest_Offer{Offer: audioSDP("offer", "a=recvonly")}}
		synctest.Wait()
		state := &livekit.SyncState{Answer: audioSDP("answer", "a=sendonly", "a=msid:PA_bob|TR_bob TR_bob")}
		ann.requests <- &livekit.SignalRequest{Message: &livekit.SignalRequest_SyncState{SyncState: state}}
		answer := ann.await(t, "answer", func(m *livekit.SignalResponse) bool { return m.GetAnswer() != nil }).GetAnswer().Sdp
		if !strings.Contains(answer, "TR_bob") {
			t.Errorf("the first answer lacks Bob's track:\n%s", answer)
		}
	})
}
