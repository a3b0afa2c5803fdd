package sip

import (
	"encoding/binary"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/pion/rtp"

	"maille/relay"
)

// DTMF digits arrive as RTP telephone events (RFC 4733), in SIP INFO requests, or as tones in the audio.

// dtmfDigits holds the digits for event codes 0 to 15. Participants receive the letters in lower case, as from LiveKit.
const dtmfDigits = "0123456789*#abcd"

// dtmfMethod is a way of sending digits, as a bit. A higher value is more reliable.
type dtmfMethod uint8

const (
	inBand dtmfMethod = 1 << iota
	sipInfo
	rtpEvent
)

const (
	// duplicateTimeout is how long after a digit its copy can arrive by another method. SIP INFO is sent when the key
	// is released, so this covers a long press.
	duplicateTimeout = int64(5 * time.Second)
	// toneMuteTime is how long the phone's audio is muted when a telephone event starts. If the trunk also sends tones,
	// they are still in the jitter buffer, and the last digit of a PIN would be heard in the meeting that it opens.
	toneMuteTime = int64(200 * time.Millisecond)
	// echoFrames is how long tones are ignored after this node has sent a digit, which an analogue line echoes (400 ms).
	echoFrames = 20
)

// digitFilter counts each digit once when a trunk sends it by several methods. After the first digit by one method, it
// ignores the less reliable ones.
type digitFilter struct {
	best   dtmfMethod
	recent [4]receivedDigit // oldest first; one method can be several digits ahead of another
}

type receivedDigit struct {
	digit   byte
	methods dtmfMethod // all by which it has arrived
	at      int64
}

func (f *digitFilter) accept(digit byte, method dtmfMethod, now int64) bool {
	if method < f.best {
		return false
	}
	f.best = method
	for i, r := range f.recent {
		if r.digit == digit && r.methods&method == 0 && now-r.at < duplicateTimeout {
			f.recent[i].methods |= method
			return false
		}
	}
	copy(f.recent[:], f.recent[1:])
	f.recent[len(f.recent)-1] = receivedDigit{digit, method, now}
	return true
}

// sourceChanged accepts all methods again, because the call may now lead to another device.
func (f *digitFilter) sourceChanged() { f.best = inBand }

// queueDigit queues a received digit for the call. The caller must hold mu.
func (l *rtpSession) queueDigit(digit byte, method dtmfMethod, now int64) {
	l.pressed.Store(true)
	if l.digitFilter.accept(digit, method, now) {
		select {
		case l.digits <- digit:
		default:
		}
	}
}

// receiveTone is called by the player, with mu held.
func (l *rtpSession) receiveTone(digit byte, now int64) {
	if !l.params.held && l.echo == 0 {
		l.queueDigit(digit, inBand, now)
	}
}

// receiveEvent handles a telephone event with the given clock rate. The caller must hold mu.
func (l *rtpSession) receiveEvent(p *rtp.Packet, rate int, now int64) {
	if digit, ok := l.events.receive(p, rate, now); ok {
		l.queueDigit(digit, rtpEvent, now)
		l.mutedUntil = now + toneMuteTime
	}
}

// receiveInfo handles the body of a SIP INFO request. It is safe to call from any goroutine.
func (l *rtpSession) receiveInfo(contentType, body string) {
	if digit, ok := parseInfoDTMF(contentType, body); ok {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.queueDigit(digit, sipInfo, relay.Now())
	}
}

const (
	// maxEventStep is the longest interval between two packets of one event, in milliseconds. Two digits start at least
	// 80 ms apart (ITU-T Q.24).
	maxEventStep = 60
	// minPause is the shortest pause between two digits (ITU-T Q.24).
	minPause = int64(40 * time.Millisecond)
	// A packet counts as reordered if it is at most reorderWindow packets and reorderTimeout behind the latest event
	// packet. Beyond that, the sender has restarted its numbering.
	reorderWindow  = 32
	reorderTimeout = int64(500 * time.Millisecond)
)

// eventPacket is one packet of a telephone event (RFC 4733 section 2.3).
type eventPacket struct {
	ssrc, timestamp uint32
	seq             uint16
	code            byte
	marker, end     bool
	duration        int // in RTP ticks
	arrived         int64
}

