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
	"maille/bench/load/receive"
	"maille/bench/load/result"
	"maille/bench/load/stamp"
	"maille/bench/load/wire"
)

const (
	// readInterval is how often the sockets are read. The kernel notes when each packet arrived, and
	// Chromium also looks for missing packets every 20 ms.
	readInterval = 20 * time.Millisecond
	// joinInterval is how often those of people who join are read, so that their handshakes do not take
	// longer.
	joinInterval = 4 * time.Millisecond
	// congestionInterval is about how often Chromium sends transport-wide feedback.
	congestionInterval = 100 * time.Millisecond
)

// listener receives the media of one participant.
type listener struct {
	hall   *hall
	keys   *wire.Keys
	format atomic.Pointer[wire.Format] // from the newest description of the server
	pc     atomic.Pointer[webrtc.PeerConnection]
	heard  atomic.Int64 // when the newest packet arrived, in µs since 1970

	// The rest is guarded by the hall.
	sockets    []*wire.Socket
	account    *receive.Subscriber
	ssrc       uint32
	recorder   *twcc.Recorder
	congestion time.Time // when transport-wide feedback is due
	// hoped is when the participant dialled for the first time, in ns since 1970, or 0 if no camera
	// was on then.
	hoped int64
}

// hall reads the sockets of all listeners from one goroutine, on which their accounts depend.
type hall struct {
	began beat

	mu        sync.Mutex // guards what follows, and the listeners
	listeners []*listener
	totals    *receive.Totals
	longest   time.Duration // longest time between two reads
	batch     *wire.Batch
	// Memory for one packet.
	plain  []byte
	header rtp.Header
	stamp  stamp.Stamp
}

func newHall(regions int, began beat) *hall {
	return &hall{began: began, totals: receive.NewTotals(regions), batch: wire.NewBatch(), plain: make([]byte, 1<<11)}
}

func (h *hall) add(region int, ssrc uint32) *listener {
	l := &listener{hall: h, ssrc: ssrc, account: receive.NewSubscriber(region, ssrc, h.totals)}
	l.reset()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.listeners = append(h.listeners, l)
	return l
}

// reset ends a connection and prepares for the next one.
func (l *listener) reset() {
	l.hall.mu.Lock()
	defer l.hall.mu.Unlock()
	for _, s := range l.sockets {
		s.Release()
	}
	l.sockets, l.keys, l.recorder = nil, new(wire.Keys), twcc.NewRecorder(l.ssrc)
	l.pc.Store(nil)
	l.format.Store(new(wire.Format))
	l.account.Disconnected()
}

// leave says that the participant has left on purpose and will return.
func (l *listener) leave() {
	l.hall.mu.Lock()
	defer l.hall.mu.Unlock()
	l.account.Leave()
}

// own adds a socket that pion opened.
func (l *listener) own(s *wire.Socket) {
	l.hall.mu.Lock()
	defer l.hall.mu.Unlock()
	l.sockets = append(l.sockets, s)
}

// run reads until done is closed.
func (h *hall) run(done <-chan struct{}) {
	last, due := time.Now(), time.Now()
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
		for _, l := range h.listeners {
			joins := l.pc.Load() == nil && len(l.sockets) > 0
			joining = joining || joins
			if all || joins {
				for _, s := range l.sockets {
					h.read(l, s)
				}
			}
			if all {
				l.answer(now)
			}
		}
		if all {
			h.longest = max(h.longest, now.Sub(last))
			last, due = now, h.began.next(now, readInterval)
		}
		h.mu.Unlock()
	}
}

func (h *hall) read(l *listener, s *wire.Socket) {
	f := l.format.Load()
	for {
		n := h.batch.Read(s)
		for i := range n {
			came, size := h.batch.About(i)
			l.heard.Store(came)
			for b := h.batch.Datagram(i); len(b) > 0; {
				packet := b
				if size > 0 {
					packet = b[:min(size, len(b))]
				}
				b = b[len(packet):]
				if wire.IsMedia(packet) {
					h.take(l, f, packet, came)
					continue
				}
				// pion needs only the requests to its senders. A report about an SSRC that it does not know can deadlock it if
				// that arrives while the peer connection closes.
				if wire.IsRTCP(packet) && !h.report(l, packet, came) {
					continue
				}
				l.keys.Hello(packet)
				h.batch.Pass(s, i, packet)
			}
		}
		if n < wire.ReadBatch {
			return
		}
	}
}

