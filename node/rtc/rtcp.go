package rtc

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/pion/rtcp"

	"maille/node/guard"
	"maille/node/rtc/rtpio"
	"maille/node/rtc/sdp"
	"maille/relay"
	"maille/relay/leaky"
)

const (
	// maxNacksPerDatagram limits the NACKed packets that are looked up per RTCP datagram and stream.
	maxNacksPerDatagram = 256
	// maxReported limits the streams per RTCP datagram. It is the number of report blocks that fit in one datagram.
	maxReported = 64
	// unknownReportRate limits the reports per second about unknown streams. Well-behaved clients send some for streams
	// that have just ended.
	unknownReportRate = 2 * sdp.MaxSectionsPerKind
)

// ReceiverReport is the client's latest receiver report for a subscription (RFC 3550 section 6.4.2).
type ReceiverReport struct {
	Fraction uint8  // fraction lost since the previous report, in units of 1/256
	Highest  uint32 // extended highest sequence number
	RTT      int64  // nanoseconds, 0 when unknown
	At       int64  // arrival time, on the same clock as Packet.Arrived
}

// streamFeedback is the feedback in one RTCP datagram about one outgoing stream.
type streamFeedback struct {
	ssrc     uint32
	nacks    []uint16
	keyframe bool
	report   *rtcp.ReceptionReport
	remb     float64 // the client's bandwidth estimate in bits per second; 0 if absent
}

// feedbacks holds the feedback in one datagram. Its memory is reused.
type feedbacks struct {
	streams  []streamFeedback
	overflow streamFeedback // absorbs streams beyond maxReported; never read
	unknown  leaky.Bucket
}

// of returns the feedback for a stream, valid until the next call.
func (f *feedbacks) of(ssrc uint32) *streamFeedback {
	n := len(f.streams)
	if i := slices.IndexFunc(f.streams, func(s streamFeedback) bool { return s.ssrc == ssrc }); i >= 0 {
		return &f.streams[i]
	} else if n == maxReported {
		return &f.overflow
	}
	f.streams = slices.Grow(f.streams, 1)[:n+1]
	f.streams[n] = streamFeedback{ssrc: ssrc, nacks: f.streams[n].nacks[:0]}
	return &f.streams[n]
}

// Control handles a compound RTCP packet from the client. It is never called concurrently.
func (p fromClient) Control(b []byte, at int64) {
	f := &p.feedbacks
	f.streams = f.streams[:0]
	for len(b) >= 8 && b[0]>>6 == 2 {
		size := 4 * (int(binary.BigEndian.Uint16(b[2:])) + 1)
		if size < 8 || size > len(b) {
			break
		}
		p.readControl(f, b[:size], at)
		b = b[size:]
	}
	for i := range f.streams {
		if s := p.bySSRC.get(f.streams[i].ssrc); s != nil {
			s.feedback(&f.streams[i])
		} else if !f.unknown.Take(1, at, unknownReportRate, 4*unknownReportRate) {
			p.refuse(guard.Stream)
			p.startClose(fmt.Errorf("%w: too many RTCP reports about unknown streams", ErrLimit))
			return
		}
	}
}

// readControl handles one packet of a compound packet. transport-cc feedback, the most frequent type, is passed on
// unparsed.
func (p *Peer) readControl(f *feedbacks, b []byte, at int64) {
	const header = 12 // includes the sender and media SSRCs
	if rtcp.PacketType(b[1]) == rtcp.TypeTransportSpecificFeedback && b[0]&0x1f == rtcp.FormatTCC && len(b) >= header {
		p.transportFeedback(b[header:])
		return
	}
	packets, err := rtcp.Unmarshal(b)
	if err != nil {
		return
	}
	switch m := packets[0].(type) {
	case *rtcp.ReceiverReport:
		f.reports(m.Reports)
	case *rtcp.SenderReport:
		p.clock(m.SSRC, relay.Clock{NTP: m.NTPTime, RTP: m.RTPTime, Arrived: at})
		f.reports(m.Reports)
	case *rtcp.TransportLayerNack:
		s := f.of(m.MediaSSRC)
		for _, pair := range m.Nacks {
			pair.Range(func(seq uint16) bool {
				if len(s.nacks) < maxNacksPerDatagram {
					s.nacks = append(s.nacks, seq)
				}
				return len(s.nacks) < maxNacksPerDatagram
			})
		}
	case *rtcp.PictureLossIndication:
		f.of(m.MediaSSRC).keyframe = true
	case *rtcp.FullIntraRequest:
		for _, entry := range m.FIR {
			f.of(entry.SSRC).keyframe = true
		}
	case *rtcp.ReceiverEstimatedMaximumBitrate:
		if b[17]&3|b[18]|b[19] == 0 {
			m.Bitrate = 1 // pion decodes a zero REMB as 8 Mbit/s
		}
		for _, ssrc := range m.SSRCs {
			f.of(ssrc).remb = float64(m.Bitrate)
		}
	}
}

func (f *feedbacks) reports(list []rtcp.ReceptionReport) {
	for i := range list {
		f.of(list[i].SSRC).report = &list[i]
	}
}

// clock records the mapping from a stream's RTP time to the client's NTP clock, taken from a sender report (RFC 3550
// section 6.4.1).
func (p *Peer) clock(ssrc uint32, c relay.Clock) {
	p.mu.Lock()
	var from *reader
	for r := range p.up.readers {
		if r.stream.SSRC == ssrc {
			from = r
		}
	}
	p.mu.Unlock()
	if from != nil {
		c.Spatial = from.encoding
		from.pub.track.Clock(c)
	}
}

