package telemetry

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"maille/mesh/view"
	"maille/node/limits/overload"
	"maille/node/telemetry/metrics"
	"maille/placement/policy"
	"maille/relay/fault"
)

// loadInterval is how often a node gathers its metrics and advertises its load.
const loadInterval = 2 * time.Second

// cpuWindow is the time over which CPU usage is averaged.
const cpuWindow = 10 * time.Second

func (s *Service) reportLoad() {
	tick := time.NewTicker(loadInterval)
	defer tick.Stop()
	sample := s.sampler()
	sockets := socketLog{log: s.cfg.Log}
	var detector overload.Detector
	before, at := s.mediaBytes(), time.Now()
	load := view.Load{CPU: sample(at).CPU}
	bandwidth := s.bandwidth()
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-tick.C:
		}
		if s.disk.due(time.Now()) {
			fault.Critical(&s.wg, s.disk.check)
		}
		sockets.update(time.Now(), s.cfg.Sources.ClientUnsent(), s.cfg.Sources.ClientFallbacks())
		usage, shed := sample(time.Now()), s.cfg.Overload.Shedding()
		unshed := detector.Unshed(usage.Usage, shed.Level)
		// The gate is set before gathering, which waits for the rooms and is slow on an overloaded node.
		s.applyPressure(pressure{usage, detector.Add(unshed), s.pressure.Load().limit})
		sum := s.gather()
		// Smooth the CPU usage, so that the short bursts caused by joins and keyframes do not send participants to
		// another node.
		load.CPU += (s.placementCPU(unshed.CPU) - load.CPU) * float64(loadInterval) / float64(cpuWindow)
		load.Rooms, load.Participants = sum.Rooms, sum.Participants
		load.Tracks = sum.Published.Audio + sum.Published.Video
		media, now := s.mediaBytes(), time.Now()
		if seconds := now.Sub(at).Seconds(); seconds > 0 {
			load.BitsIn = float64(media.in-before.in) * 8 / seconds
			load.BitsOut = float64(media.out-before.out) * 8 / seconds
		}
		before, at = media, now
		if load.Bandwidth = bandwidth; shed.Cause == overload.Bandwidth {
			load.Bandwidth = min(bandwidth, max(load.BitsOut, 1)) // what shedding frees is not spare capacity
		}
		p := *s.pressure.Load()
		p.limit = reachedLimit(s.cfg.Config.Current().Limit, sum, load)
		s.applyPressure(p)
		load.Memory, load.Overload = usage.Memory, s.cfg.Overload.Level()
		load.Busy = policy.Busy(load, load.Busy)
		load.Cores, load.CPUPool = usage.Cores, usage.CPUPool
		load.Shedding = s.cfg.Rebalance(policy.Sample{Interval: loadInterval, Cores: usage.OwnCPU * usage.Cores, BitsOut: load.BitsOut})
		load.Reach = s.cfg.Reach()
		rtts := make(map[string]time.Duration)
		for _, session := range s.mesh.Sessions() {
			rtts[session.Peer()] = session.RTT()
		}
		s.mesh.Gossip().Measured(rtts)
		if err := s.mesh.Gossip().Update(func(m *view.Node) { m.Load = load }); err != nil {
			s.cfg.Log.Debug("failed to advertise the load", "err", err)
		}
	}
}

const mbit = 1e6

// interfaceSpeed returns the speed of the fastest network card in bit/s, or 0 if the kernel does not know it, as in
// most virtual machines. It skips interfaces without a device, such as bridges, tunnels and container interfaces.
func interfaceSpeed(sys string) (fastest float64) {
	names, _ := filepath.Glob(filepath.Join(sys, "*", "device")) // the pattern is valid
	for _, name := range names {
		b, err := os.ReadFile(filepath.Join(filepath.Dir(name), "speed"))
		if err != nil {
			continue // the interface is down
		}
		speed, _ := strconv.Atoi(strings.TrimSpace(string(b))) // -1 is unknown
		fastest = max(fastest, float64(speed)*mbit)
	}
	return fastest
}

// mediaBytes counts the media received from and sent to clients and other nodes.
type mediaBytes struct{ in, out uint64 }

func (s *Service) mediaBytes() (sum mediaBytes) {
	for key, c := range s.Totals() {
		switch key.Where {
		case metrics.Publication, metrics.LinkIn:
			sum.in += c.Bytes
		case metrics.Subscription, metrics.LinkOut:
			sum.out += c.Bytes
		}
	}
	return sum
}

// placementCPU returns the CPU load that placement sees. A saturated media shard delays its participants however idle
// the other cores are.
func (s *Service) placementCPU(average float64) float64 {
	busiest, _ := s.cfg.Media()
	return max(average, busiest)
}
