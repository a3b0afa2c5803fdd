package rtc

import (
	"sync/atomic"
	"time"

	"maille/relay"
)

// Ratio counts how many of a total of packets were affected by something.
type Ratio struct{ Part, Total int64 }

// Add adds to both counts.
func (r *Ratio) Add(part, total int64) { r.Part, r.Total = r.Part+part, r.Total+total }

// Share returns the ratio from 0 to 1, or 0 if Total is below minTotal.
func (r Ratio) Share(minTotal int64) float32 {
	if r.Total < max(minTotal, 1) {
		return 0
	}
	return min(max(float32(r.Part)/float32(r.Total), 0), 1)
}

type ratioCounter struct{ part, total atomic.Int64 }

func (c *ratioCounter) add(part, total int64) {
	if part != 0 {
		c.part.Add(part)
	}
	c.total.Add(total)
}

func (c *ratioCounter) take() Ratio { return Ratio{c.part.Swap(0), c.total.Swap(0)} }

// readings accumulates what ReadUplink and ReadDownlink return.
type readings struct {
	uplinkLoss           ratioCounter
	uplinkCongested      atomic.Int64 // nanoseconds
	uplinkBytes          atomic.Uint64
	reportedLoss         ratioCounter // of the streams without transport-cc
	audioGaps            atomic.Int64
	sentBytes, sentAudio atomic.Uint64 // totals at the last ReadDownlink
}

// UplinkReading describes the media that a client sent during an interval.
type UplinkReading struct {
	Bytes uint64 // including all headers
	// Loss counts packets before retransmission.
	Loss Ratio
	// Congested is the time with a standing queue, or with the rate limit that drains one.
	Congested time.Duration
}

// ReadUplink returns the reading since the previous call.
func (p *Peer) ReadUplink() UplinkReading {
	r := &p.readings
	return UplinkReading{Bytes: r.uplinkBytes.Swap(0), Loss: r.uplinkLoss.take(), Congested: time.Duration(r.uplinkCongested.Swap(0))}
}

// DownlinkReading describes the media that a client was sent during an interval.
type DownlinkReading struct {
	RTT   time.Duration // the mean; 0 if it was not measured
	Bytes uint64        // including all headers, but not retransmissions and padding
	// Loss counts the packets that were lost after this node had sent them, before retransmission.
	Loss Ratio
	// AudioGaps counts the audio packets that never reached this node.
	AudioGaps Ratio
	// Estimate is that of Bandwidth. Limited is true if congestion, and not just the initial ramp-up, reduces video.
	Estimate float64
	Limited  bool
}

// ReadDownlink returns the reading since the previous call.
func (p *Peer) ReadDownlink() DownlinkReading {
	for _, s := range p.Awake {
		locked(&s.mu, s.countTraffic)
	}
	var bytes uint64
	for kind := range p.traffic {
		bytes += p.traffic[kind].payload.Load() + p.traffic[kind].packets.Load()*packetOverhead
	}
	r, bandwidth := &p.readings, p.Bandwidth()
	audio, gaps := p.traffic[relay.Audio].packets.Load(), r.audioGaps.Swap(0)
	out := DownlinkReading{
		RTT: p.transport.meter.takeMean(), Bytes: bytes - r.sentBytes.Swap(bytes), Loss: r.reportedLoss.take(),
		AudioGaps: Ratio{gaps, gaps + int64(audio-r.sentAudio.Swap(audio))}, Estimate: bandwidth.Estimate,
	}
	if sender := p.path.sender.Load(); sender != nil {
		locked(&p.path.mu, func() {
			out.Loss.Add(sender.TakeLoss())
			out.Limited = bandwidth.Short && sender.Narrow() && !sender.Silent()
		})
	}
	return out
}

// gapTimeout is how long after a gap in the outgoing sequence numbers the client may first report or NACK it.
const gapTimeout = int64(time.Second)

// noteGap records that the node has skipped n sequence numbers because it lacks their packets, or has filled a gap if n
// is negative. The caller holds mu.
func (s *Subscriber) noteGap(n, now int64) {
	s.state().gapUntil = now + gapTimeout
	if !s.out.video {
		s.peer.readings.audioGaps.Add(n)
	}
}

// countReport counts the loss between two receiver reports. A client also reports the packets that were lost before
// they reached this node, so an interval with such a gap says nothing about its downlink. The caller holds mu.
func (s *Subscriber) countReport(before, latest ReceiverReport) {
	a, b := s.active, s.bound.Load()
	if a == nil || b == nil || b.ids.TransportCC != 0 {
		return
	}
	expected, resent := int64(int16(latest.Highest-before.Highest)), a.nacksAnswered
	if a.nacksAnswered = 0; before.At == 0 || before.At < a.gapUntil || expected <= 0 {
		return
	}
	// Without RTX, the client counts a retransmitted packet as received.
	if lost := expected * int64(latest.Fraction) / 256; lost >= resent {
		s.peer.readings.reportedLoss.add(lost, expected)
	} else {
		s.peer.readings.reportedLoss.add(resent, expected+resent)
	}
}

// Layers returns the spatial layer that the client wants of a video, and the one that it is sent. Each is -1 for none.
func (s *Subscriber) Layers() (wanted, sent int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.out.requested.Paused {
		return -1, -1
	}
	if wanted = int(s.out.requested.Spatial); len(s.down.Declared) > 0 {
		wanted = min(wanted, len(s.down.Declared)-1)
	}
	return wanted, s.out.spatial()
}

// Sending reports whether the subscription has sent a packet in the last few seconds.
func (s *Subscriber) Sending() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.out.idle(s.peer.engine.now())
}

// TrackID returns the ID of the relay track that is sent, which is not Down.Sid for a backup codec.
func (s *Subscriber) TrackID() relay.TrackID {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.track.ID()
}
