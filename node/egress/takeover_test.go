package egress

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"maille/bench/encoded"
	"maille/bench/fasttest"
	"maille/node/work"
	"maille/proto/livekit"
)

// Ann stays on the left channel and Bob on the right after a takeover, even if the new node sees Bob first and cannot
// read the earlier chunks.
func TestChannelsSurviveTakeover(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	encoded.Need(t)
	tone := encoded.Make(t, "audio/opus", time.Second)
	for _, outage := range []bool{false, true} {
		path := filepath.Join(t.TempDir(), "room.ogg")
		inMesh(t, func(m *virtual) {
			id := m.begin("lyon", &livekit.EgressInfo{Request: &livekit.EgressInfo_RoomComposite{RoomComposite: &livekit.RoomCompositeEgressRequest{
				AudioOnly: true, AudioMixing: livekit.AudioMixing_DUAL_CHANNEL_ALTERNATE,
				FileOutputs: []*livekit.EncodedFileOutput{{Filepath: "room.ogg", Output: &livekit.EncodedFileOutput_S3{S3: m.upload}}},
			}}})
			time.Sleep(time.Second)
			m.speak("ann", tone)
			m.speak("bob", tone)
			time.Sleep(8 * time.Second)
			slices.Reverse(m.node("brest").tracks)
			m.fail("lyon")
			if outage {
				m.network.Isolate("store")
			}
			time.Sleep(8 * time.Second)
			m.network.Rejoin("store")
			m.speak("ann", tone)
			m.speak("bob", tone)
			time.Sleep(time.Second)
			m.stop("paris", id)
			for m.get("paris", id).Status < livekit.EgressStatus_EGRESS_COMPLETE {
				time.Sleep(time.Second)
			}
			m.complete(id, 22*time.Second)
			m.save("room.ogg", path)
		}, "brest", "lyon", "paris")
		for side, want := range []string{"1s 19s", "2s 20s"} {
			one := filepath.Join(t.TempDir(), "side.wav")
			if out, err := exec.CommandContext(t.Context(), "ffmpeg", "-v", "error", "-i", path, "-af", fmt.Sprintf("pan=mono|c0=c%d", side), one).CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			var got []string
			for _, at := range encoded.Tones(t, one) {
				got = append(got, at.Round(time.Second).String())
			}
			if strings.Join(got, " ") != want {
				t.Errorf("side %d has tones at %v, want %s", side, got, want)
			}
		}
	}
}

// The recording node fails, and so does the node that takes over to build the file, during a ten-minute storage outage.
func TestStorageOutageAfterNodeFailures(t *testing.T) {
	inMesh(t, func(m *virtual) {
		id := m.record("lyon", "ann", "1", m.upload)
		m.speak("ann", speech(12*time.Second))
		m.network.Isolate("store")
		m.fail("lyon")
		m.stop("paris", id)
		for _, node := range []string{"brest", "nantes"} {
			time.Sleep(5 * time.Minute)
			if got := m.get("paris", id); got.Status != livekit.EgressStatus_EGRESS_ENDING || !strings.Contains(got.Error, "waiting for storage") {
				t.Errorf("without the store: %v, %q", got.Status, got.Error)
			}
			if node == "brest" {
				m.fail(node)
			}
		}
		m.network.Rejoin("store")
		time.Sleep(2 * time.Minute)
		m.complete(id, storedOf12s)
		if files, chunks := m.files(); len(files) != 1 || len(chunks) > 0 {
			t.Errorf("objects: %v %v", files, chunks)
		}
	}, "brest", "lyon", "nantes", "paris")
}

// A restarted node does not end a recording whose room Raft has not replicated to it yet.
func TestLaggingNodeDoesNotEndRecording(t *testing.T) {
	inMesh(t, func(m *virtual) {
		id := m.record("lyon", "ann", "1", m.upload)
		m.speak("ann", speech(6*time.Second))
		m.mu.Lock()
		m.behind = "brest"
		m.mu.Unlock()
		m.unserve("brest")
		m.fail("lyon")
		time.Sleep(20 * time.Second)
		if got := m.get("brest", id); got.Status != livekit.EgressStatus_EGRESS_ACTIVE || m.node("paris").service.runner.job(id) == nil {
			t.Fatalf("paris did not take over %v", got)
		}
		// If the room is never replicated because the Raft state was lost, brest finishes the file after
		// work.ReplicationTimeout.
		time.Sleep(healthyInterval) // or the second crash would fail the recording
		m.fail("paris")
		time.Sleep(work.ReplicationTimeout + 20*time.Second)
		if got := m.get("brest", id); got.Status != livekit.EgressStatus_EGRESS_COMPLETE {
			t.Errorf("recording of an unknown room: %v", got)
		}
	}, "brest", "lyon", "paris")
}

// If the bucket rejects the file, all chunks are kept there for a week, including one that was still being uploaded.
func TestChunksAreDeletedAfterAWeek(t *testing.T) {
	if testing.Short() {
		t.Skip("a week of virtual time takes 2 s")
	}
	inMesh(t, func(m *virtual) {
		id := m.record("lyon", "ann", "1", m.upload)
		m.speak("ann", speech(12*time.Second))
		m.full.Store(true)
		m.busy.Store(true)
		m.stop("paris", id)
		time.Sleep(10 * time.Second)
		m.busy.Store(false)
		stopped := time.Now()
		time.Sleep(time.Hour)
		if got := m.get("paris", id); got.Status != livekit.EgressStatus_EGRESS_FAILED || !strings.Contains(got.Error, "QuotaExceeded") {
			t.Errorf("in a full bucket: %v", got)
		}
		for _, tc := range []struct {
			later time.Duration
			want  int
		}{{chunkRetention - 3*time.Hour, 4}, {chunkRetention, 0}} { // three chunks and a marker
			time.Sleep(time.Until(stopped.Add(tc.later + purgeInterval)))
			if _, chunks := m.files(); len(chunks) != tc.want {
				t.Errorf("after %v: %v", tc.later+purgeInterval, chunks)
			}
		}
	}, "lyon", "paris")
}
