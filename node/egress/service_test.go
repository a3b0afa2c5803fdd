package egress

import (
	"bytes"
	"net"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/bench/encoded"
	"maille/proto/livekit"
	"maille/relay"
)

// speak publishes Ann's audio for the duration d.
func (a *member) speak(d time.Duration) {
	for seq := range uint16(d / (20 * time.Millisecond)) {
		p := relay.NewPacket()
		p.Seq, p.Timestamp, p.SSRC, p.Arrived, p.FrameStart = seq, uint32(seq)*960, 1, relay.Now(), true
		p.Payload = append(p.Buffer()[:0], 0xf8, 0xff, 0xfe)
		a.tracks[0].Track.Push(p)
		time.Sleep(20 * time.Millisecond)
	}
}

func run(t *testing.T, maxDuration time.Duration, f func(a *member, id string)) {
	runAs(t, "ann", maxDuration, f)
}

// open starts a cluster of one node, which records to dir/paris and runs until the test ends.
func open(t *testing.T, dir string, dial dialFunc, maxDuration time.Duration) *member {
	t.Helper()
	m := &mesh{t: t, dir: dir, longest: maxDuration, connect: func(string) (dialFunc, func()) { return dial, func() {} }}
	m.open("paris")
	t.Cleanup(m.close)
	return m.node("paris")
}

// runAs starts recording Ann to the named file and calls f.
func runAs(t *testing.T, name string, maxDuration time.Duration, f func(a *member, id string)) {
	t.Helper()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		a := open(t, dir, new(net.Dialer).DialContext, maxDuration)
		info, err := a.service.StartRecording(t.Context(), &livekit.EgressInfo{RoomName: "standup", Request: &livekit.EgressInfo_Participant{
			Participant: &livekit.ParticipantEgressRequest{Identity: "ann", FileOutputs: output(&livekit.EncodedFileOutput{Filepath: name})},
		}})
		if err != nil {
			t.Fatal(err)
		}
		f(a, info.EgressId)
	})
}

func TestMaxDuration(t *testing.T) {
	run(t, 5*time.Second, func(a *member, id string) {
		a.speak(10 * time.Second)
		info := a.service.List(&livekit.ListEgressRequest{EgressId: id}).Items[0]
		if got := time.Duration(info.FileResults[0].Duration); got < 5*time.Second || got > 6*time.Second+100*time.Millisecond {
			t.Errorf("the file has %v", got)
		}
		synctest.Wait()
		want := []string{"egress_started EGRESS_STARTING", "egress_updated EGRESS_ACTIVE", "egress_updated EGRESS_ENDING", "egress_ended EGRESS_LIMIT_REACHED"}
		if !slices.Equal(a.sent(), want) {
			t.Errorf("events: %v", a.sent())
		}
	})
}

// A request for MP4 produces an MP4 file with AAC audio, even though the participant published Opus.
func TestParticipantAsMP4(t *testing.T) {
	encoded.Need(t)
	path := ""
	runAs(t, "ann.mp4", 0, func(a *member, id string) {
		a.speak(4 * time.Second)
		if _, err := a.service.Stop(&livekit.StopEgressRequest{EgressId: id}); err != nil {
			t.Fatal(err)
		}
		a.speak(5 * time.Second)
		info := a.service.List(&livekit.ListEgressRequest{EgressId: id}).Items[0]
		f := info.FileResults[0]
		if info.Status != livekit.EgressStatus_EGRESS_COMPLETE || f.Filename != "ann.mp4" {
			t.Errorf("%v", info)
		}
		path = f.Location
	})
	if off := encoded.Length(t, path) - 4*time.Second; off.Abs() > 100*time.Millisecond {
		t.Errorf("off by %v", off)
	}
	if b, err := os.ReadFile(path); err != nil || !bytes.Contains(b, []byte("mp4a")) {
		t.Errorf("no AAC: %v", err)
	}
}

