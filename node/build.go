package node

import (
	"context"
	"log/slog"
	"net/http"
	"net/netip"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/protobuf/proto"

	"maille/node/admin"
	"maille/node/agent"
	"maille/node/api"
	"maille/node/audit"
	"maille/node/auth/keys"
	"maille/node/blob"
	"maille/node/clientaddr"
	"maille/node/cluster"
	"maille/node/cutover"
	"maille/node/document"
	"maille/node/egress"
	"maille/node/feature"
	"maille/node/files"
	"maille/node/health"
	"maille/node/https"
	"maille/node/ingress"
	"maille/node/join"
	"maille/node/limits/destination"
	"maille/node/limits/overload"
	"maille/node/limits/rejection"
	"maille/node/meet"
	"maille/node/minutes"
	"maille/node/quality"
	"maille/node/quality/connevent"
	"maille/node/quality/label"
	"maille/node/quality/monthly"
	"maille/node/quality/sessions"
	"maille/node/room"
	"maille/node/rooms"
	"maille/node/rooms/lifecycle"
	"maille/node/rtc"
	"maille/node/scalein"
	"maille/node/signal"
	"maille/node/sip"
	"maille/node/standalone"
	"maille/node/steering/fallback"
	"maille/node/steering/nearest"
	"maille/node/steering/rebalance"
	"maille/node/store"
	"maille/node/store/legacy"
	"maille/node/subtitles"
	"maille/node/telemetry"
	"maille/node/telemetry/metrics"
	"maille/node/telemetry/traces"
	"maille/node/telemetry/traces/export"
	"maille/node/transcripts"
	"maille/node/trends"
	"maille/node/turn"
	"maille/node/webhook"
	"maille/node/whip"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
	transcribepb "maille/proto/transcribe"
	"maille/relay"
	"maille/relay/fault"
)

// build creates the parts of a node in dependency order. A part may use the parts created before it, and is closed
// before them.
func (b *builder) build() (*Node, error) {
	if err := b.buildCore(); err != nil {
		return nil, err
	}

	b.scaleIn = scalein.New(b.deps, scalein.Config{Elastic: b.opts.Identity.Self().Credential != "", Voter: b.mesh.IsVoter})
	b.keep(b.scaleIn, standalone.New(b.deps, b.mesh))
	auditLog := add(b, audit.New)
	b.history = add(b, sessions.New)
	add(b, quality.New)
	b.trends = add(b, trends.New)
	b.usage = add(b, monthly.New)
	webhooks := add(b, webhook.New)
	add(b, func(d feature.Deps) (*legacy.Importer, error) {
		return legacy.NewImporter(legacy.Config{File: b.legacy, Cluster: d.Cluster, Raft: d.Raft, Store: d.Store, Outbox: webhooks, Log: d.Log}), nil
	})
	b.keep(onClose(func() { b.leaving.Store(true) })) // runs after egress has closed, so that its shutdown warnings are not demoted
	b.blobs = blob.New(b.deps, b.spareBandwidth)
	b.keep(b.blobs)
	b.files = add(b, func(d feature.Deps) (*files.Service, error) { return files.New(d, b.blobs) })
	recorder := add(b, func(d feature.Deps) (*egress.Service, error) { return egress.New(d, b.blobs, b.files) })
	agents := add(b, agent.New)
	b.buildSpeech(agents, recorder)
	phone := add(b, sip.New)
	streams := add(b, ingress.New)
	if b.deps.Config.Cutover.URL != "" {
		b.cutover = add(b, func(d feature.Deps) (*cutover.Service, error) { return cutover.New(d, b.rooms, agents, b.mesh.CatchUp) })
	}
	if b.err != nil {
		return nil, b.err
	}

	b.meetings = meet.New(b.deps, meet.Options{
		Regions: pageRegions(b.mesh), AutoCreates: b.rooms.AutoCreates, Fits: b.rooms.Fits,
		Transcriber: b.transcriber, Minutes: b.minutes, Files: b.files, Audit: auditLog.Called,
		Recordings: recorder.List, CheckPauses: recorder.CheckPauses, History: b.history, CatchUp: b.mesh.CatchUp,
		Blobs: b.blobs, Roster: b.roster,
	})
	b.keep(b.meetings)
	phone.UseMeetings(b.meetings.Phones())
	if b.deps.Config.Cutover.SIP != "" {
		phone.UseUpstream(b.cutover)
	}
	b.rooms.KeepsOpen = b.meetings.AwaitsGroups
	b.usage.ChangesRoom = b.meetings.BelongsElsewhere
	if b.opts.SkipComposition {
		recorder.SkipComposition()
	}
	recorder.ResumeAfterRestart(b.meetings.OwnsRecording)
	recorder.ContinueWhileEmpty(b.meetings.OutlastsEmptyRoom)
	recorder.PauseLiveFor(b.meetings.StreamPause)
	n, err := b.buildFrontend(auditLog, agents, streams.AdmitWHIP)
	if err != nil {
		return nil, err
	}
	return n, b.mesh.Start(b.keyring.InitialGossipKeys())
}

