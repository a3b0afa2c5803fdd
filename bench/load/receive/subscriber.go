package receive

import (
	"time"

	"github.com/pion/rtcp"

	"maille/bench/load/stamp"
)

const (
	// reportInterval is how often browsers send receiver reports.
	reportInterval = time.Second
	// A subscriber asks for a keyframe if it has received packets of a picture, but has shown none
	// for keyframeWait, and again after keyframeRetry. These are about those of Chromium.
	keyframeWait  = 300 * time.Millisecond
	keyframeRetry = 500 * time.Millisecond
	// stillInterval is how often it looks for pictures that stand still.
	stillInterval = 100 * time.Millisecond
	// Stalled is how long a picture stands still before the timeline shows it.
	stalled = 500 * time.Millisecond
)

// Subscriber is what one participant receives, on one or more connections in succession.
type Subscriber struct {
	// FirstPicture is when the first complete keyframe arrived, or 0.
	FirstPicture int64
	// FrameInterval is that of the cameras, by default 1/30 s. Set it before the first packet.
	FrameInterval time.Duration

	region  int
	totals  *Totals
	ssrc    uint32 // of its reports
	streams map[uint32]*stream
	tracks  map[uint32]*track
	report  int64 // when the next one is due
	look    int64 // when it looks for still pictures next
	wanting bool  // a packet may be missing
	seqs    []uint16
}

// NewSubscriber returns a subscriber in a region, which is an index in the list of all regions. Its reports have
// the given SSRC.
func NewSubscriber(region int, ssrc uint32, totals *Totals) *Subscriber {
	return &Subscriber{
		FrameInterval: pictureInterval, region: region, ssrc: ssrc, totals: totals, streams: make(map[uint32]*stream), tracks: make(map[uint32]*track),
	}
}

// Packet is an RTP packet that arrived.
type Packet struct {
	At   int64 // ns since 1970
	SSRC uint32
	Seq  uint16
	Size int // bytes with the RTP header
	// Bare is the size of the payload and an RTP header without extensions, in bytes.
	Bare int
	// Marked says that it ends a picture.
	Marked bool
	// Video is known from the payload type.
	Video bool
	// Repair says that it is a retransmission (RFC 4588). SSRC and Seq are then those of the original.
	Repair bool
	// Damaged says that it failed the authentication, or the checksum of its stamp.
	Damaged bool
	// Stamp is nil for packets without media, for media of real clients, and in SVC except at the end of a frame. Take does not keep it.
	Stamp *stamp.Stamp
}

