package receive

import (
	"slices"
	"time"

	"github.com/pion/rtcp"

	"maille/bench/load/idmap"
	"maille/bench/load/stamp"
)

const (
	// reportInterval is how often browsers send receiver reports.
	reportInterval = time.Second
	// A subscriber requests a keyframe if it receives video packets but has not rendered a frame for keyframeWait. It
	// repeats the request after keyframeRetry. These values are close to Chromium's.
	keyframeWait  = 300 * time.Millisecond
	keyframeRetry = 500 * time.Millisecond
	// freezeCheckInterval is how often a subscriber checks for frozen video.
	freezeCheckInterval = 100 * time.Millisecond
	// stallThreshold is how long a video must be frozen to appear on the timeline.
	stallThreshold = 500 * time.Millisecond
)

// Subscriber tracks the media that one participant receives, across reconnections.
type Subscriber struct {
	// FirstPicture is when the first complete keyframe arrived, or 0.
	FirstPicture int64
	// FrameInterval is the cameras' frame interval, 1/30 s by default. Set it before the first packet.
	FrameInterval time.Duration
	// OnSpeech, if set, is called for each speech packet. It must not retain the stamp.
	OnSpeech func(p Packet)

	region          int
	totals          *Totals
	ssrc            uint32 // sender SSRC of its RTCP
	streams         idmap.Map[*stream]
	tracks          idmap.Map[*track]
	expected        []*track // the tracks that are not hidden, which are few in a large meeting
	nextReport      int64    // when the next receiver report is due
	firstReported   int      // position in streams at which the latest report started
	nextFreezeCheck int64    // when to check for frozen video next
	hasNACKs        bool     // a stream may have pending NACKs
	seqs            []uint16
	outage          outage
}

// NewSubscriber returns a subscriber that sends RTCP with the given SSRC. region is an index into the run's list of
// regions.
func NewSubscriber(region int, ssrc uint32, totals *Totals) *Subscriber {
	return &Subscriber{FrameInterval: defaultFrameInterval, region: region, ssrc: ssrc, totals: totals}
}

// Packet is a received RTP packet.
type Packet struct {
	At   int64 // arrival time in Unix ns
	SSRC uint32
	Seq  uint16
	Size int // bytes, including the RTP header
	// Bare is the size of the payload plus an RTP header without extensions, in bytes.
	Bare int
	// Marked is the RTP marker bit, which ends a frame.
	Marked bool
	// Video is derived from the payload type.
	Video bool
	// Repair is set for an RTX packet (RFC 4588). SSRC and Seq then refer to the original packet.
	Repair bool
	// Damaged is set if SRTP authentication or the stamp's checksum failed.
	Damaged bool
	// Stamp is nil for packets without media, for media from real clients, and for SVC packets other than the last of a
	// frame. Take does not retain it.
	Stamp *stamp.Stamp
}

// Take adds a packet to the statistics.
func (s *Subscriber) Take(p Packet) {
	count := s.totals.count(p.Video)
	if p.Damaged {
		count.Corrupted++
		return // a browser drops it, so the sequence number stays missing
	}
	from := s.streams.Get(p.SSRC)
	if from == nil {
		if p.Repair {
			return
		}
		from = &stream{ssrc: p.SSRC, count: count}
		s.streams.Set(p.SSRC, from)
	}
	fresh := from.add(p.Seq, p.At, p.Repair)
	s.hasNACKs = s.hasNACKs || len(from.nacks) > 0
	if !fresh {
		return
	}
	if p.Video && (p.Stamp == nil || p.Stamp.Layered) {
		if from.unstamped == nil {
			from.unstamped = new(unstamped)
		}
		if p.Stamp == nil {
			p.Stamp = from.unstamped.hold(p)
		} else {
			from.unstamped.release(p, func(p Packet) { s.takeMedia(from, p) })
		}
	}
	if p.Stamp != nil {
		s.takeMedia(from, p)
	}
}

