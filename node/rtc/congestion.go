package rtc

import (
	"sync/atomic"

	"github.com/pion/rtcp"

	"maille/relay"
	"maille/relay/bwe"
)

const (
	// transportOverhead in bytes: the SRTP authentication tag, UDP and IP.
	transportOverhead = 44
	// A browser keeps a REMB until the next one. So a limit ends with rembUnlimited bits per second,
	// sent rembRepeats times in case of loss.
	rembUnlimited = 1e9
	rembRepeats   = 5
)

// pathFromClient watches the path from a publisher for congestion. Only the goroutine that takes the
// client's packets uses it, except for queue.
type pathFromClient struct {
	estimate bwe.Uplink
	queue    atomic.Int64 // see bwe.Uplink.Queue
	releases int          // how often rembUnlimited is still to be sent
}

// measure counts a packet of n bytes; see bwe.Uplink.Packet for queue. It sends the publisher's limit,
// if there is one, as a REMB (draft-alvestrand-rmcat-remb), which caps the browser's own estimate.
func (r *reader) measure(now int64, n int, queue float64) {
	peer := r.pub.peer
	c := &peer.inbound
	if !c.estimate.Packet(now, n+transportOverhead, r.pub.track.Kind() == relay.Audio, queue) {
		return
	}
	c.queue.Store(c.estimate.Queue())
	bitrate := 8 * c.estimate.Limit()
	switch {
	case r.codec.extensions.TransportCC == 0: // the client might take a REMB for its target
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