// Take accounts for a packet.
func (s *Subscriber) Take(p Packet) {
	count := s.totals.count(p.Video)
	if p.Damaged {
		count.Corrupted++
		return // a browser drops it, so the sequence number stays missing
	}
	from := s.streams[p.SSRC]
	if from == nil {
		if p.Repair {
			return
		}
		from = &stream{ssrc: p.SSRC, count: count}
		s.streams[p.SSRC] = from
	}
	fresh := from.take(p.Seq, p.At, p.Repair)
	s.wanting = s.wanting || len(from.wanted) > 0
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

// takeMedia accounts for a packet with a stamp that is new in its stream.
func (s *Subscriber) takeMedia(from *stream, p Packet) {
	if from.track == nil || from.track.id != p.Stamp.Track {
		from.track = s.track(p.Stamp.Track, p.At)
	}
	t, count := from.track, from.count
	t.came = max(t.came, p.At)
	if t.away {
		t.hidden, t.away, t.since = false, false, p.At
	}
	if !p.Repair {
		t.stream = from
	}
	t.video = p.Stamp.Video
	count.Bytes += int64(p.Size)
	if !t.packets.take(p.Stamp) {
		count.Repeated++ // the server sent it with two numbers
		return
	}
	count.Received++
	if p.Video {
		s.totals.Encodings[p.Stamp.Encoding]++
	}
	transit := time.Duration(p.At) - p.Stamp.Sent
	s.totals.delay(p.Stamp.Region, s.region, transit)
	s.totals.pass(t, p.Stamp, s.region, p.Bare)
	if !p.Repair {
		from.timed(int64(transit))
	}
	s.play(t, p.Stamp, p.Marked, p.At)
}

// SenderReport notes a report of the server about an SSRC. Sent is the middle 32 bits of its time.
func (s *Subscriber) SenderReport(ssrc, sent uint32, at int64) {
	if from := s.streams[ssrc]; from != nil {
		from.senderReport, from.reportedAt = sent, at
	}
}

// play shows a picture if the packet completed one, or plays the sound.
func (s *Subscriber) play(t *track, m *stamp.Stamp, marked bool, at int64) {
	if !m.Video {
		if m.Voice {
			t.show(m, at)
		}
		if t.stream != nil {
			t.stream.moveOn()
		}
		return
	}
	before, started := t.encoding, t.started
	shown := t.picture(m, marked)
	if shown == nil {
		return
	}
	if t.stream != nil && shown.Number == m.Number {
		t.stream.moveOn()
	}
	if started && before != shown.Encoding {
		s.totals.Events.Switches++
	}
	if s.FirstPicture == 0 {
		s.FirstPicture = at
	}
	if gap := t.show(shown, at); t.freezes(gap) {
		s.totals.Events.Freezes++
		s.totals.Events.Frozen += gap
	}
}

func (s *Subscriber) track(id uint32, at int64) *track {
	t := s.tracks[id]
	if t == nil {
		t = &track{id: id, since: at, frameInterval: s.FrameInterval}
		s.tracks[id] = t
	}
	return t
}

// Expect says whether a track should arrive from now on. It should not while it is muted, or not on the page that
// the participant looks at. Other tracks are expected from their first packet on.
func (s *Subscriber) Expect(id uint32, expected bool, at int64) {
	t := s.track(id, at)
	if t.hidden && expected {
		t.since = at
	}
	t.hidden = !expected
}

// Disconnected forgets the connection and keeps the tracks, so that their gaps go on until a new connection has
// them again.
func (s *Subscriber) Disconnected() {
	clear(s.streams)
	for _, t := range s.tracks {
		t.stream, t.started, t.svc, t.layers, t.waiting, t.packets = nil, false, nil, [4]*layer{}, 0, history{}
	}
}

// Leave is called after Disconnected if the participant left on purpose. What it misses until each track arrives again is no
// gap.
func (s *Subscriber) Leave() {
	for _, t := range s.tracks {
		t.hidden, t.away = true, true
	}
}

// Begin forgets all gaps so far. The caller has reset the totals.
func (s *Subscriber) Begin(at int64) {
	for _, from := range s.streams {
		from.begin()
	}
	for _, t := range s.tracks {
		t.longest, t.since = 0, max(t.since, at)
	}
}

// Gaps returns the longest gap in the sound and in the pictures of a track, including those that last until now.
// For sound that is not known, because nobody may speak. Has says of which there was a track.
func (s *Subscriber) Gaps(at int64) (sound, picture time.Duration, hasSound, hasPicture bool) {
	for _, t := range s.tracks {
		switch {
		case t.number == 0:
		case !t.video:
			sound, hasSound = max(sound, t.longest), true
		default:
			picture, hasPicture = max(picture, t.longest), true
			if !t.hidden {
				picture = max(picture, time.Duration(at-max(t.shown, t.since)))
			}
		}
	}
	return sound, picture, hasSound, hasPicture
}

// Still returns how many pictures the participant watches, and how many of them stand still.
func (s *Subscriber) Still(at int64) (still, watched int) {
	for _, t := range s.tracks {
		if !t.video || t.hidden || t.number == 0 {
			continue
		}
		watched++
		if at-max(t.shown, t.since) > int64(stalled) {
			still++
		}
	}
	return still, watched
}

// Feedback returns the RTCP that a browser would send at a time: requests for missing packets and keyframes, and a
// receiver report each second.
func (s *Subscriber) Feedback(at int64) (out []rtcp.Packet) {
	if s.wanting {
		s.wanting = false
		for _, from := range s.streams {
			if s.seqs = from.requests(at, s.seqs[:0]); len(s.seqs) > 0 {
				s.totals.Events.NACK += int64(len(s.seqs))
				out = append(out, &rtcp.TransportLayerNack{SenderSSRC: s.ssrc, MediaSSRC: from.ssrc, Nacks: rtcp.NackPairsFromSequenceNumbers(s.seqs)})
			}
			s.wanting = s.wanting || len(from.wanted) > 0
		}
	}
	if at >= s.look {
		s.look = at + int64(stillInterval)
		for _, t := range s.tracks {
			if t.needsKeyframe(at) {
				t.asked = at
				s.totals.Events.PLI++
				out = append(out, &rtcp.PictureLossIndication{SenderSSRC: s.ssrc, MediaSSRC: t.stream.ssrc})
			}
		}
	}
	if at >= s.report {
		s.report = at + int64(reportInterval)
		out = append(out, s.reports(at)...)
	}
	return out
}

func (t *track) needsKeyframe(at int64) bool {
	last := max(t.shown, t.since)
	return t.video && t.stream != nil && !t.hidden && t.came > last && at-last > int64(keyframeWait) && at-t.asked > int64(keyframeRetry)
}

// maxReports is how many streams one receiver report can have (RFC 3550 section 6.4.2).
const maxReports = 31

func (s *Subscriber) reports(at int64) []rtcp.Packet {
	r := &rtcp.ReceiverReport{SSRC: s.ssrc}
	for _, from := range s.streams {
		s.totals.Jitter.Add(time.Duration(from.jitter))
		if len(r.Reports) < maxReports {
			rate := int64(48000)
			if from.count == &s.totals.Video {
				rate = 90000
			}
			delay := uint32(0) // in 1/65536 s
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
