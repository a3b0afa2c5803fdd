package egress

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/bench/encoded"
	"maille/node/room"
	"maille/node/room/media"
	"maille/node/shared"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay"
	"maille/relay/track"
)

// singleNode is a one-node cluster with one room, in which Ann publishes audio.
type singleNode struct {
	closed  bool // the room closes just before Enter
	service *Service
	audio   *track.Track
	events  []string
}

func (a *singleNode) Self() string { return "paris" }
func (a *singleNode) Room(string) *meshpb.Room {
	return &meshpb.Room{Name: "standup", Sid: "RM_1", Epoch: 1, Serving: map[string]*meshpb.NodeList{"fr": {Nodes: []string{"paris"}}}}
}
func (a *singleNode) Epoch() uint64      { return 1 }
func (a *singleNode) Linked(string) bool { return false }
func (a *singleNode) Peers() []string    { return nil }
func (a *singleNode) Now() time.Time     { return time.Now() }
func (a *singleNode) Event(e *livekit.WebhookEvent) {
	a.events = append(a.events, e.Event+" "+e.EgressInfo.Status.String())
}

func (a *singleNode) Begin(ctx context.Context, _ string, info *livekit.EgressInfo) (*livekit.EgressInfo, error) {
	return a.service.Begin(ctx, info)
}

func (a *singleNode) Enter(_ *meshpb.Room, rec room.Recorder) (leave func(), err error) {
	if a.closed {
		return nil, status.Error(codes.Unavailable, "the room has ended on this node")
	}
	ann := &livekit.ParticipantInfo{Identity: "ann"}
	rec.Changed([]media.Recordable{{Owner: ann, Info: &livekit.TrackInfo{Sid: "TR_1"}, Track: a.audio}}, []*livekit.ParticipantInfo{ann})
	return func() {}, nil
}

// speak publishes audio for the duration d.
func (a *singleNode) speak(d time.Duration) {
	for seq := range uint16(d / (20 * time.Millisecond)) {
		p := relay.NewPacket()
		p.Seq, p.Timestamp, p.SSRC, p.Arrived, p.FrameStart = seq, uint32(seq)*960, 1, relay.Now(), true
		p.Payload = append(p.Buffer()[:0], 0xf8, 0xff, 0xfe)
		a.audio.Push(p)
		time.Sleep(20 * time.Millisecond)
	}
}

func run(t *testing.T, maxDuration time.Duration, f func(a *singleNode, id string)) {
	runAs(t, "ann", maxDuration, f)
}

