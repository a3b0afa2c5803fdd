package rtc

import (
	"math"
	"sync/atomic"

	"github.com/pion/rtcp"

	"maille/relay"
	"maille/relay/bwe"
	"maille/relay/packet"
)

const (
	// transportOverhead is the size of the SRTP authentication tag and the UDP and IP headers, in bytes.
	transportOverhead = 44
	// A browser applies a REMB until it receives the next one. To lift a limit, the node therefore sends a REMB of
	// rembUnlimited bits per second, and repeats it rembRepeats times in case of packet loss.
	rembUnlimited = 1e9
	rembRepeats   = 5
	// probeSectionLimit is the number of m-lines up to which a negotiation is cheap enough to start one for a probe.
	probeSectionLimit = 128
	// congestedStepLimit caps the time that one update of the estimate counts as congested, in nanoseconds. Updates are
	// further apart only if the client has paused, as a static screen share does.
	congestedStepLimit = 200e6
	// steadyQueueLimit is the queueing delay, in nanoseconds, above which the client needs frequent feedback. Its own
	// congestion control reacts long before bwe.Uplink does.
	steadyQueueLimit = 20e6
)

// pathFromClient detects congestion on a publisher's uplink. Except for queue, it is only used by the goroutine that
// receives the client's packets.
type pathFromClient struct {
	estimate  bwe.Uplink
	sendDelay bwe.SendDelay
	packets   [2]packetRate // by relay.Kind
	queue     atomic.Int64  // see bwe.Uplink.Queue
	updatedAt int64         // when estimate was last updated
	releases  int           // how many more times to send rembUnlimited
	simulcast bool          // the client has sent an upper simulcast layer
}

// queueingDelay returns how long a packet of n bytes has waited on the uplink, in nanoseconds. Only video has send
// times, which also bound the delay of audio. The caller holds mu.
func (r *reader) queueingDelay(p *relay.Packet, n int) float64 {
	sendDelay := &r.pub.peer.inbound.sendDelay
	sendTime, ok := packet.SendTime(p.Buffer()[:n], r.codec.extensions.AbsSendTime)
	if ok {
		sendDelay.Packet(p.Arrived, sendTime)
	}
	return min(r.delay.Queue(p.Arrived, p.Timestamp, r.stream.ClockRate()), sendDelay.Bound(p.Arrived))
}

// measure adds a packet of n bytes to the uplink estimate; see bwe.Uplink.Packet for queue. If the publisher must be
// limited, it sends a REMB (draft-alvestrand-rmcat-remb), which caps the browser's own estimate.
func (r *reader) measure(now int64, n int, queue float64) {
	peer := r.pub.peer
	c := &peer.inbound
	peer.readings.uplinkBytes.Add(uint64(n + transportOverhead))
	c.simulcast = c.simulcast || r.encoding > 0
	if queue > steadyQueueLimit && !math.IsInf(queue, 1) {
		peer.media.HurryFeedback(now)
	}
	if !c.estimate.Packet(now, n+transportOverhead, r.pub.track.Kind() == relay.Audio, queue) {
		return
	}
	c.queue.Store(c.estimate.Queue())
	// libwebrtc retransmits what transport-cc reports as lost, even without a NACK, and before any new frame
	// (RtpVideoSender::OnPacketFeedbackVector). When the bandwidth collapses, the lowest layer would wait for seconds
	// behind packets of the layers that are shed. Lasting loss is reported, because the client's estimate needs it.
	peer.media.OmitLosses(c.simulcast && c.estimate.Onset(now))
	if c.estimate.Queue() > 0 || c.estimate.Limit() > 0 {
		peer.readings.uplinkCongested.Add(min(now-c.updatedAt, congestedStepLimit))
	}
	c.updatedAt = now
	if c.estimate.TakeProbe() {
		peer.post(peer.requestProbe)
	}
	bitrate := 8 * c.estimate.Limit()
	switch {
	case r.codec.extensions.TransportCC == 0: // without transport-cc, the client might adopt a REMB as its target bitrate
		return
	case bitrate > 0:
		c.releases = rembRepeats
	case c.releases > 0:
		c.releases--
		bitrate = rembUnlimited
	default:
		return
	}
	peer.sendControl(&rtcp.ReceiverEstimatedMaximumBitrate{Bitrate: float32(bitrate), SSRCs: []uint32{r.stream.SSRC}})
}

// requestProbe makes libwebrtc probe its uplink, which it does after every answer (see sdp.Section.AllowBitrate).
func (p *Peer) requestProbe() {
	var sections int
	locked(&p.mu, func() { sections = len(p.sections) })
	if (p.role == Duplex || p.options.OffersOnRequest) && p.options.Libwebrtc && sections <= probeSectionLimit && !p.engine.shedding() {
		p.h.Sections(0, 0)
	}
}