// builder holds the dependencies that the parts of a node share while they are being built.
type builder struct {
	opts    Options
	log     *slog.Logger
	leaving atomic.Bool // demotes warnings, because broken connections are expected during a shutdown
	faults  *fault.Monitor
	gate    overload.Gate
	cadence relay.Cadence
	parts   parts
	err     error // the first error that add encountered

	reconfigure applyConfig

	// These fields are set by buildCore.
	tracer      *export.Tracer
	mesh        *cluster.Mesh
	legacy      *legacy.File
	keyring     *keys.Keyring
	revocations *keys.Revocations
	engine      *rtc.Engine
	rooms       *rooms.Service
	https       *https.Service // nil without https.domain
	deps        feature.Deps

	history     *sessions.Service
	trends      *trends.Service
	usage       *monthly.Service
	transcriber *subtitles.Service
	minutes     *minutes.Service
	meetings    *meet.Service
	files       *files.Service
	blobs       *blob.Service
	scaleIn     *scalein.Service
	cutover     *cutover.Service // nil without cutover.url

	api *api.Handler // set by buildFrontend

	// Each part adds to these fields as it is built.
	sources  metrics.Sources
	methods  []map[string]api.Method
	problems []func() []*adminpb.Problem
}

func newBuilder(o Options) *builder {
	b := &builder{opts: o}
	b.opts.Config, b.reconfigure = o.Config.Reloadable()
	b.log = slog.New(telemetry.Calm(traces.Log(o.Log.Handler()), b.leaving.Load)).With("node", o.Config.Name)
	b.faults = fault.NewMonitor(b.log)
	for _, w := range o.Config.Warnings() {
		b.log.Warn("configuration", "warning", w)
	}
	return b
}

// keep appends already built parts to the node's list of parts.
func (b *builder) keep(p ...feature.Feature) { b.parts = append(b.parts, p...) }

// add builds a feature and appends it to the node's parts. Once a build has failed, add does nothing and returns the
// zero value.
func add[F feature.Feature](b *builder, build func(feature.Deps) (F, error)) (f F) {
	if b.err != nil {
		return f
	}
	if f, b.err = build(b.deps); b.err == nil {
		b.keep(f)
	}
	return f
}

// roster implements meet.Options.Roster.
func (b *builder) roster(name string) []*livekit.ParticipantInfo {
	r := b.rooms.Find(name)
	if r == nil {
		return nil
	}
	list, _ := r.API.ListParticipants(context.Background(), nil) // an incomplete list still has this node's
	return list.GetParticipants()
}

// buildSpeech builds the features that turn speech into subtitles, transcripts and minutes.
func (b *builder) buildSpeech(agents *agent.Service, recorder *egress.Service) {
	describe := func(room string, at time.Time) document.Meeting { return b.meetings.Describe(room, at) }
	stored := add(b, func(d feature.Deps) (*transcripts.Service, error) {
		return transcripts.New(d, transcripts.Parts{
			Enabled: subtitles.Enabled(d.Config.Transcribe), Blobs: b.blobs, Files: b.files, Recordings: recorder.List, Describe: describe,
			Running: func(h *transcribepb.Header) *transcribepb.Header { return b.transcriber.Running(h) },
		}), nil
	})
	b.minutes = add(b, func(d feature.Deps) (*minutes.Service, error) {
		return minutes.New(d, minutes.Parts{
			Files: b.files, Transcripts: stored, Describe: describe,
			Votes: func(room string, from, to time.Time) []document.Vote { return b.meetings.Votes(room, from, to) },
		}), nil
	})
	b.transcriber = add(b, func(d feature.Deps) (*subtitles.Service, error) {
		return subtitles.New(d, subtitles.Parts{Agents: agents, Files: b.files, Rooms: b.rooms.All, Transcripts: stored, Minutes: b.minutes})
	})
}

