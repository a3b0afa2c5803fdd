package integration

import (
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/at-wat/ebml-go"
	"github.com/at-wat/ebml-go/webm"
	"github.com/pion/webrtc/v4"

	"maille/bench/load/client"
	"maille/node/auth"
	"maille/proto/livekit"
)

// webmFile parses a WebM recording and returns each track's sample timestamps and the duration declared in the file.
func webmFile(t testing.TB, path string) (samples map[uint64][]time.Duration, length time.Duration) {
	t.Helper()
	f, err := os.Open(path)
	check(t, err)
	defer f.Close()
	var file struct {
		Header  webm.EBMLHeader `ebml:"EBML"`
		Segment webm.Segment    `ebml:"Segment"`
	}
	check(t, ebml.Unmarshal(f, &file))
	samples = make(map[uint64][]time.Duration)
	for _, c := range file.Segment.Cluster {
		for _, b := range c.SimpleBlock {
			samples[b.TrackNumber] = append(samples[b.TrackNumber], time.Duration(int64(c.Timecode)+int64(b.Timecode))*time.Millisecond)
		}
	}
	return samples, time.Duration(file.Segment.Info.Duration) * time.Millisecond
}

// recorder returns a backend that has the recording grant and calls the given node.
func (c *Cluster) recorder(node string) *backend {
	return c.backend(node, &auth.Grants{RoomRecord: true})
}

// record starts recording ann and returns the egress ID.
func (b *backend) record(to *livekit.EncodedFileOutput) string {
	b.c.t.Helper()
	started := new(livekit.EgressInfo)
	b.do("Egress/StartParticipantEgress", &livekit.ParticipantEgressRequest{
		RoomName: "standup", Identity: "ann", FileOutputs: []*livekit.EncodedFileOutput{to},
	}, started)
	return started.EgressId
}

// recording returns the current state of a recording.
func (b *backend) recording(id string) *livekit.EgressInfo {
	b.c.t.Helper()
	list := new(livekit.ListEgressResponse)
	if b.do("Egress/ListEgress", &livekit.ListEgressRequest{EgressId: id}, list); len(list.Items) != 1 {
		b.c.t.Fatalf("recordings: %v", list.Items)
	}
	return list.Items[0]
}

// finish stops the recordings and returns their files. parts is the expected number of files per recording: one for
// each node that recorded part of it.
func (b *backend) finish(parts int, ids ...string) (out []*livekit.FileInfo) {
	b.c.t.Helper()
	for _, id := range ids {
		b.do("Egress/StopEgress", &livekit.StopEgressRequest{EgressId: id}, new(livekit.EgressInfo))
	}
	time.Sleep(5 * time.Second)
	for _, id := range ids {
		info := b.recording(id)
		if info.Status != livekit.EgressStatus_EGRESS_COMPLETE || len(info.FileResults) != parts || info.Error != "" {
			b.c.t.Fatalf("in the end: %v", info)
		}
		out = append(out, info.FileResults...)
	}
	return out
}

// recordedDuration returns the time between the start and the end of a file's recording.
func recordedDuration(f *livekit.FileInfo) time.Duration {
	return time.Duration(f.EndedAt - f.StartedAt)
}

// A room is created with auto egress, which records each participant and each track.
func TestAutoEgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 98, 20*time.Millisecond, "paris", "lyon")
		api := c.backend("lyon", &auth.Grants{RoomRecord: true, RoomCreate: true})
		api.do("RoomService/CreateRoom", &livekit.CreateRoomRequest{Name: "standup", Egress: &livekit.RoomEgress{
			Participant: &livekit.AutoParticipantEgress{FileOutputs: []*livekit.EncodedFileOutput{{Filepath: "all/"}}},
			Tracks:      &livekit.AutoTrackEgress{Filepath: "tracks/{track_id}"},
		}}, new(livekit.Room))
		ann := c.Join("paris", "standup", "ann")
		video := ann.PublishVideo(1, 30, 1000)
		time.Sleep(10 * time.Second)
		check(t, ann.Close())
		time.Sleep(time.Minute)
		list := new(livekit.ListEgressResponse)
		api.do("Egress/ListEgress", &livekit.ListEgressRequest{RoomName: "standup"}, list)
		var names []string
		for _, info := range list.Items {
			if info.Status != livekit.EgressStatus_EGRESS_COMPLETE {
				t.Fatalf("%v", info)
			}
			f := info.FileResults[0]
			names = append(names, f.Filename)
			if _, length := webmFile(t, f.Location); length < 9*time.Second || length > 12*time.Second {
				t.Errorf("%s has %v", f.Filename, length)
			}
		}
		slices.Sort(names)
		if len(names) != 2 || !strings.HasPrefix(names[0], "all/standup-ann-") || names[1] != "tracks/"+video.Info.Sid+".webm" {
			t.Errorf("files: %v", names)
		}
	})
}

