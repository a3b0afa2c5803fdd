package telemetry

import (
	"sync/atomic"
	"time"

	"maille/node/limits/overload"
	"maille/node/telemetry/metrics"
	adminpb "maille/proto/admin"
	"maille/relay/link"
)

const (
	// idleSampleInterval replaces overload.SampleInterval on a node that sends no media, to save wake-ups.
	idleSampleInterval = time.Second
	// datagramOverhead is the size of the IPv4 and UDP headers, in bytes.
	datagramOverhead = 28
)

// shedStats holds the metrics of controlShedding, in nanoseconds.
type shedStats struct {
	wait    atomic.Int64
	visible [overload.Bandwidth + 1]atomic.Int64 // time at overload.ShedFrameRate or above, by cause
}

// controlShedding samples the packet path and sets the shed level, until Close is called. It is separate from
// reportLoad, which waits for the rooms.
func (s *Service) controlShedding() {
	timer := time.NewTimer(overload.SampleInterval)
	defer timer.Stop()
	var shedder overload.Shedder
	var stalls overload.StallMeter
	var links linkTraffic
	var logged overload.Shed
	for at, bandwidth := time.Now(), s.bandwidth(); ; {
		select {
		case <-s.ctx.Done():
			return
		case due := <-timer.C:
			s.cfg.Overload.SetStall(stalls.Add(due, time.Now()))
		}
		timer.Reset(overload.SampleInterval)
		media, ok := s.cfg.Pressure()
		if !ok {
			continue
		}
		sample := overload.Sample{Elapsed: time.Since(at), Wait: media.Wait}
		at = at.Add(sample.Elapsed)
		sample.Busy = min(float64(media.Busy)/float64(sample.Elapsed), 1)
		if s.cfg.PacketWait != nil {
			sample.Wait = s.cfg.PacketWait()
		}
		if bandwidth > 0 {
			bytes := media.Bytes + media.Packets*datagramOverhead + links.sent(s.mesh.Sessions())
			sample.Traffic = float64(bytes) * 8 / sample.Elapsed.Seconds() / bandwidth
		}
		if before := s.cfg.Overload.Shedding(); before.Level >= overload.ShedFrameRate {
			s.shed.visible[before.Cause].Add(int64(sample.Elapsed))
		}
		now := shedder.Add(sample)
		s.shed.wait.Store(int64(sample.Wait))
		s.cfg.Overload.SetWait(sample.Wait)
		s.cfg.Overload.SetShedding(now)
		logged = s.logShedding(now, logged)
		if now.Level == overload.ShedNothing && sample.Wait == 0 && media.Packets == 0 {
			timer.Reset(idleSampleInterval)
		}
	}
}

// logShedding logs each new maximum of the level, and the end of shedding. It returns the maximum.
func (s *Service) logShedding(now overload.Shedding, highest overload.Shed) overload.Shed {
	switch {
	case now.Level > highest:
		s.cfg.Log.Warn("the node "+describeShedding(now), "shed_level", int(now.Level))
	case now.Level == overload.ShedNothing && highest != overload.ShedNothing:
		s.cfg.Log.Info("the node no longer sheds load")
	default:
		return highest
	}
	return now.Level
}

// linkTraffic holds the bytes that each link session had sent at the previous sample.
type linkTraffic struct{ before map[*link.Session]uint64 }

// sent returns the bytes sent since the previous call.
func (l *linkTraffic) sent(sessions []*link.Session) (bytes uint64) {
	now := make(map[*link.Session]uint64, len(sessions))
	for _, session := range sessions {
		t := session.Sent()
		now[session] = t.Bytes + t.Datagrams*datagramOverhead
		bytes += now[session] - l.before[session]
	}
	l.before = now
	return bytes
}

// bandwidth returns the node's capacity in bit/s, or 0 if it is unknown.
func (s *Service) bandwidth() float64 {
	if configured := s.cfg.Config.BandwidthMbit; configured != 0 {
		return float64(configured) * mbit
	}
	return interfaceSpeed("/sys/class/net")
}

func describeShedding(s overload.Shedding) string {
	resource := "CPU"
	if s.Cause == overload.Bandwidth {
		resource = "bandwidth"
	}
	return "is short of " + resource + " and sheds load: it " + s.Level.Description()
}

func (s *Service) shedProblems() []*adminpb.Problem {
	now, next := s.cfg.Overload.Shedding(), "add a node to its region, give it more CPU, or stop other processes on its machine"
	switch {
	case now.Level == overload.ShedNothing:
		return nil
	case now.Cause == overload.Bandwidth:
		next = "add a node to its region, or raise bandwidth_mbit if its network can carry more"
	}
	return []*adminpb.Problem{{Urgent: now.Level >= overload.ShedThumbnails, Node: s.cfg.Config.Name, Text: describeShedding(now), Next: next}}
}

func (s *Service) shedMetrics() metrics.Shed {
	out := metrics.Shed{Level: int(s.cfg.Overload.Shedding().Level), Wait: time.Duration(s.shed.wait.Load()), Visible: make(map[string]time.Duration)}
	for _, cause := range []overload.Cause{overload.CPU, overload.Bandwidth} {
		out.Visible[cause.String()] = time.Duration(s.shed.visible[cause].Load())
	}
	return out
}