func (p *Peer) sendControl(packets ...rtcp.Packet) {
	b, err := rtcp.Marshal(packets)
	if err != nil {
		p.log.Debug("rtcp", "err", err)
		return
	}
	p.media.Control(b)
}

func (p *Peer) sendNack(ssrc uint32, seqs []uint16) {
	p.sendControl(&rtcp.TransportLayerNack{MediaSSRC: ssrc, Nacks: rtcp.NackPairsFromSequenceNumbers(seqs)})
}

func (s *Subscriber) feedback(f *streamFeedback) {
	b := s.bound.Load()
	if b == nil || b.ssrc != f.ssrc { // ignore reports about the RTX stream
		return
	}
	now := s.peer.engine.now()
	if r := f.report; r != nil {
		now := &ReceiverReport{Fraction: r.FractionLost, Highest: r.LastSequenceNumber, RTT: s.roundTrip(now, r.LastSenderReport, r.Delay), At: now}
		s.peer.reportedLoss(s, b, s.report.Load(), now)
		s.report.Store(now)
		s.endPlayoutDelay(now)
	}
	if f.remb > 0 {
		s.peer.reportedEstimate(b, f.remb/8)
	}
	if f.keyframe {
		s.keyframes.Add(1)
		s.requestKeyframe()
	}
	if len(f.nacks) > 0 {
		s.nacked.Add(uint64(len(f.nacks)))
		s.answerNacks(now, f.nacks)
	}
}

// requestKeyframe forwards a client's keyframe request. Package track coalesces the requests.
func (s *Subscriber) requestKeyframe() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if spatial, ok := s.out.encoding(); ok && s.tap != nil && s.down.Kind == relay.Video {
		s.tap.Keyframe(spatial)
	}
}

const (
	// reportTick is the interval of sendReports. It determines how soon a new subscription gets its first sender
	// report, which the client needs for audio/video sync.
	reportTick     = 250 * time.Millisecond
	reportInterval = int64(1500 * time.Millisecond)
	// reportsPerDatagram is the number of 28-byte sender reports that fit in one datagram.
	reportsPerDatagram = 30
	// clockStale is the age at which an NTP/RTP timestamp pair is too old to extrapolate from. A drift of 50 ppm adds
	// up to 3 ms in a minute.
	clockStale = int64(time.Minute)
)

// sentReport remembers a sender report, so that the RTT can be computed from the matching receiver report.
type sentReport struct {
	lsr uint32
	at  int64
}

// sendReports allocates bandwidth and sends sender reports. It runs every reportTick.
func (p *Peer) sendReports(now int64) (next int64) {
	if p.State() != Connected {
		return rtpio.Never // startSubscribers schedules it again
	}
	p.updateAllocation(now)
	var batch []rtcp.Packet
	next = rtpio.Never
	for _, s := range p.subscribers() {
		next = now + int64(reportTick)
		s.tick(now)
		if sr := s.senderReport(now); sr != nil {
			batch = append(batch, sr)
		}
	}
	for some := range slices.Chunk(batch, reportsPerDatagram) {
		p.sendControl(some...)
	}
	return next
}

// senderReport builds a sender report with the publisher's NTP time, extrapolated to now, so that the publisher's
// tracks stay in sync regardless of which node delivers them. It returns nil if no report is due or the publisher's
// clock is unknown.
func (s *Subscriber) senderReport(now int64) rtcp.Packet {
	b := s.bound.Load()
	if b == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.active
	if s.ended || a == nil || a.reported != 0 && now-a.reported < reportInterval || s.sent.Load() == 0 {
		return nil
	}
	encoding, sending := s.out.encoding()
	c, ok := s.track.LastClock(encoding)
	if !sending || !ok || now-c.Arrived > clockStale || now < c.Arrived {
		return nil
	}
	ntp, origin := extrapolate(c, now, s.out.codec.ClockRate())
	stamp, ok := s.out.numbers.MapClock(relay.Clock{Spatial: c.Spatial, RTP: origin})
	if !ok {
		return nil
	}
	a.reported = now
	a.reports[a.reportAt%len(a.reports)] = sentReport{lsr: uint32(ntp >> 16), at: now}
	a.reportAt++
	return &rtcp.SenderReport{
		SSRC: b.ssrc, NTPTime: ntp, RTPTime: stamp,
		PacketCount: uint32(s.sent.Load()), OctetCount: uint32(s.bytes.Load()),
	}
}

// extrapolate advances an NTP/RTP timestamp pair to now at the codec's clock rate.
func extrapolate(c relay.Clock, now int64, rate uint32) (ntp uint64, rtp uint32) {
	d := uint64(now - c.Arrived)
	seconds, rest := d/1e9, d%1e9
	ntp = c.NTP + seconds<<32 + rest<<32/1e9
	return ntp, c.RTP + uint32(seconds*uint64(rate)+rest*uint64(rate)/1e9)
}

// roundTrip computes the RTT to the client (RFC 3550 section 6.4.1). It returns 0 if the RTT is unknown.
func (s *Subscriber) roundTrip(now int64, lsr, delay uint32) int64 {
	if lsr == 0 {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.active == nil {
		return 0
	}
	for _, r := range s.active.reports {
		if r.lsr == lsr {
			return max(0, now-r.at-int64(delay)*1e9/65536)
		}
	}
	return 0
}
