package egress

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"maille/bench/encoded"
	"maille/bench/fasttest"
	"maille/proto/livekit"
)

// await stops a recording and waits for its end.
func (m *mesh) await(id string) *livekit.EgressInfo {
	m.t.Helper()
	m.stop("paris", id)
	for !ended(m.get("paris", id)) {
		time.Sleep(100 * time.Millisecond)
	}
	return m.get("paris", id)
}

// A composite of muted participants starts immediately, survives a failover, and has the length of the meeting.
func TestCompositeWithoutMedia(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	encoded.Need(t)
	tone := encoded.Make(t, "audio/opus", time.Second)
	for _, tc := range []struct {
		name              string
		audioOnly, unmute bool
	}{{"room.mp4", false, false}, {"room.ogg", true, false}, {"room.mp4", true, true}} {
		path := filepath.Join(t.TempDir(), tc.name)
		inMesh(t, func(m *virtual) {
			id := m.begin("lyon", composite(&livekit.RoomCompositeEgressRequest{
				AudioOnly: tc.audioOnly, Options: &livekit.RoomCompositeEgressRequest_Advanced{Advanced: &livekit.EncodingOptions{Width: 160, Height: 90, Framerate: 2}},
				FileOutputs: []*livekit.EncodedFileOutput{{Filepath: tc.name, Output: &livekit.EncodedFileOutput_S3{S3: m.upload}}},
			}))
			time.Sleep(3 * time.Second)
			if got := m.get("paris", id); got.Status != livekit.EgressStatus_EGRESS_ACTIVE {
				m.t.Fatalf("after 3 s: %v", got)
			}
			m.fail("lyon")
			time.Sleep(5 * time.Second)
			if tc.unmute {
				m.speak("ann", tone)
			} else {
				time.Sleep(time.Second)
			}
			m.await(id)
			m.complete(id, 9*time.Second)
			m.save(tc.name, path)
		}, "lyon", "paris")
		if off := encoded.Length(t, path) - 9*time.Second; off.Abs() > 100*time.Millisecond {
			t.Errorf("%+v: the length is off by %v", tc, off)
		}
		tones := encoded.Tones(t, path) // fails without an audio track
		if tc.unmute != (len(tones) > 0) || tc.unmute && (tones[0]-8*time.Second).Abs() > 50*time.Millisecond {
			t.Errorf("%+v: tones at %v", tc, tones)
		}
	}
}

// A composite has nothing to show before the first participant joins, or if all media is end-to-end encrypted.
func TestCompositeOfNothing(t *testing.T) {
	encoded.Need(t)
	for _, encrypted := range []bool{false, true} {
		inMesh(t, func(m *virtual) {
			n := m.node("paris")
			tracks := n.tracks
			defer func() { n.tracks = tracks }()
			n.tracks = nil
			id := m.begin("paris", composite(&livekit.RoomCompositeEgressRequest{AudioOnly: true, FileOutputs: output(&livekit.EncodedFileOutput{Filepath: "room.ogg"})}))
			if time.Sleep(3 * time.Second); encrypted {
				n.tracks = tracks[:1]
				n.tracks[0].Info.Encryption = livekit.Encryption_GCM
				_, _ = n.AddRecorder(nil, *n.recorder.Load()) // the room reports the change
				time.Sleep(3 * time.Second)
			}
			got := m.await(id)
			if got.Status != livekit.EgressStatus_EGRESS_ABORTED || strings.Contains(got.Error, "encrypted") != encrypted {
				m.t.Errorf("in the end: %v", got)
			}
			if _, err := os.Stat(filepath.Join(n.dir, "room.ogg")); err == nil {
				m.t.Error("a file was stored")
			}
		}, "paris")
	}
}

// The first response has the final name, even if the media starts later or the name is taken.
func TestFileNameFromTheStart(t *testing.T) {
	inMesh(t, func(m *virtual) {
		n := m.node("paris")
		packets := speech(6 * time.Second)
		for i := range packets {
			packets[i].At %= 2 * time.Second
		}
		for i, tc := range [][2]string{{"{time}", time.Now().UTC().Format("2006-01-02T150405.ogg")}, {"a.mp4", "a.ogg"}, {"a", "a-2.ogg"}} {
			request := trackRequest("standup", "ann")
			request.GetTrack().GetFile().Filepath = tc[0]
			info, err := n.service.StartRecording(m.t.Context(), request)
			if err != nil {
				m.t.Fatal(err)
			}
			check := func(when string, info *livekit.EgressInfo) {
				if len(info.FileResults) != 1 || info.FileResults[0].Filename != tc[1] || info.GetFile().GetFilename() != tc[1] {
					m.t.Errorf("%s: got %v, want %s", when, info, tc[1])
				}
			}
			check("response", info)
			time.Sleep(2 * time.Second)
			m.speak("ann", packets[i*100:][:100])
			check("active", m.get("paris", info.EgressId))
			if _, stored := n.service.registry.get(info.EgressId); !missingFile(stored) {
				m.t.Errorf("the stored record claims a finished file: %v", stored)
			}
			check("end", m.await(info.EgressId))
		}
	}, "paris")
}
