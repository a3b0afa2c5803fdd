package telemetry

import (
	"bytes"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"time"

	"maille/mesh/view"
	"maille/node/telemetry/metrics"
	"maille/placement/policy"
)

// loadInterval is how often a node gathers its metrics and advertises its load.
const loadInterval = 2 * time.Second

// cpuWindow is the time over which CPU usage is averaged.
const cpuWindow = 10 * time.Second

func (s *Service) reportLoad() {
	tick := time.NewTicker(loadInterval)
	defer tick.Stop()
	cpu := s.cfg.CPU
	if cpu == nil {
		cpu = new(cpuMeter).usage
	}
	before, at := s.mediaBytes(), time.Now()
	load := view.Load{CPU: cpu(), Bandwidth: float64(s.cfg.Config.BandwidthMbit) * mbit}
	if load.Bandwidth == 0 {
		load.Bandwidth = interfaceSpeed("/sys/class/net")
	}
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-tick.C:
		}
		if s.disk.due(time.Now()) {
			s.wg.Go(s.disk.check)
		}
		sum := s.gather()
		// Smooth the CPU usage, so that the short bursts caused by joins and keyframes do not send participants to
		// another node.
		load.CPU += (cpu() - load.CPU) * float64(loadInterval) / float64(cpuWindow)
		load.Rooms, load.Participants = sum.Rooms, sum.Participants
		load.Tracks = sum.Published.Audio + sum.Published.Video
		media, now := s.mediaBytes(), time.Now()
		if seconds := now.Sub(at).Seconds(); seconds > 0 {
			load.BitsIn = float64(media.in-before.in) * 8 / seconds
			load.BitsOut = float64(media.out-before.out) * 8 / seconds
		}
		before, at = media, now
		load.Busy = policy.Busy(load, load.Busy)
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

// cpuMeter measures the process's CPU usage as a fraction of GOMAXPROCS. It reports 0 on systems other than Linux.
type cpuMeter struct {
	ticks uint64
	at    time.Time
}

// ticksPerSecond is USER_HZ, the unit of CPU times in /proc. It is 100 on all platforms.
const ticksPerSecond = 100

func (p *cpuMeter) usage() float64 {
	ticks, now := processTicks(), time.Now()
	elapsed := now.Sub(p.at).Seconds() * ticksPerSecond * float64(runtime.GOMAXPROCS(0))
	used := float64(ticks - p.ticks)
	first := p.at.IsZero()
	p.ticks, p.at = ticks, now
	if first || elapsed <= 0 {
		return 0
	}
	return min(1, used/elapsed)
}

// processTicks returns the sum of utime and stime, fields 14 and 15 of /proc/self/stat. Field 2, the process name, may
// contain spaces and ends at the last parenthesis.
func processTicks() (sum uint64) {
	b, err := os.ReadFile("/proc/self/stat")
	if err != nil {
		return 0
	}
	fields := bytes.Fields(b[bytes.LastIndexByte(b, ')')+1:])
	for _, i := range []int{11, 12} {
		if i < len(fields) {
			n, _ := strconv.ParseUint(string(fields[i]), 10, 64)
			sum += n
		}
	}
	return sum
}