// Recording requests that cannot be fulfilled are rejected with the appropriate error code.
func TestRecordingsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 99, 20*time.Millisecond, "paris", "lyon")
		ann := c.Join("paris", "secret", "ann")
		track, err := webrtc.NewTrackLocalStaticRTP(webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeOpus}, "a", "camera")
		check(t, err)
		ann.PublishTrack(track, &livekit.AddTrackRequest{
			Cid: "a", Type: livekit.TrackType_AUDIO, Source: livekit.TrackSource_MICROPHONE, Encryption: livekit.Encryption_GCM,
		})
		api := c.recorder("lyon")
		file := []*livekit.EncodedFileOutput{{Filepath: "x"}}
		for room, want := range map[string]string{"secret": "failed_precondition", "nowhere": "not_found"} {
			if code := api.call("Egress/StartParticipantEgress", &livekit.ParticipantEgressRequest{RoomName: room, Identity: "ann", FileOutputs: file}, new(livekit.EgressInfo)); code != want {
				t.Errorf("%s: %q, want %q", room, code, want)
			}
		}
		for method, want := range map[string]string{"StartWebEgress": "unimplemented", "UpdateStream": "not_found", "StopEgress": "not_found"} {
			if code := api.call("Egress/"+method, new(livekit.StopEgressRequest), new(livekit.EgressInfo)); code != want {
				t.Errorf("%s: %q, want %q", method, code, want)
			}
		}
		if code := c.backend("lyon", new(auth.Grants)).call("Egress/ListEgress", new(livekit.ListEgressRequest), new(livekit.ListEgressResponse)); code != "unauthenticated" {
			t.Errorf("without a grant: %q", code)
		}
	})
}

// ann is in Paris. A backend starts recording her through the node in Lyon, and queries the recording's status through
// the node in Brest.
func TestRecordParticipantOfAnotherNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 92, 20*time.Millisecond, "paris", "lyon", "brest")
		var seen roomObserver
		ann := c.JoinWith("paris", "standup", "ann", client.Options{OnSignal: seen.onSignal})
		c.Join("lyon", "standup", "bob")
		ann.PublishAudio(20)
		ann.PublishVideo(3, 30, 1000)
		id, brest := c.recorder("lyon").record(&livekit.EncodedFileOutput{Filepath: "ann/{room_name}"}), c.recorder("brest")
		ann.Wait("the active recording flag", func() bool {
			seen.mu.Lock()
			defer seen.mu.Unlock()
			return seen.room.GetActiveRecording()
		})
		time.Sleep(30 * time.Second)
		if got := brest.recording(id); got.Status != livekit.EgressStatus_EGRESS_ACTIVE || got.StartedAt == 0 {
			t.Errorf("while recording: %v", got)
		}
		f := brest.finish(1, id)[0]
		if code := brest.call("Egress/StopEgress", &livekit.StopEgressRequest{EgressId: id}, new(livekit.EgressInfo)); code != "failed_precondition" {
			t.Errorf("stopped twice: %q", code)
		}
		if !strings.HasSuffix(f.Location, "/recordings/ann/standup.webm") {
			t.Errorf("the file is at %s", f.Location)
		}
		samples, length := webmFile(t, f.Location)
		took := recordedDuration(f)
		if off := length - took; took < 29*time.Second || off.Abs() > 100*time.Millisecond {
			t.Errorf("the file has %v, and was made in %v", length, took)
		}
		maxSamples := 0
		for track, at := range samples {
			if at[0] > 200*time.Millisecond || at[len(at)-1] < took-200*time.Millisecond {
				t.Errorf("track %d is from %v to %v, of %v", track, at[0], at[len(at)-1], took)
			}
			for i := range len(at) - 1 {
				if gap := at[i+1] - at[i]; gap > 100*time.Millisecond || gap < 0 {
					t.Errorf("track %d: %v without a sample at %v", track, gap, at[i])
				}
			}
			maxSamples = max(maxSamples, len(at))
		}
		if want := int(took.Seconds() * 30); len(samples) != 2 || maxSamples < want-15 {
			t.Errorf("%d tracks, with up to %d samples, want 2 with %d", len(samples), maxSamples, want)
		}
	})
}
