package meet

import (
	"context"
	"sync"
	"time"

	"maille/node/api"
	"maille/node/blob"
	"maille/node/config"
	"maille/node/document"
	"maille/node/feature"
	"maille/node/files"
	"maille/node/meet/activity"
	"maille/node/meet/admission"
	"maille/node/meet/attachments"
	"maille/node/meet/attendance"
	"maille/node/meet/chat"
	"maille/node/meet/controls"
	"maille/node/meet/council"
	"maille/node/meet/directory"
	"maille/node/meet/groups"
	"maille/node/meet/helpdesk"
	"maille/node/meet/polls"
	"maille/node/meet/recordings"
	"maille/node/meet/streaming"
	"maille/node/meet/users"
	"maille/node/meet/webapi"
	"maille/node/minutes"
	"maille/node/quality/sessions"
	"maille/node/subtitles"
	"maille/node/web"
	"maille/proto/livekit"
)

// HomePath is the service's home page.
const HomePath = webapi.HomePath

// Options holds what the service needs from other parts of the node.
type Options struct {
	// Regions lists the nodes to which the page may connect.
	Regions func() []web.Region
	// AutoCreates reports whether a join can open a room.
	AutoCreates func(room string) bool
	// Fits reports whether the quotas allow a room.
	Fits        func(room string) bool
	Transcriber *subtitles.Service
	Minutes     *minutes.Service
	Files       *files.Service
	History     *sessions.Service
	Blobs       *blob.Service
	// Roster returns the participants of a room that is open on this node, or none.
	Roster func(room string) []*livekit.ParticipantInfo
	// Recordings is like ListEgress. It reads only memory, so pages may poll it.
	Recordings func(*livekit.ListEgressRequest) *livekit.ListEgressResponse
	// CheckPauses is egress.Service.CheckPauses.
	CheckPauses func(selects func(room string) bool) (paused []string)
	// CatchUp waits briefly until this node has applied the Raft leader's log, and reports whether it has.
	CatchUp func(context.Context) bool
	// Audit writes a host's action to the audit log.
	Audit func(api.Call)
}

// Service is the meeting service of one node. It connects the parts, and manages the meetings themselves.
type Service struct {
	deps  feature.Deps
	api   *webapi.Router
	cfg   config.Meetings
	opts  Options
	users *users.Registry
	desk  *helpdesk.Desk

	admission   *admission.Service
	controls    *controls.Service
	chat        *chat.Service
	attachments *attachments.Service
	files       *recordings.Routes
	attendance  *attendance.Service
	groups      *groups.Service
	polls       *polls.Service
	councils    *council.Service
	streams     *streaming.Service
	activities  []activity.Activity // all of the above from chat on

	started time.Time
	ctx     context.Context // canceled by Close
	cancel  context.CancelFunc
	wg      sync.WaitGroup
}

// Admission returns the part that joins ask.
func (s *Service) Admission() *admission.Service { return s.admission }

// Phones implements sip.Meetings.
type Phones struct {
	*admission.Service
	groups.Helpline
	polls.Keypad
}

// Phones returns the parts that phone calls ask.
func (s *Service) Phones() Phones { return Phones{s.admission, s.groups.Helpline(), s.polls.Keypad()} }

// Votes is polls.Service.Results.
func (s *Service) Votes(room string, from, to time.Time) []document.Vote {
	return s.polls.Results(room, from, to)
}

// HelpDesk returns the operators' view of users and their calls.
func (s *Service) HelpDesk() *helpdesk.Desk { return s.desk }

// OwnsRecording reports whether a recording belongs to the hosts of a meeting.
func (s *Service) OwnsRecording(info *livekit.EgressInfo) bool { return s.files.OwnsRecording(info) }

// OutlastsEmptyRoom reports whether the hosts' recording or stream must continue, because everyone is in the groups.
func (s *Service) OutlastsEmptyRoom(info *livekit.EgressInfo) bool {
	return s.AwaitsGroups(info.RoomName) && (s.OwnsRecording(info) || s.streams.IsOwn(info))
}

// StreamPause is streaming.Service.Pause.
func (s *Service) StreamPause(room string) time.Duration { return s.streams.Pause(room) }

// Describe is recordings.Routes.Describe.
func (s *Service) Describe(room string, started time.Time) document.Meeting {
	return s.files.Describe(room, started)
}

// Start starts the background work.
func (s *Service) Start() {
	s.deps.Faults.Loop(s.ctx, &s.wg, "meeting controls", func() { s.controls.Enforce(s.ctx, &s.wg) })
	s.polls.Start(s.ctx, &s.wg)
	s.deps.Faults.Loop(s.ctx, &s.wg, "chat archive", func() { s.chat.Save(s.ctx) })
	s.deps.Faults.Loop(s.ctx, &s.wg, "chat restore", func() { s.chat.Restore(s.ctx) })
	s.repeat("chat expiry", chat.SweepInterval, func(time.Time) { s.chat.Sweep() })
	s.repeat("attachment expiry", attachments.SweepInterval, func(time.Time) { s.attachments.Sweep() })
	s.repeat("deferred users", users.RetryInterval, func(time.Time) { s.users.Retry(s.ctx, s.opts.CatchUp, s.api.Checker.SignIn.Ended) })
	s.repeat("attachment records", attachments.SyncInterval, func(time.Time) { s.attachments.Sync(s.ctx) })
	s.repeat("meeting expiry", directory.PurgeInterval, s.purge)
}

func (s *Service) repeat(name string, interval time.Duration, fn func(now time.Time)) {
	s.deps.Faults.Loop(s.ctx, &s.wg, name, func() {
		tick := time.NewTicker(interval)
		defer tick.Stop()
		for {
			select {
			case <-s.ctx.Done():
				return
			case now := <-tick.C:
				fn(now)
			}
		}
	})
}

// Close stops the background work.
func (s *Service) Close() error {
	s.cancel()
	s.wg.Wait()
	return nil
}