// eventReceiver extracts digits from telephone events. In RFC 4733, the timestamp identifies an event. That is not enough
// in practice: gateways reuse one timestamp for several digits or advance it within a digit, the clock restarts after a
// transfer, and the first or last packets of a digit get lost.
type eventReceiver struct {
	started  bool
	last     eventPacket // latest packet of the current event
	previous eventPacket // latest packet of the event before it
}

// receive returns the digit in p if this is the first packet received for that digit.
func (r *eventReceiver) receive(p *rtp.Packet, rate int, now int64) (digit byte, ok bool) {
	if len(p.Payload) < 4 {
		return 0, false
	}
	e := eventPacket{
		ssrc: p.SSRC, timestamp: p.Timestamp, seq: p.SequenceNumber, marker: p.Marker, arrived: now,
		code: p.Payload[0], end: p.Payload[1]&0x80 != 0, duration: int(binary.BigEndian.Uint16(p.Payload[2:])),
	}
	switch {
	case !r.started:
	case r.isLate(e):
		return 0, false
	case e.continues(r.last, rate*maxEventStep/1000):
		e.end = e.end || r.last.end
		r.last = e
		return 0, false
	}
	r.started, r.previous, r.last = true, r.last, e
	if int(e.code) >= len(dtmfDigits) {
		return 0, false
	}
	return dtmfDigits[e.code], true
}

// isLate reports whether e is a duplicate, was reordered, or repeats the end of the previous event.
func (r *eventReceiver) isLate(e eventPacket) bool {
	if e.arrived-r.last.arrived > reorderTimeout {
		return false
	}
	if e.ssrc == r.last.ssrc && r.last.seq-e.seq < reorderWindow && int32(e.timestamp-r.last.timestamp) <= 0 {
		return true
	}
	return e.end && e.ssrc == r.previous.ssrc && e.code == r.previous.code && e.timestamp == r.previous.timestamp && e.timestamp != r.last.timestamp
}

// continues reports whether e belongs to the same event as the packet before it. step is maxEventStep in RTP ticks.
func (e eventPacket) continues(last eventPacket, step int) bool {
	advance := int(int32(e.timestamp - last.timestamp))
	near := -step <= advance && advance <= step
	switch {
	case e.code != last.code:
		return false
	case e.end && near:
		return true
	case last.end && (advance != 0 || e.marker):
		return false
	case !last.end && !e.marker && last.duration > math.MaxUint16-2*step:
		// The duration of a long press overflows, and a new segment starts (RFC 4733 section 2.5.1.3).
		return advance >= 0 && advance <= math.MaxUint16+step
	case near && e.duration < last.duration:
		// Either the timestamp is reused for a new digit, or a relay has renumbered packets that were out of order.
		return e.arrived-last.arrived < minPause && (!last.end || 2*e.duration > last.duration)
	}
	return near || advance > 0 && e.duration-last.duration >= advance // the timestamp advances, and packets were lost
}

// parseInfoDTMF returns the digit in the body of a SIP INFO request. An application/dtmf body is just the digit; in
// application/dtmf-relay the digit follows "Signal=". Some systems send the event code, such as 11 for #.
func parseInfoDTMF(contentType, body string) (digit byte, ok bool) {
	switch kind, _ := splitHeaderValue(contentType); kind {
	case "application/dtmf":
	case "application/dtmf-relay":
		_, rest, found := strings.Cut(strings.ToLower(body), "signal")
		rest, found2 := strings.CutPrefix(strings.TrimSpace(rest), "=")
		if !found || !found2 {
			return 0, false
		}
		body, _, _ = strings.Cut(strings.TrimSpace(rest), "\n")
	default:
		return 0, false
	}
	body = strings.ToLower(strings.TrimSpace(body))
	if code, err := strconv.ParseUint(body, 10, 8); err == nil && int(code) < len(dtmfDigits) {
		return dtmfDigits[code], true
	}
	if len(body) != 1 || !strings.Contains(dtmfDigits, body) {
		return 0, false
	}
	return body[0], true
}