// takeMedia processes a stamped packet whose sequence number has not been seen before.
func (s *Subscriber) takeMedia(from *stream, p Packet) {
	if from.track == nil || from.track.id != p.Stamp.Track {
		from.track = s.track(p.Stamp.Track, p.At)
	}
	t, count := from.track, from.count
	t.lastPacketAt = max(t.lastPacketAt, p.At)
	s.outage.packet(p.At)
	if t.away {
		s.hide(t, false)
		t.away, t.since = false, p.At
	}
	if !p.Repair {
		t.stream = from
	}
	t.video = p.Stamp.Video
	count.Bytes += int64(p.Size)
	if !t.packets.add(p.Stamp) {
		count.Repeated++ // the server sent it under two sequence numbers
		return
	}
	count.Received++
	if p.Video {
		s.totals.Encodings[p.Stamp.Encoding]++
	}
	transit := time.Duration(p.At) - p.Stamp.Sent
	s.totals.delay(p.Stamp.Region, s.region, transit)
	s.totals.addNeeded(t, p.Stamp, s.region, p.Bare)
	if !p.Repair {
		from.updateJitter(int64(transit))
	}
	s.play(t, p.Stamp, p.Marked, p.At)
	if p.Stamp.Voice && s.OnSpeech != nil {
		s.OnSpeech(p)
	}
}

// SenderReport records the server's sender report for an SSRC. sent is the middle 32 bits of its NTP timestamp.
func (s *Subscriber) SenderReport(ssrc, sent uint32, at int64) {
	if from := s.streams.Get(ssrc); from != nil {
		from.senderReport, from.reportedAt = sent, at
	}
}

// play simulates playback of an audio packet, or of a video frame if the packet makes one decodable.
func (s *Subscriber) play(t *track, m *stamp.Stamp, marked bool, at int64) {
	if !m.Video {
		if m.Voice {
			t.hear(m.Base)
			t.show(m, at)
		}
		if t.stream != nil {
			t.stream.cancelRetries()
		}
		return
	}
	before, started := t.encoding, t.started
	shown := t.addVideo(m, marked)
	if shown == nil {
		return
	}
	if t.stream != nil && shown.Number == m.Number {
		t.stream.cancelRetries()
	}
	s.totals.Frames[shown.Encoding]++
	if started && before != shown.Encoding {
		s.totals.Events.Switches++
	}
	if s.FirstPicture == 0 {
		s.FirstPicture = at
	}
	s.countGap(t, t.show(shown, at))
}

// countGap records the time for which one frame was displayed.
func (s *Subscriber) countGap(t *track, gap time.Duration) {
	s.totals.Events.Watched += gap
	if t.freezes(gap) {
		s.totals.Events.Freezes++
		s.totals.Events.Frozen += gap
	}
}

func (s *Subscriber) track(id uint32, at int64) *track {
	t := s.tracks.Get(id)
	if t == nil {
		t = &track{id: id, since: at, frameInterval: s.FrameInterval}
		s.tracks.Set(id, t)
		s.expected = append(s.expected, t)
	}
	return t
}

func (s *Subscriber) hide(t *track, hidden bool) {
	switch {
	case hidden && !t.hidden:
		s.expected = slices.DeleteFunc(s.expected, func(other *track) bool { return other == t })
	case !hidden && t.hidden:
		s.expected = append(s.expected, t)
	}
	t.hidden = hidden
}

// Expect sets whether a track is expected to arrive from now on. A track is not expected while it is muted or outside
// the participant's current page. By default, a track is expected from its first packet.
func (s *Subscriber) Expect(id uint32, expected bool, at int64) {
	t := s.track(id, at)
	if t.hidden && expected {
		t.since = at
	}
	s.hide(t, !expected)
}

// Disconnected discards the per-connection state. It keeps the tracks, so that each track's gap keeps growing until the
// track arrives on a new connection.
func (s *Subscriber) Disconnected() {
	s.streams = idmap.Map[*stream]{}
	for t := range s.tracks.Values() {
		s.outage.open = s.outage.open || t.displayed()
		t.stream, t.started, t.svc, t.layers, t.waiting, t.packets = nil, false, nil, [4]*layer{}, 0, history{}
	}
}

// Leave is called after Disconnected if the participant left deliberately. The time until each track arrives again does
// not count as a gap.
func (s *Subscriber) Leave() {
	s.outage.open = false
	for t := range s.tracks.Values() {
		t.hidden, t.away = true, true
	}
	s.expected = nil
}

// Begin discards the gaps measured so far. The caller must have reset the totals.
func (s *Subscriber) Begin(at int64) {
	s.outage.longest, s.outage.lastPacketAt = 0, at
	for from := range s.streams.Values() {
		from.begin()
	}
	for t := range s.tracks.Values() {
		t.longest, t.since = 0, max(t.since, at)
	}
}

