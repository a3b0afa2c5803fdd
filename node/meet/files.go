package meet

import (
	"errors"
	"net/http"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/meet/directory"
	"maille/node/meet/recordings"
	"maille/proto/livekit"
)

// This file has the routes for recording, and for a meeting's recordings, transcripts and minutes.

var (
	errCannotRecord = &failure{http.StatusConflict, "recording_unavailable", "the meeting cannot be recorded now; retry, or notify your administrator"}
	errNoFile       = &failure{http.StatusNotFound, "not_found", "this file was deleted or has expired"}
)

// retention does not require the meeting to exist, because deleting a meeting finishes its recording afterwards.
func (s *Service) retention(room string) time.Duration {
	if id, ok := directory.MeetingID(room); !ok || !s.cfg.On() && s.directory.Get(id) == nil {
		return 0
	}
	return time.Duration(s.cfg.RecordingRetentionDays) * day
}

func (s *Service) deleted(room string) bool {
	id, ok := directory.MeetingID(room)
	return ok && s.directory.Deleted(id)
}

// notices tells a visitor who has not joined yet whether the meeting is being recorded or transcribed, or lists its
// participants.
func (s *Service) notices(c *call) (any, error) {
	active := s.opts.Recordings(&livekit.ListEgressRequest{RoomName: c.room(), Active: true}).GetItems()
	out := map[string]bool{"recording": slices.ContainsFunc(active, recordings.Running), "attendance": c.meeting.Attendance}
	if s.deps.Config.Transcribe.Enabled() {
		o, on := s.opts.Transcriber.Requested(c.room())
		out["subtitles"], out["transcript"], out["minutes"] = on, o.Transcript, o.Minutes
	}
	return out, nil
}

// OwnsRecording reports whether a recording belongs to the hosts of a meeting.
func (s *Service) OwnsRecording(info *livekit.EgressInfo) bool {
	return s.retention(info.RoomName) > 0 && recordings.IsOwn(info)
}

func (s *Service) startRecording(c *call) (any, error) {
	switch err := s.recordings.Start(c.ctx, c.room()); {
	case err == nil:
		return nil, nil
	case errors.Is(err, recordings.ErrTooManyFiles):
		return nil, &failure{http.StatusConflict, "too_many_files", err.Error()}
	case status.Code(err) == codes.NotFound && s.deps.Raft.Quorum(): // egress does not find a provisional room
		return nil, errNotStarted
	default:
		s.deps.Log.Warn("a host cannot start a recording", "room", c.room(), "err", status.Convert(err).Message())
		return nil, errCannotRecord
	}
}

func (s *Service) stopRecording(c *call) (any, error) {
	err := s.recordings.Stop(c.ctx, c.room())
	if errors.Is(err, recordings.ErrExternal) {
		return nil, &failure{http.StatusConflict, "recording_external", err.Error()}
	}
	return nil, err
}

func (s *Service) listFiles(c *call) (any, error) {
	items, err := s.recordings.List(c.ctx, c.room(), meetingsPath+"/"+c.meeting.Id+"/files/")
	return map[string]any{
		"retention_days": s.cfg.RecordingRetentionDays, "items": items,
		"shares": s.shareViews(c.meeting), "attendance": s.visits.Count(c.meeting.Id) > 0,
	}, err
}

// serveFile audits every request, because any range reveals a part of the meeting.
func (s *Service) serveFile(c *call) (any, error) {
	name := c.r.PathValue("name")
	err := fileFailure(s.recordings.Serve(c.w, c.r, c.room(), name, recordings.Hosts))
	if err != errNoFile {
		s.audit(c, "GET /files/"+name, err)
	}
	return written, err
}

func (s *Service) deleteFile(c *call) (any, error) {
	item := c.r.PathValue("item")
	if err := s.opts.Files.Delete(c.room(), item); err != nil {
		return nil, fileFailure(err)
	}
	c.setting = item
	return nil, nil
}

func (s *Service) retryMinutes(c *call) (any, error) {
	return nil, fileFailure(s.opts.Files.Retry(c.ctx, c.room(), c.r.PathValue("item")))
}

func fileFailure(err error) error {
	switch status.Code(err) {
	case codes.NotFound:
		return errNoFile
	case codes.PermissionDenied:
		return &failure{http.StatusForbidden, "other_region", status.Convert(err).Message()}
	}
	return err
}
