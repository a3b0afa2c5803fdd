package rtc

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/pion/rtcp"

	"maille/node/limits/rejection"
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
	At       int64  // arrival time, on the same clock as Packet.Arrived; 0 if there is no report yet
}

// streamFeedback is the feedback in one RTCP datagram about one outgoing stream.
type streamFeedback struct {
	ssrc     uint32
	nacks    []uint16
	keyframe bool
	reported bool // report is set
	report   rtcp.ReceptionReport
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
			p.refuse(rejection.Stream)
			p.startClose(fmt.Errorf("%w: too many RTCP reports about unknown streams", ErrLimit))
			return
		}
	}
}

// Sizes in bytes of the parts of RTCP packets (RFC 3550 section 6.4, RFC 4585 section 6, RFC 5104 section 4.3.1).
const (
	receiverReportSize = 8  // without report blocks
	senderReportSize   = 28 // without report blocks
	reportBlockSize    = 24
	feedbackHeaderSize = 12 // includes the sender and media SSRCs
	nackEntrySize      = 4
	firEntrySize       = 8
	rembHeaderSize     = 8 // "REMB", the SSRC count and the bitrate
)

// readControl handles one packet of a compound packet, and ignores it if it is truncated. It reads the fields in place,
// because pion's parser allocates for each packet and report block.
func (p *Peer) readControl(f *feedbacks, b []byte, at int64) {
	count := b[0] & 0x1f // the number of report blocks, or the format of a feedback message
	blocks := int(count) * reportBlockSize
	switch kind := rtcp.PacketType(b[1]); {
	case kind == rtcp.TypeReceiverReport && len(b) >= receiverReportSize+blocks:
		f.readReports(b[receiverReportSize:][:blocks])
	case kind == rtcp.TypeSenderReport && len(b) >= senderReportSize+blocks:
		p.up.clock(binary.BigEndian.Uint32(b[4:]), relay.Clock{
			NTP: binary.BigEndian.Uint64(b[8:]), RTP: binary.BigEndian.Uint32(b[16:]), Arrived: at,
		})
		f.readReports(b[senderReportSize:][:blocks])
	case len(b) < feedbackHeaderSize:
	case kind == rtcp.TypeTransportSpecificFeedback && count == rtcp.FormatTCC:
		p.path.transportFeedback(b[feedbackHeaderSize:])
	case kind == rtcp.TypeTransportSpecificFeedback && count == rtcp.FormatTLN:
		f.of(binary.BigEndian.Uint32(b[8:])).readNacks(b[feedbackHeaderSize:])
	case kind != rtcp.TypePayloadSpecificFeedback:
	case count == rtcp.FormatPLI:
		f.of(binary.BigEndian.Uint32(b[8:])).keyframe = true
	case count == rtcp.FormatFIR:
		for b = b[feedbackHeaderSize:]; len(b) >= firEntrySize; b = b[firEntrySize:] {
			f.of(binary.BigEndian.Uint32(b)).keyframe = true
		}
	case count == rtcp.FormatREMB:
		f.readREMB(b[feedbackHeaderSize:])
	}
}

func (f *feedbacks) readReports(b []byte) {
	for ; len(b) >= reportBlockSize; b = b[reportBlockSize:] {
		s := f.of(binary.BigEndian.Uint32(b))
		s.reported = s.report.Unmarshal(b) == nil
	}
}

// readNacks reads the entries of a generic NACK: a sequence number, and a bit for each of the next 16.
func (s *streamFeedback) readNacks(b []byte) {
	for ; len(b) >= nackEntrySize; b = b[nackEntrySize:] {
		seq, lost := binary.BigEndian.Uint16(b), uint32(binary.BigEndian.Uint16(b[2:]))<<1|1
		for ; lost != 0 && len(s.nacks) < maxNacksPerDatagram; seq, lost = seq+1, lost>>1 {
			if lost&1 != 0 {
				s.nacks = append(s.nacks, seq)
			}
		}
	}
}

// readREMB reads a bandwidth estimate (draft-alvestrand-rmcat-remb section 2.2). An estimate of zero is read as 1 bit/s,
// because 0 means that there is none.
func (f *feedbacks) readREMB(b []byte) {
	const mantissaBits = 18
	if len(b) < rembHeaderSize || string(b[:4]) != "REMB" || len(b) < rembHeaderSize+4*int(b[4]) {
		return
	}
	mantissa, exponent := binary.BigEndian.Uint32(b[4:])&(1<<mantissaBits-1), int(b[5]>>2)
	bitrate := max(math.Ldexp(float64(mantissa), exponent), 1)
	for i := range int(b[4]) {
		f.of(binary.BigEndian.Uint32(b[rembHeaderSize+4*i:])).remb = bitrate
	}
}

// clock records the mapping from a stream's RTP time to the client's NTP clock, taken from a sender report (RFC 3550
// section 6.4.1).
func (u *uplink) clock(ssrc uint32, c relay.Clock) {
	u.peer.mu.Lock()
	var from *reader
	for r := range u.readers {
		if r.stream.SSRC == ssrc {
			from = r
		}
	}
	u.peer.mu.Unlock()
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
	if f.reported {
		before, latest := s.storeReport(&f.report, now)
		s.peer.path.reportedLoss(s, b, before, latest)
		if latest.RTT > 0 {
			s.peer.transport.meter.add(latest.RTT, now)
		}
	}
	if f.remb > 0 {
		s.peer.path.reportedEstimate(b, f.remb/8)
	}
	if f.keyframe {
		s.keyframes.Add(1)
		s.judgeRequest(now)
		s.requestKeyframe()
	}
	if len(f.nacks) > 0 {
		s.nacked.Add(uint64(len(f.nacks)))
		s.answerNacks(now, f.nacks)
	}
}