// End counts the freezes that are still in progress when the measurement ends.
func (s *Subscriber) End(at int64) {
	for t := range s.tracks.Values() {
		if t.frozen(at) {
			s.countGap(t, time.Duration(at-max(t.shown, t.since)))
		}
	}
}

// Gaps returns the longest gap in any audio track and in any video track. Video gaps that are still in progress are
// included. Audio gaps in progress are not, because only package ledger can tell them from silence. hasSound and
// hasPicture report whether a track of that kind was received.
func (s *Subscriber) Gaps(at int64) (audio, video time.Duration, hasSound, hasPicture bool) {
	for t := range s.tracks.Values() {
		switch {
		case t.number == 0:
		case !t.video:
			audio, hasSound = max(audio, t.longest, s.outage.longest), true
		default:
			video, hasPicture = max(video, t.longest), true
			if !t.hidden {
				video = max(video, time.Duration(at-max(t.shown, t.since)))
			}
		}
	}
	return audio, video, hasSound, hasPicture
}

// Still returns how many of the displayed videos are frozen, and how many are displayed in total.
func (s *Subscriber) Still(at int64) (frozen, watched int) {
	for _, t := range s.expected {
		if t.displayed() {
			watched++
		}
		if t.frozen(at) {
			frozen++
		}
	}
	return frozen, watched
}

// Feedback returns the RTCP that a browser would send at the given time: NACKs, PLIs, and a receiver report once a
// second.
func (s *Subscriber) Feedback(at int64) (out []rtcp.Packet) {
	if s.hasNACKs {
		s.hasNACKs = false
		for from := range s.streams.Values() {
			if s.seqs = from.requests(at, s.seqs[:0]); len(s.seqs) > 0 {
				s.totals.Events.NACK += int64(len(s.seqs))
				out = append(out, &rtcp.TransportLayerNack{SenderSSRC: s.ssrc, MediaSSRC: from.ssrc, Nacks: rtcp.NackPairsFromSequenceNumbers(s.seqs)})
			}
			s.hasNACKs = s.hasNACKs || len(from.nacks) > 0
		}
	}
	if at >= s.nextFreezeCheck {
		s.nextFreezeCheck = at + int64(freezeCheckInterval)
		for _, t := range s.expected {
			if t.needsKeyframe(at) {
				t.lastPLI = at
				s.totals.Events.PLI++
				out = append(out, &rtcp.PictureLossIndication{SenderSSRC: s.ssrc, MediaSSRC: t.stream.ssrc})
			}
		}
	}
	if at >= s.nextReport {
		s.nextReport = at + int64(reportInterval)
		out = append(out, s.reports(at)...)
	}
	return out
}

func (t *track) needsKeyframe(at int64) bool {
	last := max(t.shown, t.since)
	return t.video && t.stream != nil && !t.hidden && t.lastPacketAt > last && at-last > int64(keyframeWait) && at-t.lastPLI > int64(keyframeRetry)
}

// maxReports is the maximum number of report blocks in a receiver report (RFC 3550 section 6.4.2).
const maxReports = 31

func (s *Subscriber) reports(at int64) []rtcp.Packet {
	r := &rtcp.ReceiverReport{SSRC: s.ssrc, Reports: make([]rtcp.ReceptionReport, 0, min(s.streams.Len(), maxReports))}
	// If there are too many streams, successive reports take turns (RFC 3550 section 6.4).
	count, position := s.streams.Len(), 0
	s.firstReported = (s.firstReported + maxReports) % max(count, 1)
	for from := range s.streams.Values() {
		s.totals.Jitter.Add(time.Duration(from.jitter))
		turn := (position + count - s.firstReported) % count
		position++
		if turn < maxReports {
			rate := int64(48000)
			if from.count == &s.totals.Video {
				rate = 90000
			}
			delay := uint32(0) // in units of 1/65536 s
			if from.senderReport != 0 {
				delay = uint32((at - from.reportedAt) << 16 / int64(time.Second))
			}
			r.Reports = append(r.Reports, rtcp.ReceptionReport{
				LastSenderReport: from.senderReport, Delay: delay,
				SSRC: from.ssrc, FractionLost: from.fraction(), TotalLost: uint32(max(from.missing, 0)) & 0xffffff,
				LastSequenceNumber: from.extended(), Jitter: uint32(from.jitter * rate / int64(time.Second)),
			})
		}
	}
	return []rtcp.Packet{r}
}
