package meet

import (
	"context"
	"time"

	"maille/node/api"
	"maille/node/config"
	"maille/node/feature"
	"maille/node/files"
	"maille/node/limits/destination"
	"maille/node/meet/activity"
	"maille/node/meet/admission"
	"maille/node/meet/attachments"
	"maille/node/meet/attendance"
	"maille/node/meet/brand"
	"maille/node/meet/chat"
	"maille/node/meet/controls"
	"maille/node/meet/council"
	"maille/node/meet/credentials"
	"maille/node/meet/decisions"
	"maille/node/meet/directory"
	"maille/node/meet/groups"
	"maille/node/meet/helpdesk"
	"maille/node/meet/polls"
	"maille/node/meet/recordings"
	"maille/node/meet/signin"
	"maille/node/meet/streaming"
	"maille/node/meet/users"
	"maille/node/meet/webapi"
	"maille/node/web"
	adminpb "maille/proto/admin"
	"maille/relay/fault"
)

// New registers the service. Where it is off, the node has no pages, but still enforces the hosts' decisions on the
// participants that other nodes send to it.
func New(d feature.Deps, o Options) *Service {
	s := &Service{deps: d, cfg: d.Config.Meetings, opts: o, started: time.Now()}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.users = users.Open(d.Store, s.linkLife())
	s.api = newRouter(&s.deps, func() bool { return o.CatchUp(s.ctx) }, o.Audit)
	s.api.Fits = o.Fits
	s.api.Directory.KeepWhile(s.hasRecords)
	s.api.ConfirmFeatures()

	rooms := webapi.Rooms{Call: d.Call, Faults: d.Faults, AutoCreates: o.AutoCreates}
	s.buildActivities(rooms)
	s.buildCall(rooms)
	s.buildRecords(rooms)
	s.serveDisconnects()

	o.Files.Manage(files.Manager{Retention: s.files.Retention, Deleted: s.files.Deleted, CatchUp: o.CatchUp})
	d.Events.Subscribe(s.observe)
	d.Events.SubscribeDepartures(s.observeDeparture)
	d.Events.SubscribeChat(s.chat.Record)
	d.Events.SubscribeConnections(s.observeConnection)
	d.Metrics(s.api.Metrics, s.attachments.Metrics())
	if s.cfg.On() {
		s.serve()
	}
	return s
}

// linkLife is how long an unused link lasts, and with it all that is prepared for its meeting.
func (s *Service) linkLife() time.Duration { return time.Duration(s.cfg.ExpiryDays) * day }

// retention is how long recordings are kept, and with them all other records of a meeting.
func (s *Service) retention() time.Duration { return time.Duration(s.cfg.RecordingRetentionDays) * day }

func newRouter(d *feature.Deps, catchUp func() bool, audit func(api.Call)) *webapi.Router {
	rt := webapi.NewRouter(webapi.Node{
		Config: &d.Config, Log: d.Log, Faults: d.Faults, Cluster: d.Cluster, Raft: d.Raft, HTTP: d.HTTP,
		Verify: d.Verify,
	})
	rt.Directory, rt.Decisions = directory.Open(d.Store), decisions.Open(d.Store, d.Cluster.AgreedNow)
	rt.Metrics, rt.CatchUp, rt.AuditLog = webapi.NewMetrics(), catchUp, audit
	signIn := signin.New(signin.Options{
		Config: &d.Config, Log: d.Log, Store: d.Store, HTTP: d.HTTP, Now: d.Cluster.Now, Origin: rt.Origin,
		Dial: destination.InUnit(d.Faults.Unit(fault.Service, nil), d.Net.DialContext),
	})
	rt.Checker = credentials.Checker{SignIn: signIn, UserPassLife: min(credentials.PassLife, d.Config.SignInLife())}
	rt.User, rt.Limits = signIn.User, webapi.NewLimits(d.Cluster.Now, rt.Metrics)
	return rt
}