// spareBandwidth implements blob.Spare.
func (b *builder) spareBandwidth(node string) (rate float64, limited bool) {
	session := b.mesh.Session(node)
	if session == nil {
		return 0, false
	}
	stats := session.Stats()
	return stats.Cap - stats.Demand, stats.Cap > 0
}

// buildCore builds the core parts, which features access through feature.Deps.
func (b *builder) buildCore() (err error) {
	o, cfg, refused, events := b.opts, b.opts.Config, new(rejection.Counts), &feature.Events{Faults: b.faults}
	b.sources.Guards, b.sources.Features = refused.Snapshot, prometheus.NewRegistry()

	b.tracer, err = export.New(export.Config{Node: cfg.Name, Region: cfg.Region, Version: Version(), Exporter: o.Spans, Log: b.log})
	if err != nil {
		return err
	}
	b.keep(onClose(b.tracer.Close))
	if o.Spans != nil {
		b.sources.Traces = b.tracer.Stats
	}

	addresses, err := awaitAdvertised(o, b.log)
	if err != nil {
		return err
	}
	b.mesh, err = cluster.OpenMesh(cluster.MeshConfig{
		Config: cfg, Identity: o.Identity, Net: o.Net, Version: Version(), Address: addresses[0], Faults: b.faults, Log: b.log,
		Allow: admin.Allow, ServerOptions: b.tracer.ServerOptions(), DialOptions: export.DialOptions(), ClockOffset: o.ClockOffset,
		RaftDisk: o.RaftDisk, Cadence: &b.cadence,
	})
	if err != nil {
		return err
	}
	b.keep(b.mesh)

	entries, err := store.Open(store.Config{
		Cluster: b.mesh.Cluster(), Raft: b.mesh, Stored: b.mesh.Raft().Stored(), Path: filepath.Join(cfg.DataDir, "journal.db"),
		QuotaScale: int(cfg.StoreQuotaScale), Faults: b.faults, Log: b.log,
	})
	if err != nil {
		return err
	}
	b.keep(entries)
	if b.legacy, err = legacy.Load(cfg.DataDir, entries); err != nil {
		return err
	}
	b.keyring = keys.NewKeyring(keys.Config{Config: cfg, Mesh: b.mesh, Store: entries, Identity: o.Identity, Net: o.Net, Faults: b.faults, Log: b.log})
	b.revocations = keys.NewRevocations(keys.RevocationsConfig{
		Store: entries, Scopes: &cfg, Node: cfg.Name, Now: b.mesh.Cluster().AgreedNow, ShortLived: meet.IssuesTokens,
		Refused: refused, Log: b.log,
	})
	b.keep(b.keyring)

	reports, err := lifecycle.Open(lifecycle.Config{
		Config: cfg, Cluster: b.mesh.Cluster(), Raft: b.mesh, Stored: b.mesh.Raft().Stored(), Leader: b.mesh.Raft().Leader,
		Store: entries, Events: events, Faults: b.faults, Log: b.log,
	})
	if err != nil {
		return err
	}
	b.keep(reports)

	media, err := openMediaPorts(o, addresses, rtc.Config{
		Log: b.log, Refused: refused, Faults: b.faults, Overload: &b.gate, Cadence: &b.cadence, Shards: o.Shards,
	})
	if err != nil {
		return err
	}
	b.rooms = rooms.New(rooms.Config{
		Config: cfg, Version: CompatVersion, Mesh: b.mesh, Store: entries, Engine: media.engine,
		Keyring: b.keyring, Revocations: b.revocations, Events: reports.Sessions(), Refused: refused, Faults: b.faults, Overload: &b.gate, Log: b.log,
		Observe: events.PublishConnection,
	})
	b.engine = media.engine
	b.keep(media, b.rooms)
	b.problems, b.sources.RoomState = append(b.problems, b.rooms.Problems, b.keyring.Problems), b.rooms.StateUsage
	b.methods = append(b.methods, b.rooms.Routes())

	network := &clientaddr.ProxyProtocolNet{
		Net: o.Net, Ports: cfg.ProxyProtocolPorts(), Trusted: cfg.TrustsProxy, Refused: refused, Faults: b.faults,
		Log: b.log,
	}
	destinations := destination.Policy{Admin: cfg.Admin, Reloaded: func() (allow, deny []netip.Prefix) {
		lists := cfg.Current().Destinations
		return lists.Allow, lists.Deny
	}}
	b.deps = feature.Deps{
		Config: cfg, Log: b.log, Net: network, Addresses: addresses, Refused: refused,
		Faults: b.faults, Overload: &b.gate, Destinations: destinations,
		ServerInfo: &livekit.ServerInfo{Version: CompatVersion, Protocol: room.Protocol, Region: cfg.Region, NodeId: "ND_" + cfg.Name},
		Cluster:    b.mesh.Cluster(), Raft: b.mesh, Store: entries, Rooms: b.rooms, Events: events,
		Keys: b.keyring.Verifier(), Verify: b.revocations.APIVerifier(b.keyring.Verifier()),
		Encoders: overload.NewEncoders(cfg.Capacity.Encoders),
		HTTP:     http.NewServeMux(), RPC: b.mesh, Conn: b.mesh.Conn,
		API:      func(methods map[string]api.Method) { b.methods = append(b.methods, methods) },
		Problems: func(source func() []*adminpb.Problem) { b.problems = append(b.problems, source) },
		Metrics:  b.sources.Features.MustRegister,
		Export:   b.tracer.Summary,
		Call: func(ctx context.Context, method string, request proto.Message) (proto.Message, error) {
			return b.api.Call(ctx, method, request)
		},
	}

	if cfg.HTTPS.Domain != "" {
		if b.https = add(b, https.New); b.err != nil {
			return b.err
		}
	}
	if len(cfg.TURNURLs()) > 0 {
		siblings := turn.NewSiblings(b.deps, media.engine.Addresses)
		relay, err := turn.Open(b.deps, media.engine, b.https, siblings)
		if err != nil {
			return err
		}
		b.keep(siblings, relay)
	}
	return nil
}

