package recordings

import (
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/files"
	"maille/node/meet/directory"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	"maille/node/minutes"
	"maille/node/store"
	"maille/node/subtitles"
	filespb "maille/proto/files"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
)

const day = 24 * time.Hour

// Routes serves recording, and a meeting's recordings, transcripts and minutes. Set its exported fields, then call
// Open.
type Routes struct {
	API         *webapi.Router
	Log         *slog.Logger
	Recordings  *Service
	Files       *files.Service
	Transcriber *subtitles.Service
	Minutes     *minutes.Service
	// Quorum reports whether Raft can commit.
	Quorum func() bool
	// Offered is false on a node without the meeting service. RetentionDays applies to all files of a meeting.
	Offered       bool
	RetentionDays uint32
	// Egress is like ListEgress. It reads only memory, so pages may poll it.
	Egress func(*livekit.ListEgressRequest) *livekit.ListEgressResponse
	// HasAttendance reports whether a meeting has an attendance list.
	HasAttendance func(id string) bool

	shares    *store.Table[*meetpb.Share]
	documents [2]chan struct{} // semaphores by Readers; see documentLimit
}

// Open declares the table of shared files.
func (s *Routes) Open(st *store.Store) {
	s.shares = store.NewTable[*meetpb.Share](st, shareKind, nil)
	s.documents = [2]chan struct{}{make(chan struct{}, documentLimit), make(chan struct{}, documentLimit)}
}

// Serve registers the routes.
func (s *Routes) Serve() {
	s.API.Meeting("GET /notices", s.notices)
	s.API.Meeting("POST /recording/start", s.startRecording)
	s.API.Meeting("POST /recording/stop", s.stopRecording)
	s.API.Meeting("GET /files", s.listFiles)
	s.API.Meeting("GET /files/{name}", s.serveFile)
	s.API.Meeting("DELETE /files/{item}", s.deleteFile)
	s.API.Meeting("POST /files/{item}/retry", s.retryMinutes)
	s.API.Meeting("POST /files/{item}/edit", s.edit)
	s.API.Meeting("POST /files/{item}/approve", s.approve)
	s.API.Meeting("POST /files/{item}/rewrite", s.rewrite)
	s.API.Meeting("POST /shares", s.share)
	s.API.Meeting("DELETE /shares/{item}", s.unshare)
	s.API.Handle("GET "+rights.MeetingPath+"/shared/{key}", s.identifyReader, s.listShared)
	s.API.Handle("GET "+rights.MeetingPath+"/shared/{key}/{name}", s.identifyReader, s.serveShared)
}

var (
	errCannotRecord = webapi.Fail(http.StatusConflict, "recording_unavailable",
		"the meeting cannot be recorded now; retry, or notify your administrator")
	errNoFile = webapi.Fail(http.StatusNotFound, "not_found", "this file was deleted or has expired")
)

// Retention does not require the meeting to exist, because deleting a meeting finishes its recording afterwards.
func (s *Routes) Retention(room string) time.Duration {
	if id, ok := directory.MeetingID(room); !ok || !s.Offered && s.API.Directory.Get(id) == nil {
		return 0
	}
	return time.Duration(s.RetentionDays) * day
}

// Deleted reports whether a room is that of a meeting which was deleted recently.
func (s *Routes) Deleted(room string) bool {
	id, ok := directory.MeetingID(room)
	return ok && s.API.Directory.Deleted(id)
}

// notices tells a visitor, even before they join, whether their room is being recorded, streamed or transcribed,
// and whether the meeting lists its participants.
func (s *Routes) notices(c *webapi.Call) (any, error) {
	active := s.Egress(&livekit.ListEgressRequest{RoomName: c.Here, Active: true}).GetItems()
	out := map[string]bool{
		"recording": slices.ContainsFunc(active, Running), "streaming": slices.ContainsFunc(active, IsStreaming),
		"attendance": c.Meeting.Attendance,
	}
	if s.Transcriber.Enabled() {
		o, on := s.Transcriber.Requested(c.Here)
		out["subtitles"], out["transcript"], out["minutes"] = on, o.Transcript, o.Minutes
	}
	return out, nil
}

