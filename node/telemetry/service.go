// Package telemetry monitors a node: it gathers the node's metrics, advertises its load, detects overload,
// checks its disk, and formats its log. Subpackage metrics defines the metrics, and subpackage traces instruments joins.
package telemetry

import (
	"context"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"maille/mesh/view"
	"maille/node/cluster"
	"maille/node/config"
	"maille/node/limits/overload"
	"maille/node/room"
	"maille/node/rtc/rtpio"
	"maille/node/telemetry/metrics"
	"maille/placement/policy"
	"maille/proto/livekit"
	"maille/relay/fault"
)

// Config configures a Service.
type Config struct {
	Config config.Config
	Mesh   *cluster.Mesh
	// Rooms returns the rooms that are open on this node.
	Rooms func() []*room.Room
	// Sources supplies the metrics of the node's other components. New adds the sources for rooms, links, Raft and
	// gossip.
	Sources metrics.Sources
	// CPU, PacketWait and SetMemoryLimit are the fields of node.Options.
	CPU            func() float64
	PacketWait     func() time.Duration
	SetMemoryLimit func(bytes int64)
	// Pressure is rtpio.Server.Pressure.
	Pressure func() (rtpio.Pressure, bool)
	// Rebalance is rebalance.Service.Observe.
	Rebalance func(policy.Sample) view.Shortage
	// Reach is fallback.Service.Reach.
	Reach func() view.Reach
	// Media reports the utilisation of the busiest media shard, and the number of loops that run the shards.
	Media    func() (busiest float64, loops int)
	Log      *slog.Logger
	Faults   *fault.Monitor
	Overload *overload.Gate
	Encoders *overload.Slots
}

// Service gathers a node's measurements every loadInterval. A scrape reads the latest values, so that it never waits for
// a room. It is safe for concurrent use.
type Service struct {
	cfg           Config
	mesh          *cluster.Mesh
	metrics       *metrics.Metrics
	disk          disk
	rooms         atomic.Pointer[metrics.Rooms]
	pressure      atomic.Pointer[pressure]
	shed          shedStats
	leaderChanges atomic.Uint64
	gatheredAt    atomic.Int64    // Unix nanoseconds; 0 until the first gather
	ctx           context.Context // canceled by Close
	cancel        context.CancelFunc
	wg            sync.WaitGroup

	mu     sync.Mutex // guards ledger
	ledger metrics.Ledger
}

// New returns a Service. Its Handler must not be called before the mesh has started.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, mesh: cfg.Mesh, disk: disk{dir: cfg.Config.DataDir, log: cfg.Log}}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.rooms.Store(new(metrics.Rooms))
	s.pressure.Store(new(pressure))
	sources := cfg.Sources
	sources.Panics, sources.Load = cfg.Faults.Counts, func() metrics.Load {
		p := s.pressure.Load()
		shard, loops := cfg.Media()
		advertised, _ := s.mesh.Members().Node(s.mesh.Self().Name)
		return metrics.Load{
			Shard: shard, Loops: loops, Shed: s.shedMetrics(), Utilisation: policy.Utilisation(advertised.Load),
			CPU: p.CPU, Memory: p.Memory, Level: max(p.level, cfg.Overload.Level()), Refused: cfg.Overload.Refused(),
			Encoders: cfg.Encoders.InUse(), EncoderLimit: cfg.Encoders.Limit(),
		}
	}
	sources.Rooms = func() metrics.Rooms { return *s.rooms.Load() }
	sources.OpenRooms = s.openRooms
	sources.Links, sources.Totals, sources.Raft, sources.Gossip = s.links, s.Totals, s.raft, s.gossip
	sources.Members = s.mesh.Members
	sources.Refused = func() map[string]uint64 { return s.mesh.Links().Refused() }
	sources.Unsent = func() map[string]uint64 { return s.mesh.Links().Unsent() }
	self := s.mesh.Self()
	s.metrics = metrics.New(metrics.Config{Node: self.Name, Region: self.Region, Version: self.Version, Sources: sources})
	return s
}

// Start starts the background measurements, which run until Close is called.
func (s *Service) Start() {
	s.cfg.Faults.Loop(s.ctx, &s.wg, "load report", s.reportLoad)
	s.cfg.Faults.Loop(s.ctx, &s.wg, "load shedding", s.controlShedding)
	s.cfg.Faults.Loop(s.ctx, &s.wg, "leader watch", s.watchLeader)
}

// Close waits for the Service's goroutines.
func (s *Service) Close() error {
	s.cancel()
	s.wg.Wait()
	return nil
}

// Handler serves /metrics.
func (s *Service) Handler() http.Handler { return s.metrics.Handler() }

// Disk returns the result of the last disk check: the free space in the data directory, in bytes, and the error message
// if the directory is not writable.
func (s *Service) Disk() (free uint64, failure string) { return s.disk.last() }

// JoinRejected counts a join that was rejected with an HTTP status.
func (s *Service) JoinRejected(status int) { s.metrics.Join(metrics.RefusedWith(status), 0) }

// JoinAnswered counts a join. The room's first response determines the outcome.
func (s *Service) JoinAnswered(first *livekit.SignalResponse, took time.Duration) {
	outcome := metrics.Left
	switch first.GetMessage().(type) {
	case *livekit.SignalResponse_Join:
		outcome = metrics.Joined
	case *livekit.SignalResponse_Reconnect:
		outcome = metrics.Resumed
	case *livekit.SignalResponse_Leave:
		outcome = metrics.Refused
	}
	s.metrics.Join(outcome, took)
}
