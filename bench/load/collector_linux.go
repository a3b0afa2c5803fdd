package load

import (
	"encoding/binary"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/interceptor/pkg/twcc"
	"github.com/pion/rtcp"
	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4"

	"maille/bench/load/clip"
	"maille/bench/load/mediaio"
	"maille/bench/load/receive"
	"maille/bench/load/result"
	"maille/bench/load/stamp"
)

const (
	// readInterval is how often the sockets are read. The delay does not affect latency measurements, because the
	// kernel timestamps each packet on arrival. Chromium also checks for missing packets every 20 ms.
	readInterval = 20 * time.Millisecond
	// joinInterval is how often the sockets of joining participants are read, so that polling does not slow down their
	// handshakes.
	joinInterval = 4 * time.Millisecond
	// feedbackInterval approximates the interval at which Chromium sends transport-wide feedback.
	feedbackInterval = 100 * time.Millisecond
)

// receiver receives the media of one participant.
type receiver struct {
	collector    *collector
	keys         *mediaio.Keys
	format       atomic.Pointer[mediaio.Format] // from the server's latest SDP
	pc           atomic.Pointer[webrtc.PeerConnection]
	lastPacketAt atomic.Int64 // arrival time of the latest packet, in Unix µs

	// The remaining fields are guarded by collector.mu.
	sockets      []*mediaio.Socket
	stats        *receive.Subscriber
	ssrc         uint32
	recorder     *twcc.Recorder
	nextFeedback time.Time // when transport-wide feedback is next due
	transportCC  bool      // the server has asked for that feedback
	// dialledAt is when the participant first dialled, in Unix ns, or 0 if no camera was on at that time.
	dialledAt int64
	gaps      arrivalGaps // at the end of the measurement
}

// arrivalGaps is the result of receive.Subscriber.Gaps.
type arrivalGaps struct {
	audio, video       time.Duration
	hasAudio, hasVideo bool
}

// collector reads the sockets of all receivers from a single goroutine, because their statistics are not safe for
// concurrent use.
type collector struct {
	epoch epoch

	mu          sync.Mutex // guards the fields below and the receivers
	receivers   []*receiver
	rooms       []*localRoom
	lines       result.Lines
	readAt      time.Time // when the latest read of all sockets started
	totals      *receive.Totals
	longestWait time.Duration // longest interval between two reads
	overflowed  int           // datagrams that the released sockets dropped
	batch       *mediaio.Batch
	// Scratch space for one packet.
	plain  []byte
	header rtp.Header
	stamp  stamp.Stamp
}

func newCollector(regions int, epoch epoch) *collector {
	return &collector{epoch: epoch, totals: receive.NewTotals(regions), batch: mediaio.NewBatch(), plain: make([]byte, 1<<11)}
}

func (h *collector) add(region int, ssrc uint32) *receiver {
	l := &receiver{collector: h, ssrc: ssrc, stats: receive.NewSubscriber(region, ssrc, h.totals)}
	l.reset()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.receivers = append(h.receivers, l)
	return l
}

// reset releases the current connection's sockets and state, and prepares for the next connection.
func (l *receiver) reset() {
	l.collector.mu.Lock()
	defer l.collector.mu.Unlock()
	for _, s := range l.sockets {
		l.collector.overflowed += s.Overflows()
		s.Release()
	}
	l.sockets, l.keys, l.recorder = nil, new(mediaio.Keys), twcc.NewRecorder(l.ssrc)
	l.pc.Store(nil)
	l.format.Store(new(mediaio.Format))
	l.stats.Disconnected()
}

// leave records that the participant has left deliberately and will rejoin.
func (l *receiver) leave() {
	l.collector.mu.Lock()
	defer l.collector.mu.Unlock()
	l.stats.Leave()
}

// addSocket registers a socket that pion opened.
func (l *receiver) addSocket(s *mediaio.Socket) {
	l.collector.mu.Lock()
	defer l.collector.mu.Unlock()
	l.sockets = append(l.sockets, s)
}

// run polls the sockets until done is closed.
func (h *collector) run(done <-chan struct{}) {
	last, due, auditDue := time.Now(), time.Now(), time.Now()
	joining := false
	for {
		select {
		case <-done:
			return
		default:
		}
		if joining {
			time.Sleep(min(joinInterval, time.Until(due)))
		} else {
			time.Sleep(time.Until(due))
		}
		now := time.Now()
		all := !now.Before(due)
		h.mu.Lock()
		joining = false
		for _, l := range h.receivers {
			joins := l.pc.Load() == nil && len(l.sockets) > 0
			joining = joining || joins
			if all || joins {
				for _, s := range l.sockets {
					h.read(l, s)
				}
			}
			if all {
				l.sendFeedback(now)
			}
		}
		if all {
			h.longestWait = max(h.longestWait, now.Sub(last))
			h.readAt, last, due = now, now, h.epoch.next(now, readInterval)
		}
		if all && !now.Before(auditDue) {
			auditDue = h.epoch.next(now, auditInterval)
			for _, r := range h.rooms {
				r.audit(now)
			}
		}
		h.mu.Unlock()
	}
}

