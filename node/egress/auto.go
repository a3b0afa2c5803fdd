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
		if a := auto.Participant.GetAdvanced(); a != nil {
			r.Options = &livekit.ParticipantEgressRequest_Advanced{Advanced: a}
		}
		out.Request = &livekit.EgressInfo_Participant{Participant: r}
	case e.Event == events.TrackPublished && auto.Tracks != nil && e.Track.Encryption == livekit.Encryption_NONE:
		f := &livekit.DirectFileOutput{Filepath: uniquePath(auto.Tracks.Filepath, "{track_id}")}
		if s3 := auto.Tracks.GetS3(); s3 != nil {
			f.Output = &livekit.DirectFileOutput_S3{S3: s3}
		}
		out.Request = &livekit.EgressInfo_Track{Track: &livekit.TrackEgressRequest{
			RoomName: out.RoomName, TrackId: e.Track.Sid, Output: &livekit.TrackEgressRequest_File{File: f},
		}}
	default:
		return nil
	}
	return out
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
