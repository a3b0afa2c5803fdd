package plan

import (
	"strings"

	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/room/events"
	"maille/proto/livekit"
)

// Auto returns the egress that an event should start, or nil if there is none.
func Auto(e *livekit.WebhookEvent, auto *livekit.RoomEgress) *livekit.EgressInfo {
	out := &livekit.EgressInfo{RoomName: e.Room.Name}
	switch p := e.Participant; {
	case e.Event == events.RoomStarted && auto.Room != nil:
		out.Request = &livekit.EgressInfo_RoomComposite{RoomComposite: auto.Room}
		auto.Room.RoomName = out.RoomName
	case e.Event == events.Joined && auto.Participant != nil && !p.GetPermission().GetHidden():
		r := &livekit.ParticipantEgressRequest{RoomName: out.RoomName, Identity: p.Identity, FileOutputs: auto.Participant.FileOutputs}
		for _, f := range r.FileOutputs { // a participant who rejoins is recorded again
			f.Filepath = uniquePath(f.Filepath, "{publisher_identity}", "{time}")
		}
		switch o := auto.Participant.Options.(type) {
		case *livekit.AutoParticipantEgress_Advanced:
			r.Options = &livekit.ParticipantEgressRequest_Advanced{Advanced: o.Advanced}
		case *livekit.AutoParticipantEgress_Preset:
			r.Options = &livekit.ParticipantEgressRequest_Preset{Preset: o.Preset}
		}
		out.Request = &livekit.EgressInfo_Participant{Participant: r}
	case e.Event == events.TrackPublished && auto.Tracks != nil && e.Track.Encryption == livekit.Encryption_NONE:
		f := &livekit.DirectFileOutput{Filepath: uniquePath(auto.Tracks.Filepath, "{track_id}"), DisableManifest: auto.Tracks.DisableManifest}
		switch o := auto.Tracks.Output.(type) { // without an output, the file would go to the local disk
		case *livekit.AutoTrackEgress_S3:
			f.Output = &livekit.DirectFileOutput_S3{S3: o.S3}
		case *livekit.AutoTrackEgress_Gcp:
			f.Output = &livekit.DirectFileOutput_Gcp{Gcp: o.Gcp}
		case *livekit.AutoTrackEgress_Azure:
			f.Output = &livekit.DirectFileOutput_Azure{Azure: o.Azure}
		case *livekit.AutoTrackEgress_AliOSS:
			f.Output = &livekit.DirectFileOutput_AliOSS{AliOSS: o.AliOSS}
		}
		out.Request = &livekit.EgressInfo_Track{Track: &livekit.TrackEgressRequest{
			RoomName: out.RoomName, TrackId: e.Track.Sid, Output: &livekit.TrackEgressRequest_File{File: f},
		}}
	default:
		return nil
	}
	return out
}

// CheckAuto returns a gRPC status error if one of a room's automatic recordings could never start.
func CheckAuto(auto *livekit.RoomEgress) error {
	for _, trigger := range []struct{ field, event string }{
		{"room", events.RoomStarted}, {"participant", events.Joined}, {"tracks", events.TrackPublished},
	} {
		e := &livekit.WebhookEvent{
			Event: trigger.event, Room: &livekit.Room{Name: "room"},
			Participant: &livekit.ParticipantInfo{Identity: "participant"}, Track: &livekit.TrackInfo{Sid: "track"},
		}
		if info := Auto(e, proto.CloneOf(auto)); info != nil {
			if err := Check(info); err != nil {
				return status.Errorf(status.Code(err), "egress.%s: %s", trigger.field, status.Convert(err).Message())
			}
		}
	}
	return nil
}

// uniquePath adds the placeholders that are missing from a path, so that automatic recordings of different participants
// or tracks get different file names. A path without a file name is returned unchanged, because the default name
// already contains them.
func uniquePath(filepath string, placeholders ...string) string {
	if filepath == "" || strings.HasSuffix(filepath, "/") {
		return filepath
	}
	base, extension := cutExtension(filepath)
	for _, p := range placeholders {
		if !strings.Contains(filepath, p) && !(p == "{time}" && strings.Contains(filepath, "{utc}")) {
			base += "-" + p
		}
	}
	return base + extension
}