// A recording that is stopped before any media arrives is aborted, as in LiveKit's server.
func TestNothingToRecord(t *testing.T) {
	run(t, 0, func(a *member, id string) {
		time.Sleep(3 * time.Second)
		if info, err := a.service.Stop(&livekit.StopEgressRequest{EgressId: id}); err != nil || info.Status != livekit.EgressStatus_EGRESS_ENDING {
			t.Errorf("stopped: %v %v", info, err)
		}
		time.Sleep(3 * time.Second)
		if info := a.service.List(&livekit.ListEgressRequest{EgressId: id}).Items[0]; info.Status != livekit.EgressStatus_EGRESS_ABORTED || info.Error == "" {
			t.Errorf("in the end: %v", info)
		}
		a.m.wantEnded(endedEmpty)
	})
}

// Backends store the egress ID only after the response to their request, so the active status must not be announced
// before they have had time to do so.
func TestActiveIsAnnouncedLate(t *testing.T) {
	run(t, 0, func(a *member, id string) {
		go a.speak(20 * time.Second)
		status := func() livekit.EgressStatus {
			synctest.Wait()
			info := a.service.List(&livekit.ListEgressRequest{EgressId: id}).Items[0]
			if active := info.Status == livekit.EgressStatus_EGRESS_ACTIVE; active != (info.StartedAt > 0) || active != (info.FileResults[0].StartedAt > 0) {
				t.Errorf("listed: %v", info)
			}
			return info.Status
		}
		time.Sleep(1100 * time.Millisecond)
		if got := status(); got != livekit.EgressStatus_EGRESS_STARTING || !slices.Equal(a.sent(), []string{"egress_started EGRESS_STARTING"}) {
			t.Errorf("after 1.1 s: %v, %v", got, a.sent())
		}
		time.Sleep(time.Second)
		if got := status(); got != livekit.EgressStatus_EGRESS_ACTIVE || !slices.Equal(a.sent()[1:], []string{"egress_updated EGRESS_ACTIVE"}) {
			t.Errorf("after 2.1 s: %v, %v", got, a.sent())
		}
		time.Sleep(18 * time.Second)
	})
}

// The end of a recording that is stopped immediately is also announced late, and all events then arrive in order.
func TestImmediateStop(t *testing.T) {
	run(t, 0, func(a *member, id string) {
		a.speak(200 * time.Millisecond)
		if _, err := a.service.Stop(&livekit.StopEgressRequest{EgressId: id}); err != nil {
			t.Error(err)
		}
		a.speak(800 * time.Millisecond)
		if len(a.sent()) != 1 {
			t.Errorf("after a second: %v", a.sent())
		}
		time.Sleep(3 * time.Second)
		want := []string{"egress_started EGRESS_STARTING", "egress_updated EGRESS_ACTIVE", "egress_updated EGRESS_ENDING", "egress_ended EGRESS_COMPLETE"}
		if !slices.Equal(a.sent(), want) {
			t.Errorf("events: %v", a.sent())
		}
		if f := a.service.List(&livekit.ListEgressRequest{EgressId: id}).Items[0].FileResults[0]; time.Duration(f.Duration) > 300*time.Millisecond {
			t.Errorf("the file has %v", time.Duration(f.Duration))
		}
	})
}

// If the room closes while a recording is starting, StartRecording returns an error and has no other effect.
func TestRoomClosesDuringStart(t *testing.T) {
	run(t, 0, func(a *member, _ string) {
		a.closed = true
		_, err := a.service.StartRecording(a.m.t.Context(), &livekit.EgressInfo{RoomName: "standup", Request: &livekit.EgressInfo_Participant{
			Participant: &livekit.ParticipantEgressRequest{Identity: "ann", FileOutputs: output(new(livekit.EncodedFileOutput))},
		}})
		if status.Code(err) != codes.Unavailable {
			t.Errorf("started: %v", err)
		}
	})
}
