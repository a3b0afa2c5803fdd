package egress

import (
	"strings"
	"testing"
	"time"

	"github.com/pion/rtp"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/bench/encoded"
	"maille/node/egress/statemachine"
	"maille/node/room/media"
	"maille/proto/livekit"
	"maille/relay"
	"maille/relay/track"
)

// vp8 returns dummy VP8 keyframes of 64 by 48 pixels.
func vp8(d time.Duration) (out []encoded.Packet) {
	for n := range uint32(d / (100 * time.Millisecond)) {
		out = append(out, encoded.Packet{At: time.Duration(n) * 100 * time.Millisecond, Packet: &rtp.Packet{
			Header: rtp.Header{Version: 2, Marker: true, SequenceNumber: uint16(n), Timestamp: n * 9000, SSRC: 2}, Payload: []byte{0x10, 0, 0, 0, 0x9d, 1, 0x2a, 64, 0, 48, 0},
		}})
	}
	return out
}

// A track that cannot be recorded is skipped. Only a request that selects nothing else is refused.
func TestUnrecordableTracks(t *testing.T) {
	encoded.Need(t)
	for why, spoil := range map[statemachine.Reason]func(*media.Recordable){
		statemachine.ReasonEncrypted: func(r *media.Recordable) { r.Info.Encryption = livekit.Encryption_GCM },
		statemachine.ReasonCodec: func(r *media.Recordable) {
			r.Track.Close()
			r.Track = track.New(relay.TrackID(r.Info.Sid), relay.Audio, "audio/PCMU")
		},
	} {
		inMesh(t, func(m *virtual) {
			n := m.node("paris")
			room := func() *livekit.EgressInfo {
				info := composite(&livekit.RoomCompositeEgressRequest{AudioOnly: true, FileOutputs: output(new(livekit.EncodedFileOutput))})
				info.RoomName = "standup"
				return info
			}
			refused := func(info *livekit.EgressInfo) {
				m.t.Helper()
				if _, err := n.service.StartRecording(m.t.Context(), info); status.Code(err) != codes.FailedPrecondition || !strings.Contains(err.Error(), string(why)) {
					m.t.Errorf("got %v, want %q", err, why)
				}
			}
			running := m.begin("paris", room())
			rec := n.recorder.Load()
			spoil(&n.tracks[1])
			_, _ = n.AddRecorder(nil, *rec) // the room reports the change
			later := m.begin("paris", room())
			refused(trackRequest("standup", "bob"))
			m.speak("ann", speech(3*time.Second))
			for _, id := range []string{running, later} {
				if got := m.get("paris", id); got.Status != livekit.EgressStatus_EGRESS_ACTIVE {
					m.t.Errorf("beside the track: %v", got)
				}
			}
			spoil(&n.tracks[0])
			n.tracks[2].Track.Close()
			n.tracks = n.tracks[:2]
			refused(room())
		}, "paris")
	}
}