// OwnsRecording reports whether a recording belongs to the hosts of a meeting.
func (s *Routes) OwnsRecording(info *livekit.EgressInfo) bool {
	return s.Retention(info.RoomName) > 0 && IsOwn(info)
}

func (s *Routes) startRecording(c *webapi.Call) (any, error) {
	if c.Here != c.Room {
		return nil, webapi.ErrMainRoomOnly
	}
	switch err := s.Recordings.Start(c.Ctx, c.Room); {
	case err == nil:
		return nil, nil
	case errors.Is(err, ErrTooManyFiles):
		return nil, webapi.Fail(http.StatusConflict, "too_many_files", err.Error())
	case status.Code(err) == codes.NotFound && s.Quorum(): // egress does not find a provisional room
		return nil, webapi.ErrNotStarted
	default:
		s.Log.Warn("a host cannot start a recording", "room", c.Room, "err", status.Convert(err).Message())
		return nil, errCannotRecord
	}
}

func (s *Routes) stopRecording(c *webapi.Call) (any, error) {
	err := s.Recordings.Stop(c.Ctx, c.Room)
	if errors.Is(err, ErrExternal) {
		return nil, webapi.Fail(http.StatusConflict, "recording_external", err.Error())
	}
	return nil, err
}

func (s *Routes) listFiles(c *webapi.Call) (any, error) {
	items, err := s.Recordings.List(c.Ctx, c.Room, webapi.MeetingsPath+"/"+c.Meeting.Id+"/files/")
	return map[string]any{
		"retention_days": s.RetentionDays, "items": s.withProgress(items),
		"shares": s.shareViews(c.Meeting), "attendance": s.HasAttendance(c.Meeting.Id),
	}, err
}

// serveFile audits every request, because any range reveals a part of the meeting.
func (s *Routes) serveFile(c *webapi.Call) (any, error) {
	name := c.R.PathValue("name")
	err := s.serveOrExport(c, name, Hosts)
	if err != errNoFile {
		s.API.Audit(c, "GET /files/"+name, err)
	}
	return webapi.Written, err
}

func (s *Routes) serveOrExport(c *webapi.Call, name string, who Readers) error {
	if item, ok := strings.CutSuffix(name, ".odt"); ok {
		return fileFailure(s.export(c, item, who))
	}
	return fileFailure(s.Recordings.Serve(c, name, who))
}

func (s *Routes) deleteFile(c *webapi.Call) (any, error) {
	item := c.R.PathValue("item")
	if err := s.deleteEditions(c.Room, item); err != nil {
		return nil, err
	}
	before := s.Files.List(c.Room)
	if err := s.Files.Delete(c.Room, item); err != nil {
		return nil, fileFailure(err)
	}
	for _, f := range before {
		if files.Item(f) == item && f.Kind == filespb.Kind_RECORDING && !s.continues(f, before) {
			s.Files.DiscardRest(f)
		}
	}
	c.Setting = item
	return nil, nil
}

// continues reports whether the host can see that a file's recording is still producing another part.
func (s *Routes) continues(f *filespb.File, stored []*filespb.File) bool {
	id := files.EgressID(f) // a file that a scan has found can belong to any recording
	inProgress := func(item Item) bool { return item.State == recording || item.State == processing }
	for _, info := range s.Egress(&livekit.ListEgressRequest{RoomName: f.Room, Active: true}).GetItems() {
		producing := Running(info) || slices.ContainsFunc(unfinished(info, stored), inProgress)
		if producing && (id == "" || id == info.EgressId) {
			return true
		}
	}
	return false
}

func (s *Routes) retryMinutes(c *webapi.Call) (any, error) {
	return nil, fileFailure(s.Files.Retry(c.Ctx, c.Room, c.R.PathValue("item")))
}

func fileFailure(err error) error {
	switch status.Code(err) {
	case codes.NotFound:
		return errNoFile
	case codes.PermissionDenied:
		return webapi.Fail(http.StatusForbidden, "other_region", status.Convert(err).Message())
	}
	return err
}
