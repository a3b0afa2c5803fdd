package egress

import (
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/egress/plan"
	"maille/node/room/events"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

func (m *virtual) setAuto(auto *livekit.RoomEgress) {
	settings := new(meshpb.RoomSettings)
	settings.Egress, _ = proto.Marshal(auto)
	m.net.Apply(&meshpb.Command{Body: &meshpb.Command_UpdateRoom{UpdateRoom: &meshpb.UpdateRoom{Name: "standup", Epoch: 1, Settings: settings}}})
	time.Sleep(time.Second)
}

// enter puts a new session of Ann into the roster, and returns the event that reports it.
func (m *virtual) enter() *livekit.WebhookEvent {
	now := time.Now()
	ann := &livekit.ParticipantInfo{
		Sid: "PA_" + now.String(), Identity: "ann", State: livekit.ParticipantInfo_ACTIVE, JoinedAtMs: now.UnixMilli(),
		Tracks: []*livekit.TrackInfo{{Sid: "TR_ann"}},
	}
	m.roster.Store(&[]*livekit.ParticipantInfo{ann})
	return &livekit.WebhookEvent{Event: events.Joined, Room: &livekit.Room{Name: "standup"}, Participant: ann}
}

func (m *virtual) wantActive(when string, want int) []*livekit.EgressInfo {
	m.t.Helper()
	active := m.node("paris").service.List(&livekit.ListEgressRequest{Active: true}).Items
	if len(active) != want {
		m.t.Fatalf("%s: %d active recordings, want %d: %v", when, len(active), want, active)
	}
	return active
}

// Each kind of automatic recording starts without its event, starts again after Ann was away, and stays stopped.
func TestAutomaticRecordingsFollowTheRoster(t *testing.T) {
	outputs := []*livekit.Output{{Config: &livekit.Output_File{File: &livekit.FileOutput{Filepath: "a.ogg"}}}}
	ann := &livekit.AudioRoute{Match: &livekit.AudioRoute_ParticipantIdentity{ParticipantIdentity: "ann"}}
	media := &livekit.StartEgressRequest_Media{Media: &livekit.MediaSource{Audio: &livekit.AudioConfig{Routes: []*livekit.AudioRoute{ann}}}}
	for _, kind := range []string{"room", "participant", "track"} {
		t.Run(kind, func(t *testing.T) {
			inMesh(t, func(m *virtual) {
				bucket := &livekit.StorageConfig{Provider: &livekit.StorageConfig_S3{S3: m.upload}}
				m.setAuto(map[string]*livekit.RoomEgress{
					"room":        {RoomEgress: &livekit.StartEgressRequest{Source: media, Outputs: outputs, Storage: bucket}},
					"participant": {ParticipantEgress: &livekit.ParticipantEgressConfig{Outputs: outputs, Storage: bucket}},
					"track":       {TrackEgress: &livekit.TrackEgressConfig{Outputs: outputs, Storage: bucket}},
				}[kind])
				m.enter()
				time.Sleep(10 * time.Second)
				first := m.wantActive("without an event", 1)[0].EgressId
				m.speak("ann", words(0, 3))
				present := m.roster.Swap(nil)
				m.node(m.owner(first)).recorder.Load().Changed(nil, nil)
				time.Sleep(time.Minute)
				m.wantActive("while Ann is away", 0)
				m.roster.Store(present) // she resumes her session, which causes no event
				time.Sleep(10 * time.Second)
				second := m.wantActive("after her return", 1)[0].EgressId
				m.speak("ann", words(3, 6))
				m.stop("paris", second)
				time.Sleep(time.Minute)
				m.wantActive("after a stop", 0)
				files, _ := m.files()
				var got []string
				for _, name := range files {
					got = append(got, heard(m.read(name)))
				}
				if slices.Sort(got); strings.Join(got, " ") != "0-3 3-6" {
					t.Errorf("%v hold %q", files, got)
				}
				m.enter()
				time.Sleep(10 * time.Second)
				m.wantActive("in her next session", map[string]int{"participant": 1}[kind])
			}, "lyon", "paris")
		})
	}
}

func TestOneAutomaticRecordingForAnIdentity(t *testing.T) {
	auto := &livekit.RoomEgress{Participant: &livekit.AutoParticipantEgress{FileOutputs: output(new(livekit.EncodedFileOutput))}}
	for name, first := range map[string]func(m *virtual){
		"two nodes report it together": func(m *virtual) { m.node("lyon").service.autoStarter.onEvent(m.enter()) },
		"it has rejoined": func(m *virtual) {
			m.node("lyon").service.autoStarter.onEvent(m.enter())
			time.Sleep(5 * time.Second)
		},
		"v1.4.0 has started it with a random ID": func(m *virtual) {
			m.begin("lyon", plan.Auto(m.enter(), auto))
			time.Sleep(5 * time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inMesh(t, func(m *virtual) {
				m.setAuto(auto)
				first(m)
				m.node("paris").service.autoStarter.onEvent(m.enter())
				time.Sleep(time.Minute)
				id := m.wantActive("in the end", 1)[0].EgressId
				if m.node("lyon").service.runner.job(id) != nil == (m.node("paris").service.runner.job(id) != nil) {
					t.Error("it does not run on exactly one node")
				}
			}, "lyon", "paris")
		})
	}
}