func (s *Subscriber) storeReport(r *rtcp.ReceptionReport, now int64) (before, latest ReceiverReport) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before = s.report
	s.report = ReceiverReport{Fraction: r.FractionLost, Highest: r.LastSequenceNumber, RTT: s.roundTrip(now, r.LastSenderReport, r.Delay), At: now}
	s.endPlayoutDelay()
	s.countReport(before, s.report)
	return before, s.report
}

// requestKeyframe forwards a client's keyframe request. Package track coalesces the requests.
func (s *Subscriber) requestKeyframe() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if spatial, ok := s.out.encoding(); ok && s.tap != nil && s.down.Kind == relay.Video && !s.shedsKeyframe() {
		s.tap.Keyframe(spatial)
	}
}

const (
	// reportTick is the interval of sendReports. It determines how soon a new subscription gets its first sender
	// report, which the client needs for audio/video sync.
	reportTick     = 250 * time.Millisecond
	reportInterval = int64(1500 * time.Millisecond)
	// reportsPerDatagram is the number of sender reports that fit in one datagram.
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

// sendReports allocates bandwidth and sends sender reports. It runs every reportTick while any subscription is awake,
// and once more to release the bandwidth of the last one.
func (p *Peer) sendReports(now int64) (next int64) {
	if p.State() != Connected {
		return rtpio.Never // startSubscribers schedules it again
	}
	p.path.updateAllocation(now)
	awake := p.awake.snapshot()
	defer awake.release()
	if len(awake.subs) == 0 {
		return rtpio.Never // Subscriber.wake schedules it again
	}
	reports, silent := awake.reports[:0], p.path.silent()
	next = now + int64(reportTick)
	for _, s := range awake.subs {
		locked(&s.mu, func() {
			s.tick(now)
			s.out.next.tick(now)
			s.judgeSilence(silent, now)
			next = min(next, s.out.deadline())
			reports = s.appendSenderReport(reports, now)
			if !s.timerPending(now) {
				s.sleep()
			}
		})
	}
	for datagram := range slices.Chunk(reports, reportsPerDatagram*senderReportSize) {
		p.media.Control(datagram)
	}
	awake.reports = reports
	return next
}

// appendSenderReport appends a sender report with the publisher's NTP time, extrapolated to now, so that the publisher's
// tracks stay in sync regardless of which node delivers them. It appends nothing if no report is due or the publisher's
// clock is unknown. The caller holds mu.
func (s *Subscriber) appendSenderReport(dst []byte, now int64) []byte {
	b, a := s.bound.Load(), s.active
	if b == nil || s.ended || a == nil || a.reported != 0 && now-a.reported < reportInterval || s.sent.Load() == 0 {
		return dst
	}
	if s.turn.hasBacklog() { // the timestamps are still being shifted
		return dst
	}
	encoding, sending := s.out.encoding()
	c, ok := s.track.LastClock(encoding)
	if !sending || !ok || now-c.Arrived > clockStale || now < c.Arrived {
		return dst
	}
	ntp, origin := extrapolate(c, now, s.out.codec.ClockRate())
	stamp, ok := s.out.numbers.MapClock(relay.Clock{Spatial: c.Spatial, RTP: origin})
	if !ok {
		return dst
	}
	a.reported = now
	a.reports[a.reportAt%len(a.reports)] = sentReport{lsr: uint32(ntp >> 16), at: now}
	a.reportAt++
	const version = 2 << 6
	dst = append(dst, version, byte(rtcp.TypeSenderReport), 0, senderReportSize/4-1)
	dst = binary.BigEndian.AppendUint32(dst, b.ssrc)
	dst = binary.BigEndian.AppendUint64(dst, ntp)
	dst = binary.BigEndian.AppendUint32(dst, stamp)
	dst = binary.BigEndian.AppendUint32(dst, uint32(s.sent.Load()))
	return binary.BigEndian.AppendUint32(dst, uint32(s.bytes.Load()))
}

// extrapolate advances an NTP/RTP timestamp pair to now at the codec's clock rate.
func extrapolate(c relay.Clock, now int64, rate uint32) (ntp uint64, rtp uint32) {
	d := uint64(now - c.Arrived)
	seconds, rest := d/1e9, d%1e9
	ntp = c.NTP + seconds<<32 + rest<<32/1e9
	return ntp, c.RTP + uint32(seconds*uint64(rate)+rest*uint64(rate)/1e9)
}

// roundTrip computes the RTT to the client (RFC 3550 section 6.4.1). It returns 0 if the RTT is unknown. The caller
// holds mu.
func (s *Subscriber) roundTrip(now int64, lsr, delay uint32) int64 {
	if lsr == 0 || s.active == nil {
		return 0
	}
	for _, r := range s.active.reports {
		if r.lsr == lsr {
			return max(0, now-r.at-int64(delay)*1e9/65536)
		}
	}
	return 0
}
