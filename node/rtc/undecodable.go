package rtc

import (
	"maille/node/rtc/decoding"
	"maille/relay/packet"
)

// checkDecoding starts to watch whether the client decodes the current codec. It needs transport-cc feedback. The
// caller holds mu.
func (s *Subscriber) checkDecoding(b *binding, h *packet.Header) {
	f := &s.out
	if s.down.Undecodable == nil || f.judged || h.SSRC != b.ssrc {
		return
	}
	if f.check == nil {
		f.check = new(decoding.Check)
	}
	f.check.Sent(decoding.Packet{
		Seq: h.Seq, TransportSeq: h.TransportCC, StartsKey: s.key != 0 && h.Seq == uint16(s.key), Marker: h.Marker,
	}, s.peer.engine.now())
}

// judgeRequest calls Down.Undecodable if a keyframe request completes the evidence.
func (s *Subscriber) judgeRequest(now int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.out.check == nil {
		return
	}
	undecodable := s.out.check.Requested(&s.peer.path.sender.Load().History, now)
	if undecodable {
		s.out.check, s.out.judged = nil, true
		mime := s.track.Mime()
		s.peer.post(func() { s.down.Undecodable(mime) })
	}
}

// judgeSilence ends the check once the client has stopped requesting keyframes. silent is true while the client sends
// no feedback. The caller holds mu.
func (s *Subscriber) judgeSilence(silent bool, now int64) {
	if s.out.check == nil {
		return
	}
	passed := s.out.check.Passed(silent, now)
	if passed {
		s.out.check, s.out.judged = nil, true
	}
}

// silent reports whether the client has stopped sending transport-cc feedback.
func (c *pathToClient) silent() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	sender := c.sender.Load()
	return sender != nil && sender.Silent()
}