// buildActivities builds what hosts can do with a meeting.
func (s *Service) buildActivities(rooms webapi.Rooms) {
	d, quorum := &s.deps, s.deps.Raft.Quorum
	s.groups = groups.New(s.api, rooms, s.users, groups.Options{Log: d.Log, Store: d.Store, PlanLife: s.linkLife()})
	s.councils = council.New(s.api, rooms, s.users, council.Options{Store: d.Store, Quorum: quorum, Life: s.linkLife()})
	s.polls = polls.New(s.api, rooms, s.councils, polls.Options{
		Log: d.Log, Faults: d.Faults, Cluster: d.Cluster, Store: d.Store, Quorum: quorum, DataDir: d.Config.DataDir,
		DraftLife: s.linkLife(), ResultLife: s.retention(),
	})
	s.streams = streaming.New(s.api, rooms, streaming.Options{
		Log: d.Log, Quorum: quorum, Servers: s.cfg.StreamServers, Cluster: d.Cluster,
		Egress: s.opts.Recordings, CheckPauses: s.opts.CheckPauses,
	})
}

// buildCall builds what every meeting uses. It needs the activities.
func (s *Service) buildCall(rooms webapi.Rooms) {
	d := &s.deps
	s.chat = chat.New(s.api, rooms, chat.Options{
		Config: &d.Config, Log: d.Log, Faults: d.Faults, Cluster: d.Cluster, Raft: d.Raft, Store: d.Store,
		Blobs: s.opts.Blobs, Roster: s.opts.Roster,
	})
	s.attachments = attachments.New(s.api, attachments.Options{
		Config: &d.Config, Log: d.Log, Faults: d.Faults, Cluster: d.Cluster, Raft: d.Raft, Store: d.Store,
		Blobs: s.opts.Blobs,
	})
	s.controls = controls.New(s.api, controls.Options{
		Log: d.Log, Faults: d.Faults, Node: d.Cluster.Self(), Quorum: d.Raft.Quorum, Rooms: rooms,
		Transcriber: s.opts.Transcriber, Close: s.closeRooms, Move: s.groups.Move, Occupied: s.occupied,
		PauseStreams: s.streams.ConfirmPause,
	})
	s.admission = admission.New(s.ctx, s.api, admission.Options{
		Config: &d.Config, Log: d.Log, Store: d.Store, Now: d.Cluster.Now, Keys: d.Keys, Rooms: rooms,
		Joining: s.controls.Watch,
	})
}

// buildRecords builds what remains of a meeting, and the operators' view of it. It needs the activities.
func (s *Service) buildRecords(rooms webapi.Rooms) {
	d, o := &s.deps, &s.opts
	s.attendance = attendance.New(s.api, rooms, attendance.Options{
		Log: d.Log, Store: d.Store, Now: d.Cluster.Now, Retention: s.retention(),
	})
	s.files = &recordings.Routes{
		API: s.api, Log: d.Log, Recordings: recordings.New(d.Call, o.Files, d.Faults), Files: o.Files,
		Transcriber: o.Transcriber, Minutes: o.Minutes, Quorum: d.Raft.Quorum, Egress: o.Recordings, HasAttendance: s.attendance.Exists,
		Offered: s.cfg.On(), RetentionDays: s.cfg.RecordingRetentionDays,
	}
	s.files.Open(d.Store)
	s.activities = []activity.Activity{s.chat, s.attachments, s.files, s.attendance, s.groups, s.polls, s.councils, s.streams}
	s.desk = &helpdesk.Desk{
		Directory: s.api.Directory, Users: s.users, SignIn: s.api.Checker.SignIn, History: o.History, Files: o.Files,
		Activities: s.activities, Call: d.Call, Delete: s.remove,
	}
}

func (s *Service) serve() {
	d := &s.deps
	s.api.Preflight(webapi.MeetingsPath + "/")
	ServePages(d.HTTP, web.Page(s.opts.Regions, Bundle))
	s.serveOwners()
	s.serveApplications()
	s.admission.Serve()
	s.controls.Serve()
	for _, a := range s.activities {
		a.Serve()
	}
	current := func() config.Meetings { return d.Config.Current().Meetings }
	brand.Serve(d.HTTP, current)
	d.Problems(s.api.Checker.SignIn.Problems)
	d.Problems(func() []*adminpb.Problem { return brand.Problems(d.Config.Name, current(), time.Now()) })
}
