package room

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"maille/node/auth"
	"maille/node/signal"
	"maille/proto/livekit"
)

const (
	audioTrack, videoTrack = livekit.TrackType_AUDIO, livekit.TrackType_VIDEO

	camera, microphone = livekit.TrackSource_CAMERA, livekit.TrackSource_MICROPHONE
)

func onlySources(names ...string) func(*signal.Join) {
	return func(j *signal.Join) { j.Claims.Video.CanPublishSources = names }
}

// ask sends a request in a bubble, and returns the messages that the client receives as a result.
func (d *clientSocket) ask(request *livekit.SignalRequest) []*livekit.SignalResponse {
	synctest.Wait()
	before := d.count(func(*livekit.SignalResponse) bool { return true })
	d.requests <- request
	synctest.Wait()
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.received[before:])
}

// result is like ask, but returns the reason of the refusal, or OK if there is none.
func (d *clientSocket) result(request *livekit.SignalRequest) livekit.RequestResponse_Reason {
	for _, m := range d.ask(request) {
		if r := m.GetRequestResponse(); r != nil {
			return r.Reason
		}
	}
	return livekit.RequestResponse_OK
}

func addTrack(req *livekit.AddTrackRequest) *livekit.SignalRequest {
	return &livekit.SignalRequest{Message: &livekit.SignalRequest_AddTrack{AddTrack: req}}
}

// padded returns m with an unknown field of the given size.
func padded[M proto.Message](m M, size int) M {
	m.ProtoReflect().SetUnknown(protowire.AppendBytes(protowire.AppendTag(nil, 999, protowire.BytesType), make([]byte, size)))
	return m
}

// tracksOf returns the sids of a participant's pending and published tracks, or nil if it is not in the room.
func (s *testRoom) tracksOf(identity string) (sids []string) {
	synctest.Wait()
	_ = s.room.call(func() {
		if p := s.room.local[identity]; p != nil {
			sids = p.publisher.Sids()
		}
	})
	return sids
}

func (s *testRoom) permit(identity string, permission *livekit.ParticipantPermission) (info *livekit.ParticipantInfo) {
	synctest.Wait()
	_ = s.room.call(func() {
		info, _ = s.room.local[identity].update(&livekit.UpdateParticipantRequest{Permission: permission})
	})
	return info
}

func TestKindSourceAndGrantMustAgree(t *testing.T) {
	const ok, invalid, denied = livekit.RequestResponse_OK, livekit.RequestResponse_INVALID_REQUEST, livekit.RequestResponse_NOT_ALLOWED
	synctest.Test(t, func(t *testing.T) {
		s := newSimulatedRoom(t)
		for _, tt := range []struct {
			grant  string
			kind   livekit.TrackType
			source livekit.TrackSource
			want   livekit.RequestResponse_Reason
		}{
			{"camera", videoTrack, camera, ok},
			{"camera", audioTrack, microphone, denied},
			{"camera", audioTrack, camera, invalid},
			{"camera", audioTrack, livekit.TrackSource_UNKNOWN, denied},
			{"camera", audioTrack, 40, denied},
			{"camera screenshare", audioTrack, livekit.TrackSource_UNKNOWN, denied},
			{"webcam", audioTrack, livekit.TrackSource_UNKNOWN, denied},
			{"camera unknown", audioTrack, livekit.TrackSource_UNKNOWN, ok},
			{"microphone", videoTrack, microphone, invalid},
			{"screen_share", audioTrack, livekit.TrackSource_SCREEN_SHARE, invalid},
			{"screen_share_audio", videoTrack, livekit.TrackSource_SCREEN_SHARE_AUDIO, invalid},
			{"", audioTrack, camera, invalid},
			{"", videoTrack, livekit.TrackSource_UNKNOWN, ok},
		} {
			d := s.join("ann", single, onlySources(strings.Fields(tt.grant)...))
			got := d.result(addTrack(&livekit.AddTrackRequest{Cid: "c", Type: tt.kind, Source: tt.source}))
			if tracks := s.tracksOf("ann"); got != tt.want || (len(tracks) > 0) != (tt.want == ok) {
				t.Errorf("%v from %v with the grant %q: %v and the tracks %q, want %v", tt.kind, tt.source, tt.grant, got, tracks, tt.want)
			}
		}
	})
}

// The Go SDK sets neither the type nor the source in the request for a backup codec.
func TestBackupCodecHasTheKindOfItsTrack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulatedRoom(t)
		d := s.join("ann", single, onlySources("camera"))
		synctest.Wait()
		s.publish("ann", &livekit.TrackInfo{Sid: "TR_cam", Type: videoTrack, Source: camera, MimeType: "video/VP9"})
		var mimes []string
		for _, m := range d.ask(addTrack(&livekit.AddTrackRequest{
			Cid: "backup", Sid: "TR_cam", SimulcastCodecs: []*livekit.SimulcastCodec{{Codec: "audio/opus"}},
		})) {
			for _, c := range m.GetTrackPublished().GetTrack().GetCodecs() {
				mimes = append(mimes, c.MimeType)
			}
		}
		if !slices.Equal(mimes, []string{"video/VP9", "video/VP8"}) {
			t.Errorf("the track has the codecs %q", mimes)
		}
	})
}

func TestUpdateOfTheOtherKindIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulatedRoom(t)
		ann, bob := s.join("ann", single), s.join("bob", single)
		synctest.Wait()
		s.publish("ann", &livekit.TrackInfo{Sid: "TR_cam", Type: videoTrack, MimeType: "video/VP8"})
		s.publish("ann", &livekit.TrackInfo{Sid: "TR_mic", Type: audioTrack, MimeType: "audio/opus"})
		updates := func(audio, video string) []*livekit.SignalRequest {
			return []*livekit.SignalRequest{
				{Message: &livekit.SignalRequest_UpdateAudioTrack{UpdateAudioTrack: &livekit.UpdateLocalAudioTrack{TrackSid: audio}}},
				{Message: &livekit.SignalRequest_UpdateVideoTrack{UpdateVideoTrack: &livekit.UpdateLocalVideoTrack{TrackSid: video}}},
			}
		}
		for _, request := range updates("TR_cam", "TR_mic") {
			if got := ann.result(request); got != livekit.RequestResponse_NOT_FOUND {
				t.Errorf("%v: %v", request, got)
			}
		}
		mute := &livekit.SignalRequest{Message: &livekit.SignalRequest_Mute{Mute: &livekit.MuteTrackRequest{Sid: "TR_mic", Muted: true}}}
		for _, request := range append(updates("TR_mic", "TR_cam"), mute) {
			if got := bob.result(request); got != livekit.RequestResponse_NOT_FOUND {
				t.Errorf("%v for another participant's track: %v", request, got)
			}
		}
	})
}

// v1.4.0 accepts such a track, so a session can bring one along.
func TestWithdrawnSourceEndsARelabelledTrack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulatedRoom(t)
		s.join("ann", single)
		synctest.Wait()
		s.publish("ann", &livekit.TrackInfo{Sid: "TR_cam", Type: videoTrack, Source: camera, MimeType: "video/VP8"})
		s.publish("ann", &livekit.TrackInfo{Sid: "TR_voice", Type: audioTrack, Source: camera, MimeType: "audio/opus"})
		s.permit("ann", &livekit.ParticipantPermission{CanPublish: true, CanPublishSources: []livekit.TrackSource{camera}})
		if got := s.tracksOf("ann"); !slices.Equal(got, []string{"TR_cam"}) {
			t.Errorf("the tracks are %q, want only the video", got)
		}
	})
}

// If no node has the session's record, the client itself describes the tracks that its token lists.
func TestTakeoverChecksTheClientsDescription(t *testing.T) {
	described := func(kind livekit.TrackType, mimes ...string) *livekit.TrackInfo {
		info := &livekit.TrackInfo{Sid: "TR_1", Type: kind, Source: camera}
		for _, mime := range mimes {
			info.Codecs = append(info.Codecs, &livekit.SimulcastCodecInfo{MimeType: mime})
		}
		return info
	}
	honest := described(videoTrack, "video/VP8")
	for name, tt := range map[string]struct {
		tracks []*livekit.TrackInfo
		want   int
	}{
		"a camera":              {[]*livekit.TrackInfo{honest}, 1},
		"the same track twice":  {[]*livekit.TrackInfo{honest, honest}, 1},
		"audio":                 {[]*livekit.TrackInfo{described(audioTrack, "audio/opus")}, 0},
		"an audio backup codec": {[]*livekit.TrackInfo{described(videoTrack, "video/VP8", "audio/opus")}, 0},
		"data":                  {[]*livekit.TrackInfo{described(livekit.TrackType_DATA, "video/VP8")}, 0},
		"a megabyte":            {[]*livekit.TrackInfo{padded(described(videoTrack, "video/VP8"), 1<<20)}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSimulatedRoom(t)
				s.resumeAnn(livekit.ClientInfo_JS, onlySources("camera"), func(j *signal.Join) {
					j.Claims.Session = &auth.Session{Room: "RM_1", Sid: "PA_ann", Version: 1, Tracks: []string{"TR_1"}}
					for i, info := range tt.tracks {
						j.SyncState.PublishTracks = append(j.SyncState.PublishTracks, &livekit.TrackPublishedResponse{Cid: strings.Repeat("c", i+1), Track: info})
					}
				})
				if got := s.tracksOf("ann"); len(got) != tt.want {
					t.Errorf("the tracks are %q, want %d", got, tt.want)
				}
			})
		})
	}
}

func TestSimulatedSpeechNeedsAMicrophoneGrant(t *testing.T) {
	for grant, want := range map[string]int{"microphone": 1, "camera": 0} {
		synctest.Test(t, func(t *testing.T) {
			s := newSimulatedRoom(t)
			s.join("ann", single, onlySources(grant)).ask(&livekit.SignalRequest{Message: &livekit.SignalRequest_Simulate{
				Simulate: &livekit.SimulateScenario{Scenario: &livekit.SimulateScenario_SpeakerUpdate{SpeakerUpdate: 1 << 30}},
			}})
			_ = s.room.call(func() {
				s.room.speakers.measureLevels()
				if got := len(s.room.speakers.speaking); got != want {
					t.Errorf("with the grant %s: %d active speakers, want %d", grant, got, want)
				}
				if d := s.room.local["ann"].simulation.loudUntil.Sub(s.room.env.Now()); d > maxSimulated {
					t.Errorf("the simulation lasts for %v", d)
				}
			})
		})
	}
}
