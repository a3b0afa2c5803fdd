package egress

import (
	"context"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/room/events"
	"maille/proto/livekit"
)

const (
	// autoStartTimeout is how long the service keeps trying to start one of a room's automatic recordings.
	autoStartTimeout       = 30 * time.Second
	autoStartRetryInterval = time.Second
)

// onEvent starts the automatic recordings configured in a room's settings (LiveKit's RoomEgress): room composite, per
// participant and per track. It does not block.
func (s *Service) onEvent(e *livekit.WebhookEvent) {
	record := s.room(e.GetRoom().GetName())
	if len(record.GetSettings().GetEgress()) == 0 {
		return
	}
	auto := new(livekit.RoomEgress)
	if err := proto.Unmarshal(record.Settings.Egress, auto); err != nil {
		s.log.Warn("cannot decode the auto egress settings of a room", "room", record.Name, "err", err)
		return
	}
	info := autoEgress(e, auto)
	if info == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch n := s.countTrigger(e); {
	case n == maxTriggers+1:
		s.log.Warn("participant has caused too many automatic recordings; skipping further ones", "room", record.Name, "participant", e.Participant.GetIdentity())
	case n <= maxTriggers && !s.closed:
		s.unit.Go(&s.wg, func() { s.startWithRetry(info) })
	}
}

// autoEgress returns the egress that an event should start, or nil if there is none.
func autoEgress(e *livekit.WebhookEvent, auto *livekit.RoomEgress) *livekit.EgressInfo {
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
		if info := autoEgress(e, proto.CloneOf(auto)); info != nil {
			if err := checkRequest(info); err != nil {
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

// startWithRetry starts a recording, retrying as long as no node is available.
func (s *Service) startWithRetry(info *livekit.EgressInfo) {
	ctx, cancel := context.WithTimeout(s.watching, autoStartTimeout)
	defer cancel()
	for {
		err := s.checkQuotas(info.RoomName, automaticPercent)
		if err == nil {
			_, err = s.StartRecording(ctx, proto.CloneOf(info))
		}
		if err == nil {
			return
		}
		if status.Code(err) != codes.Unavailable || ctx.Err() != nil {
			s.log.Warn("failed to start automatic recording", "room", info.RoomName, "err", err)
			return
		}
		select {
		case <-ctx.Done():
		case <-time.After(autoStartRetryInterval):
		}
	}
}