// buildFrontend builds the parts that clients and operators connect to. They are built last so that they are closed
// first.
func (b *builder) buildFrontend(
	auditLog *audit.Service, agents *agent.Service, admit whip.AdmitFunc,
) (n *Node, err error) {
	o, d := b.opts, b.deps
	n = &Node{mesh: b.mesh, rooms: b.rooms, scaleIn: b.scaleIn, reloads: newReloader(d, o.LoadConfig, b.reconfigure, o.LogLevel)}

	moves := rebalance.New(d, b.mesh, b.rooms.All)
	b.keep(moves)
	fallbacks := fallback.New(d, b.rooms.Find)
	regions := nearest.New(d, b.mesh, b.rooms.Find)
	links := health.New(d, b.mesh, b.rooms.All)
	b.keep(fallbacks, regions, links)

	fields := api.NewFields(d.Log)
	b.sources.Store, b.sources.APIFields = d.Store, fields.Counts
	b.sources.ClientUnsent, b.sources.ClientFallbacks = b.engine.Unsent, b.engine.Media().Fallbacks
	b.sources.Sessions = func() int { return n.joins.Sessions() } // n.joins is built later, because it depends on telemetry
	n.telemetry = telemetry.New(telemetry.Config{
		Config: d.Config, Mesh: b.mesh, Rooms: b.rooms.All, Sources: b.sources, CPU: o.CPU, SetMemoryLimit: o.SetMemoryLimit,
		Pressure: b.engine.Media().Pressure, PacketWait: o.PacketWait, Rebalance: moves.Observe, Reach: fallbacks.Reach,
		Media: b.engine.Media().Load, Faults: d.Faults, Overload: d.Overload, Encoders: d.Encoders, Log: d.Log,
	})
	d.Problems(n.telemetry.Problems)
	n.drain = admin.NewDrain(d.Config, b.mesh, func() []feature.Drainer { return implementing[feature.Drainer](b.parts) }, d.Faults, d.Log)
	n.admin = admin.New(admin.Config{
		Config: d.Config, Identity: o.Identity, Operator: o.Operator, Net: o.Net, Mesh: b.mesh, Store: d.Store, Keyring: b.keyring, Rooms: b.rooms,
		Telemetry: n.telemetry, Drain: n.drain, Problems: b.problems, MeetingPage: demoPageURL(o), Log: d.Log, LogLevel: o.LogLevel,
		Audit: auditLog.Operated, Reload: n.Reload, History: b.history, Meetings: b.meetings, ExplainRegion: regions.Explain, Faults: d.Faults, Overload: d.Overload,
		Blobs: b.blobs, HelpDesk: b.meetings.HelpDesk(), CutOff: links.CutOff, ScaleIn: b.scaleIn, Cutover: b.cutover,
		Trends: b.trends.Report, Usage: b.usage.Report,
	})
	b.keep(n.telemetry, n.drain, n.admin)

	if n.operators, err = listenHTTP(o.Net, []string{d.Config.Admin}, n.admin.Server()); err != nil {
		return nil, err
	}
	b.keep(n.operators)
	if n.scrapers, err = listenMetrics(d, n.telemetry.Handler()); err != nil {
		return nil, err
	}
	b.keep(n.scrapers)
	if n.redirects, err = listenRedirect(d); err != nil {
		return nil, err
	}
	b.keep(n.redirects)

	d.HTTP.HandleFunc("/readyz", n.admin.Readyz)
	d.HTTP.Handle("/", meetingPage(o, d, b.mesh, n.telemetry.Stuck))
	n.api = api.New(api.Config{
		Verify: d.Verify, Services: b.methods, Node: d.Config, Faults: d.Faults, Log: d.Log,
		Called: auditLog.Called, Refused: auditLog.CallRefused,
		Fields: fields, CheckAutoEgress: egress.CheckAuto, CheckRoom: meet.CheckRoomCall, Router: b.cutover.Router(),
	})
	b.api = n.api
	if n.clients, err = listenClients(d, n.api, b.https, b.cutover); err != nil {
		return nil, err
	}
	b.keep(n.clients)

	joined := func(j *signal.Join, r *livekit.JoinResponse) {
		auditLog.Joined(j, r)
		fields.Token(j.Claims)
	}
	denied := func(denial signal.Denial) {
		auditLog.Denied(denial)
		if j := denial.Join; j != nil && !j.Reconnect {
			j = new(*j) // a room may still be reading it
			label.Assign(&d.Config, j, "")
			regions := rooms.Settings(d.Config.Current().Room, rooms.TokenConfiguration(j.Claims)).AllowedRegions
			d.Events.PublishConnection(connevent.Event{Kind: connevent.Refused, At: time.Now(), Join: j, Regions: regions, Reason: denial.Reason})
		}
	}
	// The join service is added after the HTTP ports, so it closes before they wait for open requests. Proxied clients
	// therefore reconnect immediately.
	n.joins = join.New(join.Config{
		Config: d.Config, Mesh: b.mesh, Rooms: b.rooms, Verifier: d.Keys, Revocations: b.revocations,
		HTTP: d.HTTP, Tracer: b.tracer, Refused: d.Refused, Faults: d.Faults, Overload: d.Overload, Log: d.Log,
		Answered: n.telemetry.JoinAnswered, Rejected: n.telemetry.JoinRejected, Joined: joined, Denied: denied,
		Agents: agents, Meetings: b.meetings.Admission(), Links: links, Fallbacks: fallbacks, Regions: regions,
	})
	b.keep(whip.Register(d, whip.Config{
		Host: n.joins, Codecs: rtc.Codecs(), Publishable: rtc.EnabledCodecs(d.Config.Current().Room.EnabledCodecs),
		Answered: n.telemetry.JoinAnswered, Refused: n.telemetry.JoinRejected,
		Joined: joined, Denied: denied, Admit: admit,
	}, b.tracer.Handler), n.joins)

	n.parts = b.parts
	return n, nil
}
