package rtc

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/pion/rtcp"

	"maille/node/guard"
	"maille/node/media"
	"maille/node/rtc/sdp"
	"maille/relay"
	"maille/relay/leaky"
)

const (
	// maxNackedAtOnce bounds the packets looked up for one RTCP datagram and stream.
	maxNackedAtOnce = 256
	// maxReported bounds the streams of one RTCP datagram: as many report blocks fit it.
	maxReported = 64
	// aboutNothing bounds reports about unknown streams a second. Honest clients report on what has just
	// ended.
	aboutNothing = 2 * sdp.MaxSectionsPerKind
)

// ReceiverReport is what the client last reported of a subscription (RFC 3550 section 6.4.2).
type ReceiverReport struct {
	Fraction uint8  // lost since the report before, of 256
	Highest  uint32 // extended highest sequence number
	RTT      int64  // nanoseconds, 0 when unknown
	At       int64  // when it came, on Packet.Arrived's clock
}

// asked is what one RTCP datagram says about one stream that the node sends.
type asked struct {
	ssrc     uint32
	nacks    []uint16
	keyframe bool
	report   *rtcp.ReceptionReport
	remb     float64 // the client's estimate of its path in bits per second, 0 without one
}

// feedbacks are those of one datagram. The memory is used again.
type feedbacks struct {
	streams []asked
	rest    asked // of streams beyond maxReported; nobody reads it
	unknown leaky.Bucket
}

// of returns the feedback for a stream, valid until the next call.
func (f *feedbacks) of(ssrc uint32) *asked {
	n := len(f.streams)
	if i := slices.IndexFunc(f.streams, func(s asked) bool { return s.ssrc == ssrc }); i >= 0 {
		return &f.streams[i]
	} else if n == maxReported {
		return &f.rest
	}
	f.streams = slices.Grow(f.streams, 1)[:n+1]
	f.streams[n] = asked{ssrc: ssrc, nacks: f.streams[n].nacks[:0]}
	return &f.streams[n]
}

// Control takes a compound RTCP packet of the client, one at a time.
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
		} else if !f.unknown.Take(1, at, aboutNothing, 4*aboutNothing) {
			p.refuse(guard.Stream)
			p.startClose(fmt.Errorf("%w: reports about unknown streams", ErrLimit))
			return
		}
	}
}

// readControl reads one packet of a compound. Transport feedback, the most frequent one, is parsed where it is
// used.
func (p *Peer) readControl(f *feedbacks, b []byte, at int64) {
	const header = 12 // with the SSRCs of sender and media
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
				if len(s.nacks) < maxNackedAtOnce {
					s.nacks = append(s.nacks, seq)
				}
				return len(s.nacks) < maxNackedAtOnce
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
			m.Bitrate = 1 // pion reads an estimate of nothing as one of 8 Mbit/s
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

// clock ties the RTP time of a stream to the client's clock (sender report, RFC 3550 section 6.4.1).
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

func (s *Subscriber) feedback(f *asked) {
	b := s.bound.Load()
	if b == nil || b.ssrc != f.ssrc { // reports about retransmissions say nothing of use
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

// requestKeyframe passes a client's request on; package track makes many into one.
func (s *Subscriber) requestKeyframe() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if spatial, ok := s.out.encoding(); ok && s.tap != nil && s.down.Kind == relay.Video {
		s.tap.Keyframe(spatial)
	}
}

const (
	// reportTick is how soon a new subscription gets a sender report, to synchronize sound and picture.
	reportTick  = 250 * time.Millisecond
	reportEvery = int64(1500 * time.Millisecond)
	// reportsTogether fit one datagram: 28 bytes each.
	reportsTogether = 30
	// clockStale is when a clock pair is too old to extrapolate: 50 ppm of drift are 3 ms in a minute.
	clockStale = int64(time.Minute)
)

// sentReport remembers a sender report, to know the round trip from its answer.
type sentReport struct {
	lsr uint32
	at  int64
}

// sendReports divides the bandwidth and sends sender reports, every reportTick.
func (p *Peer) sendReports(now int64) (next int64) {
	if p.State() != Connected {
		return media.Never // startSubscribers schedules it again
	}
	p.divide(now)
	var batch []rtcp.Packet
	next = media.Never
	for _, s := range p.subscribers() {
		next = now + int64(reportTick)
		s.tick(now)
		if sr := s.senderReport(now); sr != nil {
			batch = append(batch, sr)
		}
	}
	for some := range slices.Chunk(batch, reportsTogether) {
		p.sendControl(some...)
	}
	return next
}

// senderReport has the publisher's NTP time, carried on to now, so that its tracks line up with each other
// on whichever node they leave the mesh. It is nil when none is due or no clock is known.
func (s *Subscriber) senderReport(now int64) rtcp.Packet {
	b := s.bound.Load()
	if b == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.active
	if s.ended || a == nil || a.reported != 0 && now-a.reported < reportEvery || s.sent.Load() == 0 {
		return nil
	}
	encoding, sending := s.out.encoding()
	c, ok := s.track.LastClock(encoding)
	if !sending || !ok || now-c.Arrived > clockStale || now < c.Arrived {
		return nil
	}
	ntp, origin := carry(c, now, s.out.codec.ClockRate())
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

// carry extrapolates a clock pair to now at the codec's clock rate.
func carry(c relay.Clock, now int64, rate uint32) (ntp uint64, rtp uint32) {
	d := uint64(now - c.Arrived)
	seconds, rest := d/1e9, d%1e9
	ntp = c.NTP + seconds<<32 + rest<<32/1e9
	return ntp, c.RTP + uint32(seconds*uint64(rate)+rest*uint64(rate)/1e9)
}

// roundTrip computes the time to the client and back (RFC 3550 section 6.4.1), 0 if it is unknown.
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
