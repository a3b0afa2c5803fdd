package rtc

import (
	"bytes"
	"math"
	"time"

	"maille/node/media"
	"maille/relay"
	"maille/relay/codec"
)

// Options are the settings of a Peer.
type Options struct {
	Role Role
	Name string
	// TCPOnly tells the client no UDP address, if the engine has a TCP listener.
	TCPOnly bool
	// Resumed is set for a client that comes from another node; Resume follows.
	Resumed bool
	// Reached, if not nil, is called when a connection of this role gets further, with one of the Steps.
	// It can be called again for a step, must not block, and may not call the peer.
	Reached func(role, step string)
	Playout Playout
	// PadVideo allows RTP padding on video packets, which makes them cheaper to send (see alignment).
	PadVideo bool

	// What follows is for clients that need more than the protocol says, as Chromium and Safari do not.

	// IdleOpen is for Firefox on a Duplex, which plays nothing in a section that was inactive
	// before, and for pion on a Downlink, which plays nothing in a section that two offers in a
	// row had inactive. Sections without a track are described as if there was one, without naming
	// it. Other browsers notice a new track only in a section that was inactive.
	IdleOpen bool
	// AwaitAnswer is for Firefox on a Duplex. RTP can arrive before the SDP answer that names its
	// section, because the answer goes another way, or is lost with its socket. Firefox then
	// takes it for a stream of another section with the same format, and the right section
	// shows nothing, even later. So nothing is sent in a section before the answer was sent and
	// the client had answerTime to apply it. Then the track begins with a keyframe as usual.
	AwaitAnswer bool
	// SmallBundle is for Firefox, which bundles at most 128 m-lines; see SubscriptionLimits.
	SmallBundle bool
	// SilentPackets is for pion (Go SDK), which reports a track with its first packet: a silent one will
	// do.
	SilentPackets bool
	// OneOffer is for clients of WHIP and WHEP, which offer once and have no data channels.
	OneOffer bool
}

// Steps of a connection on its way to media.
const (
	StepICE      = "ICE"
	StepDTLS     = "DTLS"
	StepReceived = "first packet received"
	StepSent     = "first packet sent"
)

func (p *Peer) reached(step string) {
	if f := p.options.Reached; f != nil {
		f(p.role.String(), step)
	}
}

// answerTime is how long a client has for an answer that was written to its socket: TCP can repeat it once
// (200 ms at least, on Linux) and the browser can apply it.
const answerTime = 250 * time.Millisecond

// unanswered is the end of a wait whose answer was not written yet.
const unanswered = math.MaxInt64

// answerWait is how long a subscription waits until the client knows its section; zero for no wait.
type answerWait struct {
	exchange uint64 // counted as by Peer.Exchanges
	until    int64  // engine time
}

// Exchanges is how many of the client's offers were answered.
func (p *Peer) Exchanges() uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.down.requests.exchanges
}

// AnswerSent is called when the answer of an exchange, counted from 1, was written to the client. The
// candidates are sent after it and, with Options.AwaitAnswer, the media.
func (p *Peer) AnswerSent(exchange uint64) {
	p.mu.Lock()
	p.trickle()
	p.mu.Unlock()
	p.eachWait(func(w *answerWait, now int64) {
		if w.until == unanswered && w.exchange <= exchange {
			w.until = now + int64(answerTime)
		}
	})
	p.jobs.wait.RunAt(p.engine.now())
}

// SignallingLost: the client lost its socket, and perhaps the last answers. AnswerSent follows.
func (p *Peer) SignallingLost() {
	p.eachWait(func(w *answerWait, now int64) {
		if now < w.until {
			w.until = unanswered
		}
	})
}

func (p *Peer) eachWait(f func(w *answerWait, now int64)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.engine.now()
	for _, s := range p.down.subs {
		f(&s.wait, now)
	}
}

// endWaits starts the subscriptions whose wait is over, and returns when the next one is.
func (p *Peer) endWaits(int64) (next int64) {
	p.startSubscribers()
	next = media.Never
	p.eachWait(func(w *answerWait, now int64) {
		if now < w.until {
			next = min(next, w.until)
		}
	})
	return next
}

const (
	// silentAfter is how long a track may send nothing until its client gets a silent packet. Running
	// media comes within a round trip to the publisher, or with the next keyframe.
	silentAfter = int64(750 * time.Millisecond)
	// silentEvery is when a silent packet may be taken for lost: pion reports every second.
	silentEvery = int64(1500 * time.Millisecond)
	// maxSilent bounds the silent packets for clients that report nothing.
	maxSilent = 5
)

// silences are 20 ms without sound by codec. Readers of audio take every payload for sound, and an
// empty one for broken. Opus has one frame of full-band CELT (RFC 6716 section 3.1), G.711 and G.722 a
// byte for each of 160 samples.
var silences = map[codec.Codec][]byte{
	codec.Opus: {0xf8, 0xff, 0xfe}, codec.RED: {0xf8, 0xff, 0xfe},
	codec.PCMU: bytes.Repeat([]byte{0xff}, 160), codec.PCMA: bytes.Repeat([]byte{0xd5}, 160), codec.G722: bytes.Repeat([]byte{0xfa}, 160),
}

// sendSilent sends a silent packet, if one is due, until media or a report of the client comes: padding
// for video (RFC 3550 section 5.1), silence for audio. The caller holds mu.
func (s *Subscriber) sendSilent(now int64) {
	b := s.bound.Load()
	if !s.peer.options.SilentPackets || b == nil || !s.started || s.ended || s.out.numbers.Started() || s.silents == maxSilent {
		return
	}
	if s.silentAt == 0 {
		s.silentAt = now + silentAfter
	}
	// Some clients report before anything came, with number 0.
	if r := s.report.Load(); now < s.silentAt || r != nil && r.Highest != 0 {
		return
	}
	s.silents++
	s.silentAt = now + silentEvery
	o := s.out.numbers.Pad(now)
	s.newest = o.Seq
	s.write(&paced{b: b, out: o, silence: silences[s.out.codec] != nil})
}

const (
	// playoutUnit is what the header extension counts in.
	playoutUnit = 10 * time.Millisecond
	// MaxPlayout is the longest delay that the extension's 12 bits can say.
	MaxPlayout = 0xfff * playoutUnit
)

// Playout bounds how long a client holds video back before it shows it, for a smooth picture (the
// playout-delay header extension). The zero value leaves it to the client. Parts of 10 ms count as
// whole, beyond MaxPlayout is MaxPlayout, and a Max below Min is none.
type Playout struct{ Min, Max time.Duration }

// value is the extension's for a kind of media, false for none.
func (p Playout) value(k relay.Kind) (uint32, bool) {
	if p == (Playout{}) || k != relay.Video {
		return 0, false
	}
	units := func(d time.Duration) uint32 {
		return uint32((min(max(d, 0), MaxPlayout) + playoutUnit - 1) / playoutUnit)
	}
	least, most := units(p.Min), units(p.Max)
	if most < least {
		most = units(MaxPlayout)
	}
	return least<<12 | most, true
}

// endPlayoutDelay ends the extension with the first packet that the client reports: it remembers.
func (s *Subscriber) endPlayoutDelay(h *ReceiverReport) {
	if s.peer.options.Playout == (Playout{}) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if h.Highest != 0 && s.sent.Load() > 0 && uint16(h.Highest)-s.begun <= s.newest-s.begun {
		s.delay = false
	}
}