func (h *collector) read(l *receiver, s *mediaio.Socket) {
	f := l.format.Load()
	for {
		n := h.batch.Read(s)
		for i := range n {
			arrivedAt, size := h.batch.About(i)
			l.lastPacketAt.Store(arrivedAt)
			for b := h.batch.Datagram(i); len(b) > 0; {
				packet := b
				if size > 0 {
					packet = b[:min(size, len(b))]
				}
				b = b[len(packet):]
				if mediaio.IsMedia(packet) {
					h.handleRTP(l, f, packet, arrivedAt)
					continue
				}
				// pion needs only the NACKs and PLIs for its senders, so other RTCP is not passed on. A report about an
				// unknown SSRC can deadlock pion if it arrives while the peer connection is closing.
				if mediaio.IsRTCP(packet) && !h.handleRTCP(l, packet, arrivedAt) {
					continue
				}
				l.keys.Hello(packet)
				h.batch.Pass(s, i, packet)
			}
		}
		if n < mediaio.ReadBatch {
			return
		}
	}
}

// rtpHeaderSize is the size of an RTP header without extensions, in bytes.
const rtpHeaderSize = 12

// handleRTP decrypts an RTP packet and adds it to the statistics. arrivedAt is in Unix µs.
func (h *collector) handleRTP(l *receiver, f *mediaio.Format, packet []byte, arrivedAt int64) {
	ssrc := binary.BigEndian.Uint32(packet[8:])
	if seq, ok := mediaio.Extension(packet, f.Transport); ok {
		l.recorder.Record(ssrc, seq, arrivedAt)
		l.transportCC = true
	}
	kind := packet[1] & 0x7f
	p := receive.Packet{
		At: arrivedAt * 1000, SSRC: ssrc, Seq: binary.BigEndian.Uint16(packet[2:]), Size: len(packet),
		Video: !f.Audio[kind], Repair: f.RTX[kind],
	}
	payload, err := l.keys.Open(h.plain, packet, &h.header)
	if p.Damaged = err != nil; err == nil && p.Repair {
		if len(payload) < 2 {
			return // padding
		}
		p.SSRC, p.Seq, payload = f.Repaired[ssrc], binary.BigEndian.Uint16(payload), payload[2:] // RFC 4588 section 4
	}
	p.Marked, p.Bare = h.header.Marker, len(payload)+rtpHeaderSize
	if found, intact := clip.Stamp(&h.stamp, payload); found {
		p.Stamp, p.Damaged = &h.stamp, !intact
	}
	l.stats.Take(p)
}

// handleRTCP records the sender reports in an RTCP packet. arrivedAt is in Unix µs. It reports whether the packet
// requests a retransmission or a keyframe.
func (h *collector) handleRTCP(l *receiver, packet []byte, arrivedAt int64) (requests bool) {
	plain, err := l.keys.OpenRTCP(h.plain, packet)
	return err == nil && mediaio.ReadRTCP(plain, func(ssrc, sent uint32) { l.stats.SenderReport(ssrc, sent, arrivedAt*1000) })
}

// sendFeedback sends any RTCP feedback that is due.
func (l *receiver) sendFeedback(now time.Time) {
	pc := l.pc.Load()
	if pc == nil {
		return
	}
	var out []rtcp.Packet
	if now.After(l.nextFeedback) {
		l.nextFeedback = now.Add(feedbackInterval)
		out = l.recorder.BuildFeedbackPacket()
	}
	if out = append(out, l.stats.Feedback(now.UnixNano())...); len(out) > 0 {
		_ = pc.WriteRTCP(out) // a closed connection is detected elsewhere
	}
}

// sum returns the current totals. The caller must hold mu.
func (h *collector) sum() counts {
	t := h.totals
	return counts{received: t.Sound.Received + t.Video.Received, lost: t.Sound.Lost + t.Video.Lost, bytes: t.Sound.Bytes + t.Video.Bytes}
}

// overflows returns how many datagrams the participants' sockets have dropped. The counter of the network namespace
// would include the drops of an overloaded server.
func (h *collector) overflows() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	n := h.overflowed
	for _, l := range h.receivers {
		for _, s := range l.sockets {
			n += s.Overflows()
		}
	}
	return n
}

// resetCounts resets the counters and returns their previous values.
func (h *collector) resetCounts(now time.Time) counts {
	h.mu.Lock()
	defer h.mu.Unlock()
	before, t := h.sum(), h.totals
	t.Sound, t.Video, t.Encodings, t.Events, h.longestWait = result.Count{}, result.Count{}, [4]int64{}, result.Events{}, 0
	clear(t.Frames[:])
	t.Jitter.Reset()
	for _, to := range t.Needed {
		clear(to)
	}
	for _, l := range h.receivers {
		l.stats.Begin(now.UnixNano())
	}
	return before
}

// finish copies the counters to out.
func (h *collector) finish(out *result.Result, regions []string, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, l := range h.receivers {
		l.stats.End(now.UnixNano())
	}
	t := h.totals
	out.Sound, out.Video, out.Events, out.Jitter = t.Sound, t.Video, t.Events, t.Jitter.Clone()
	copy(out.Encodings[:], t.Encodings[:])
	for from := range t.Needed {
		for to, bytes := range t.Needed[from] {
			if bytes > 0 {
				out.Links = append(out.Links, result.Link{From: regions[from], To: regions[to], Minimum: bytes})
			}
		}
	}
	for _, l := range h.receivers {
		g := &l.gaps
		g.audio, g.video, g.hasAudio, g.hasVideo = l.stats.Gaps(now.UnixNano())
		if first := l.stats.FirstPicture; first > 0 && l.dialledAt > 0 {
			out.Picture.Add(time.Duration(first - l.dialledAt))
		}
	}
}

// close releases all sockets. It must be called after run has returned.
func (h *collector) close() {
	for _, l := range h.receivers {
		l.reset()
	}
}