// open starts a singleNode that records to dir and runs until the test ends.
func open(t *testing.T, dir string, dial func(ctx context.Context, network, addr string) (net.Conn, error), maxDuration time.Duration) *singleNode {
	t.Helper()
	log := slog.New(slog.DiscardHandler)
	records, err := shared.Open(shared.Config{
		Self: "paris", Now: time.Now, Log: log, Peers: func() []string { return nil }, Send: func(string, []byte) error { return nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	a := &singleNode{audio: track.New("TR_1", relay.Audio, "audio/opus")}
	a.service = New(Config{Node: a, Shared: records, Dir: dir, Dial: dial, Longest: maxDuration, Log: log, Webhooks: func(*livekit.EgressInfo) error { return nil }})
	t.Cleanup(func() {
		a.service.Close()
		a.audio.Close()
		if err := records.Close(); err != nil {
			t.Error(err)
		}
	})
	return a
}

// runAs starts recording Ann to the named file and calls f.
func runAs(t *testing.T, name string, maxDuration time.Duration, f func(a *singleNode, id string)) {
	t.Helper()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		a := open(t, dir, new(net.Dialer).DialContext, maxDuration)
		info, err := a.service.Start(t.Context(), &livekit.EgressInfo{RoomName: "standup", Request: &livekit.EgressInfo_Participant{
			Participant: &livekit.ParticipantEgressRequest{Identity: "ann", FileOutputs: output(&livekit.EncodedFileOutput{Filepath: name})},
		}})
		if err != nil {
			t.Fatal(err)
		}
		f(a, info.EgressId)
	})
}

func TestMaxDuration(t *testing.T) {
	run(t, 5*time.Second, func(a *singleNode, id string) {
		a.speak(10 * time.Second)
		info := a.service.List(&livekit.ListEgressRequest{EgressId: id}).Items[0]
		if got := time.Duration(info.FileResults[0].Duration); got < 5*time.Second || got > 6*time.Second+100*time.Millisecond {
			t.Errorf("the file has %v", got)
		}
		synctest.Wait()
		want := []string{"egress_started EGRESS_STARTING", "egress_updated EGRESS_ACTIVE", "egress_updated EGRESS_ENDING", "egress_ended EGRESS_LIMIT_REACHED"}
		if !slices.Equal(a.events, want) {
			t.Errorf("events: %v", a.events)
		}
	})
}

// A request for MP4 produces an MP4 file with AAC audio, even though the participant published Opus.
func TestParticipantAsMP4(t *testing.T) {
	encoded.Need(t)
	path := ""
	runAs(t, "ann.mp4", 0, func(a *singleNode, id string) {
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
	run(t, 0, func(a *singleNode, id string) {
		time.Sleep(3 * time.Second)
		if info, err := a.service.Stop(&livekit.StopEgressRequest{EgressId: id}); err != nil || info.Status != livekit.EgressStatus_EGRESS_ENDING {
			t.Errorf("stopped: %v %v", info, err)
		}
		time.Sleep(3 * time.Second)
		if info := a.service.List(&livekit.ListEgressRequest{EgressId: id}).Items[0]; info.Status != livekit.EgressStatus_EGRESS_ABORTED || info.Error == "" {
			t.Errorf("in the end: %v", info)
		}
	})
}

// Backends store the egress ID only after the response to their request, so the active status must not be announced
// before they have had time to do so.
func TestActiveIsAnnouncedLate(t *testing.T) {
	run(t, 0, func(a *singleNode, id string) {
		go a.speak(20 * time.Second)
		status := func() livekit.EgressStatus {
			synctest.Wait()
			info := a.service.List(&livekit.ListEgressRequest{EgressId: id}).Items[0]
			if active := info.Status == livekit.EgressStatus_EGRESS_ACTIVE; active != (info.StartedAt > 0) || active != (len(info.FileResults) == 1) {
				t.Errorf("listed: %v", info)
			}
			return info.Status
		}
		time.Sleep(1100 * time.Millisecond)
		if got := status(); got != livekit.EgressStatus_EGRESS_STARTING || !slices.Equal(a.events, []string{"egress_started EGRESS_STARTING"}) {
			t.Errorf("after 1.1 s: %v, %v", got, a.events)
		}
		time.Sleep(time.Second)
		if got := status(); got != livekit.EgressStatus_EGRESS_ACTIVE || !slices.Equal(a.events[1:], []string{"egress_updated EGRESS_ACTIVE"}) {
			t.Errorf("after 2.1 s: %v, %v", got, a.events)
		}
		time.Sleep(18 * time.Second)
	})
}

// The end of a recording that is stopped immediately is also announced late, and all events then arrive in order.
func TestImmediateStop(t *testing.T) {
	run(t, 0, func(a *singleNode, id string) {
		a.speak(200 * time.Millisecond)
		if _, err := a.service.Stop(&livekit.StopEgressRequest{EgressId: id}); err != nil {
			t.Error(err)
		}
		a.speak(800 * time.Millisecond)
		if len(a.events) != 1 {
			t.Errorf("after a second: %v", a.events)
		}
		time.Sleep(3 * time.Second)
		want := []string{"egress_started EGRESS_STARTING", "egress_updated EGRESS_ACTIVE", "egress_updated EGRESS_ENDING", "egress_ended EGRESS_COMPLETE"}
		if !slices.Equal(a.events, want) {
			t.Errorf("events: %v", a.events)
		}
		if f := a.service.List(&livekit.ListEgressRequest{EgressId: id}).Items[0].FileResults[0]; time.Duration(f.Duration) > 300*time.Millisecond {
			t.Errorf("the file has %v", time.Duration(f.Duration))
		}
	})
}

// If the room closes while a recording is starting, Start returns an error and has no other effect.
func TestRoomClosesDuringStart(t *testing.T) {
	run(t, 0, func(a *singleNode, _ string) {
		a.closed = true
		_, err := a.service.Start(t.Context(), &livekit.EgressInfo{RoomName: "standup", Request: &livekit.EgressInfo_Participant{
			Participant: &livekit.ParticipantEgressRequest{Identity: "ann", FileOutputs: output(new(livekit.EncodedFileOutput))},
		}})
		if status.Code(err) != codes.Unavailable {
			t.Errorf("started: %v", err)
		}
	})
}
