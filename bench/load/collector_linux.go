package load

import (
	"encoding/binary"
	"sync"
	"sync/atomic"
	"time"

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
	// reportInterval is how often a publisher sends sender reports.
	reportInterval = time.Second
)

// receiver receives the media of one participant.
type receiver struct {
	collector    *collector
	format       atomic.Pointer[mediaio.Format] // from the server's latest SDP
	lastPacketAt atomic.Int64                   // arrival time of the latest packet, in Unix µs

	// The remaining fields are guarded by collector.mu.
	sockets []socket
	// The peer connections, which may be the same. They are nil while the participant is joining.
	publisher, subscriber *mediaio.Conn
	stats                 *receive.Subscriber
	ssrc                  uint32
	recorder              receive.TransportCC
	nextFeedback          time.Time // when transport-wide feedback is next due
	nextReports           time.Time // when sender reports are next due
	transportCC           bool      // the server has asked for transport-wide feedback
	// dialledAt is when the participant first dialled, in Unix ns, or 0 if no camera was on at that time.
	dialledAt int64
	gaps      arrivalGaps // at the end of the measurement
}

// socket is a socket of a peer connection.
type socket struct {
	*mediaio.Socket
	conn    *mediaio.Conn
	watched bool // by collector.watcher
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
	watcher     mediaio.Watcher // has the sockets of connections that only publish, and so receive only some RTCP
	// Scratch space for one packet.
	plain    []byte
	feedback []byte
	stamp    stamp.Stamp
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
	l.sockets, l.publisher, l.subscriber, l.recorder = nil, nil, nil, receive.TransportCC{}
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
func (l *receiver) addSocket(s *mediaio.Socket, conn *mediaio.Conn) {
	l.collector.mu.Lock()
	defer l.collector.mu.Unlock()
	l.sockets = append(l.sockets, socket{Socket: s, conn: conn})
	l.watch(len(l.sockets) - 1)
}

// connected starts the participant's RTCP.
func (l *receiver) connected(publisher, subscriber *mediaio.Conn) {
	l.collector.mu.Lock()
	defer l.collector.mu.Unlock()
	l.publisher, l.subscriber, l.nextReports = publisher, subscriber, time.Now().Add(reportInterval)
	for i := range l.sockets {
		l.watch(i)
	}
}

// watch must be called with collector.mu held. A socket that cannot be watched is read every time.
func (l *receiver) watch(i int) {
	if s := &l.sockets[i]; s.conn == l.publisher && s.conn != l.subscriber {
		s.watched = l.collector.watcher.Add(s.Socket) == nil
	}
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
		if all {
			h.watcher.Poll()
		}
		for _, l := range h.receivers {
			joins := l.subscriber == nil && len(l.sockets) > 0
			joining = joining || joins
			if all || joins {
				for _, s := range l.sockets {
					if !s.watched || h.watcher.Take(s.Socket) {
						h.read(l, s)
					}
				}
			}
			if all {
				h.sendRTCP(l, now)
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

// read handles the packets that are waiting in a socket.
func (h *collector) read(l *receiver, s socket) {
	f := l.format.Load()
	for full := true; full; {
		var packets []mediaio.Packet
		packets, full = h.batch.Read(s.Socket)
		for _, p := range packets {
			switch {
			case mediaio.IsMedia(p.Data):
				h.handleRTP(l, s.conn, f, p.Data, p.ArrivedAt)
			case mediaio.IsRTCP(p.Data):
				// pion needs only the PLIs for its senders, so other RTCP is not passed on. A report about an unknown
				// SSRC can deadlock pion if it arrives while the peer connection is closing.
				if h.handleRTCP(l, s.conn, p.Data, p.ArrivedAt) {
					h.batch.Pass(s.Socket, p)
				}
			default:
				s.conn.Keys.Hello(p.Data)
				h.batch.Pass(s.Socket, p)
			}
		}
		if n := len(packets); n > 0 {
			l.lastPacketAt.Store(packets[n-1].ArrivedAt)
		}
	}
}

// handleRTP decrypts an RTP packet and adds it to the statistics. arrivedAt is in Unix µs.
func (h *collector) handleRTP(l *receiver, conn *mediaio.Conn, f *mediaio.Format, packet []byte, arrivedAt int64) {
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
	payload, err := conn.Keys.Open(h.plain, packet)
	if p.Damaged = err != nil; err == nil && p.Repair {
		if len(payload) < 2 {
			return // padding
		}
		p.SSRC, p.Seq, payload = f.Repaired[ssrc], binary.BigEndian.Uint16(payload), payload[2:] // RFC 4588 section 4
	}
	p.Marked, p.Bare = packet[1]&0x80 != 0, len(payload)+mediaio.RTPHeaderSize
	if found, intact := clip.Stamp(&h.stamp, payload); found {
		p.Stamp, p.Damaged = &h.stamp, !intact
	}
	l.stats.Take(p)
}

// handleRTCP records the sender reports in an RTCP packet, and answers its NACKs. arrivedAt is in Unix µs. It reports
// whether the packet requests a keyframe.
func (h *collector) handleRTCP(l *receiver, conn *mediaio.Conn, packet []byte, arrivedAt int64) (pli bool) {
	plain, err := conn.Keys.OpenRTCP(h.plain, packet)
	return err == nil && mediaio.ReadRTCP(plain,
		func(ssrc, sent uint32) { l.stats.SenderReport(ssrc, sent, arrivedAt*1000) },
		func(ssrc uint32, seq uint16) { conn.Resend(ssrc, seq, time.Now()) })
}

// sendRTCP sends the feedback and the sender reports that are due.
func (h *collector) sendRTCP(l *receiver, now time.Time) {
	if l.subscriber == nil {
		return
	}
	h.feedback = h.feedback[:0]
	if now.After(l.nextFeedback) {
		l.nextFeedback = now.Add(feedbackInterval)
		h.feedback = l.recorder.AppendFeedback(h.feedback, l.ssrc)
	}
	for _, p := range l.stats.Feedback(now.UnixNano()) {
		b, _ := p.Marshal() // Feedback stays within the limits of each format
		h.feedback = append(h.feedback, b...)
	}
	if len(h.feedback) > 0 {
		_ = l.subscriber.WriteRTCP(h.feedback) // a closed connection is detected elsewhere
	}
	if now.After(l.nextReports) {
		l.nextReports = epoch(l.nextReports).next(now, reportInterval)
		l.publisher.SendReports(time.Now())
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
	h.watcher.Close()
}
