package meet

import (
	"context"
	"net/http"
	"sync"
	"time"

	"maille/node/api"
	"maille/node/config"
	"maille/node/feature"
	"maille/node/files"
	"maille/node/meet/brand"
	"maille/node/meet/directory"
	"maille/node/meet/helpdesk"
	"maille/node/meet/monthly"
	"maille/node/meet/recordings"
	"maille/node/meet/signin"
	"maille/node/meet/users"
	"maille/node/quality/connevent"
	"maille/node/quality/sessions"
	"maille/node/store"
	"maille/node/transcribe"
	"maille/node/web"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
	"maille/relay/leaky"
)

// Options holds what the service needs from other parts of the node.
type Options struct {
	// Regions lists the nodes to which the page may connect.
	Regions func() []web.Region
	// AutoCreates reports whether a join can open a room.
	AutoCreates func(room string) bool
	Transcriber *transcribe.Service
	Files       *files.Service
	History     *sessions.Service
	// Recordings is like ListEgress. It reads only memory, so pages may poll it.
	Recordings func(*livekit.ListEgressRequest) *livekit.ListEgressResponse
	// CatchUp waits briefly until this node has applied the Raft leader's log, and reports whether it has.
	CatchUp func(context.Context) bool
	// Audit writes a host's action to the audit log.
	Audit func(api.Call)
}

// Service is the meeting service of one node.
type Service struct {
	deps      feature.Deps
	cfg       config.Meetings
	opts      Options
	signIn    *signin.Service
	users     *users.Registry
	usage     *monthly.Counter
	desk      *helpdesk.Desk
	removed   *store.Table[*meetpb.Knock]
	chat      *store.Table[*meetpb.ChatMessage]
	visits    *store.Table[*meetpb.Visit]
	shares    *store.Table[*meetpb.Share]
	presence  presence
	user      func(*http.Request) *signin.User
	directory *directory.Directory
	decisions *decisions
	waiting   *waitingRooms
	freshness freshness
	watched   watchList
	metrics   *Metrics

	recordings *recordings.Service

	actions, writes leaky.Keyed

	ctx    context.Context // canceled by Close
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

// Rate limits of one node, in requests per second.
const (
	// Actions are limited per host, and per meeting and address for other participants. The burst is a show of hands
	// behind one NAT.
	actionRate  = 20
	actionBurst = 200
	// Writes go through Raft, and are limited per owner.
	writeRate  = 1
	writeBurst = 20
	// limiterSize is the number of clients that a limiter tracks.
	limiterSize = 50_000
)

// New registers the service. Where it is off, the node has no pages, but still enforces the hosts' decisions on the
// participants that other nodes send to it.
func New(d feature.Deps, o Options) *Service {
	s := &Service{
		deps: d, cfg: d.Config.Meetings, opts: o, metrics: NewMetrics(),
		directory: directory.Open(d.Store), decisions: openDecisions(d.Store, d.Cluster.Now), waiting: openWaitingRooms(d.Store),
		usage: monthly.Open(d.Store), removed: store.NewTable[*meetpb.Knock](d.Store, removedKind, nil),
		chat: store.NewTable[*meetpb.ChatMessage](d.Store, chatKind, nil), visits: openVisits(d.Store), shares: store.NewTable[*meetpb.Share](d.Store, shareKind, nil),
		actions: leaky.Keyed{Rate: actionRate, Burst: actionBurst, MaxKeys: limiterSize},
		writes:  leaky.Keyed{Rate: writeRate, Burst: writeBurst, MaxKeys: limiterSize},
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.signIn, s.users = signin.New(d, s.origin), users.Open(d.Store, time.Duration(s.cfg.ExpiryDays)*day)
	s.user = s.signIn.User
	s.desk = &helpdesk.Desk{Directory: s.directory, Users: s.users, SignIn: s.signIn, History: o.History, Files: o.Files, Call: d.Call, Delete: s.remove}
	s.recordings = recordings.New(d.Call, o.Files, d.Faults)
	o.Files.Manage(files.Manager{Retention: s.retention, Deleted: s.deleted, CatchUp: o.CatchUp})
	s.directory.Watch(s.watched.shardChanged)
	s.decisions.watch(s.watched.changed)
	d.Events.Subscribe(s.observe)
	d.Events.SubscribeConnections(func(e connevent.Event) {
		if _, ok := directory.MeetingID(e.Join.Room); ok {
			s.usage.Connection(e)
		}
	})
	d.Metrics(s.metrics)
	if s.cfg.On() {
		s.servePages()
		s.serveAPI()
		s.serveApplications()
		brand.Serve(d)
	}
	return s
}

// HelpDesk returns the operators' view of users and their calls.
func (s *Service) HelpDesk() *helpdesk.Desk { return s.desk }

// Start starts the background work.
func (s *Service) Start() {
	s.repeat("meeting controls", enforceInterval, s.enforceDue)
	s.repeat("meeting expiry", directory.PurgeInterval, s.purge)
	s.repeat("meeting usage", monthly.FlushInterval, func(time.Time) { _ = s.usage.Flush() }) // maille status reports a full quota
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
	return s.usage.Flush()
}

func (s *Service) now() time.Time { return s.deps.Cluster.Now() }