// rtpHeader is the size of an RTP header without extensions, in bytes.
const rtpHeader = 12

// take accounts for a packet that arrived at a time in microseconds.
func (h *hall) take(l *listener, f *wire.Format, packet []byte, came int64) {
	ssrc := binary.BigEndian.Uint32(packet[8:])
	if seq, ok := wire.Extension(packet, f.Transport); ok {
		l.recorder.Record(ssrc, seq, came)
	}
	kind := packet[1] & 0x7f
	p := receive.Packet{
		At: came * 1000, SSRC: ssrc, Seq: binary.BigEndian.Uint16(packet[2:]), Size: len(packet),
		Video: !f.Audio[kind], Repair: f.RTX[kind],
	}
	payload, err := l.keys.Open(h.plain, packet, &h.header)
	if p.Damaged = err != nil; err == nil && p.Repair {
		if len(payload) < 2 {
			return // padding
		}
		p.SSRC, p.Seq, payload = f.Repaired[ssrc], binary.BigEndian.Uint16(payload), payload[2:] // RFC 4588 section 4
	}
	p.Marked, p.Bare = h.header.Marker, len(payload)+rtpHeader
	if found, intact := clip.Stamp(&h.stamp, payload); found {
		p.Stamp, p.Damaged = &h.stamp, !intact
	}
	l.account.Take(p)
}

// report notes the sender reports in a packet that arrived at a time in microseconds. It reports whether the packet
// requests a retransmission or a keyframe.
func (h *hall) report(l *listener, packet []byte, came int64) (requests bool) {
	plain, err := l.keys.OpenRTCP(h.plain, packet)
	return err == nil && wire.ReadRTCP(plain, func(ssrc, sent uint32) { l.account.SenderReport(ssrc, sent, came*1000) })
}

// answer sends the RTCP that is due.
func (l *listener) answer(now time.Time) {
	pc := l.pc.Load()
	if pc == nil {
		return
	}
	var out []rtcp.Packet
	if now.After(l.congestion) {
		l.congestion = now.Add(congestionInterval)
		out = l.recorder.BuildFeedbackPacket()
	}
	if out = append(out, l.account.Feedback(now.UnixNano())...); len(out) > 0 {
		_ = pc.WriteRTCP(out) // a connection that ended is noticed elsewhere
	}
}

// sum returns what was counted so far. The caller holds mu.
func (h *hall) sum() counts {
	t := h.totals
	return counts{received: t.Sound.Received + t.Video.Received, lost: t.Sound.Lost + t.Video.Lost, bytes: t.Sound.Bytes + t.Video.Bytes}
}

// begin forgets what was counted so far, and returns it.
func (h *hall) begin(now time.Time) counts {
	h.mu.Lock()
	defer h.mu.Unlock()
	before, t := h.sum(), h.totals
	t.Sound, t.Video, t.Encodings, t.Events, h.longest = result.Count{}, result.Count{}, [4]int64{}, result.Events{}, 0
	t.Jitter.Reset()
	for _, to := range t.Needed {
		clear(to)
	}
	for _, l := range h.listeners {
		l.account.Begin(now.UnixNano())
	}
	return before
}

// finish writes the counts into the results.
func (h *hall) finish(out *result.Result, regions []string, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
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
	for _, l := range h.listeners {
		sound, picture, hasSound, hasPicture := l.account.Gaps(now.UnixNano())
		if hasSound {
			out.SoundGaps.Add(sound)
		}
		if hasPicture {
			out.PictureGaps.Add(picture)
		}
		if first := l.account.FirstPicture; first > 0 && l.hoped > 0 {
			out.Picture.Add(time.Duration(first - l.hoped))
		}
	}
}

// close releases all sockets, after run has ended.
func (h *hall) close() {
	for _, l := range h.listeners {
		l.reset()
	}
}
