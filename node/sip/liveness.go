package sip

import (
	"cmp"
	"errors"
	"time"

	"github.com/emiago/sipgo/sip"

	"maille/proto/livekit"
)

const (
	// idleProbeDelay is how long a call may go without receiving a packet before the remote party is probed. Without a
	// media timeout, missing packets alone do not end the call, because phones may send nothing during silence.
	idleProbeDelay = int64(30 * time.Second)
	// firstPacketTimeout is the shortest media timeout until the first packet has arrived, as on LiveKit's server. Carriers
	// can take several seconds to connect the audio.
	firstPacketTimeout = 30 * time.Second
	// keepAliveInterval is the interval between keep-alives on a call's TLS connection. Kamailio closes an idle connection
	// after 2 min, and load balancers and NATs after as little as 30 s.
	keepAliveInterval = int64(25 * time.Second)
)

var (
	errGone           = errors.New("the remote party is not responding")
	errMediaTimeout   = errors.New("no audio arrived within the media timeout")
	errSessionExpired = errors.New("the session timer expired")
)

// liveness holds what a call needs to notice that the remote party is gone. Times are in relay.Now nanoseconds.
type liveness struct {
	startedAt int64 // when the media loop started
	heldAt    int64 // when the call was last seen on hold
	probedAt  int64
	pingedAt  int64
	silent    bool // the call has been counted as one without audio
}

// checkLiveness ends a call whose remote party is gone, and sends the requests that keep the session alive.
func (c *call) checkLiveness(now int64) {
	l, lastPacketAt := &c.liveness, c.media.lastPacketAt.Load()
	if !c.media.expectsAudio() {
		l.heldAt = now
	}
	if !l.silent && lastPacketAt <= l.startedAt && now-max(lastPacketAt, l.heldAt) > int64(firstPacketTimeout) {
		l.silent = true
		c.service.failures.add(noAudio)
	}
	if timeout := c.mediaTimeout(); timeout > 0 {
		if lastPacketAt <= l.startedAt {
			timeout = max(timeout, firstPacketTimeout)
		}
		if now-max(lastPacketAt, l.heldAt) > int64(timeout) {
			c.cancel(errMediaTimeout)
			return
		}
	}
	var expired, refresh bool
	c.dialog.update(func(d *dialog) { expired, refresh = d.timer.due(time.Now()) })
	switch {
	case expired:
		c.cancel(errSessionExpired)
	case refresh:
		c.start(c.refreshSession)
	case now-max(lastPacketAt, l.probedAt) > idleProbeDelay:
		l.probedAt = now
		c.start(c.probe)
	case now-l.pingedAt > keepAliveInterval:
		l.pingedAt = now
		// A new connection is no substitute: a proxy that gives only its IP address cannot prove it with its certificate.
		if flow := c.dialog.currentPath().flow; flow.transport == "TLS" {
			c.start(func() { c.ua.server.ping(flow) })
		}
	}
}

// mediaTimeout returns how long the call may go without packets, or 0 for no limit. The most specific setting applies.
func (c *call) mediaTimeout() time.Duration {
	of := func(m *livekit.SIPMediaConfig) time.Duration { return max(0, m.GetMediaTimeout().AsDuration()) }
	node := time.Duration(c.service.cfg.MediaTimeoutS) * time.Second
	if c.out != nil {
		return cmp.Or(of(c.out.request.Media), of(c.out.trunk.Media), node)
	}
	return cmp.Or(of(c.rejoinRule.Load().GetMedia()), of(c.trunk.Media), node)
}

// isGone reports whether the result of a request shows that the dialog no longer exists (RFC 3261 section 12.2.1.2).
func isGone(res *sip.Response, err error) bool {
	return err != nil || res.StatusCode == sip.StatusCallTransactionDoesNotExists || res.StatusCode == sip.StatusRequestTimeout
}

// probe sends OPTIONS and ends the call if the remote party does not recognize the call or does not respond.
func (c *call) probe() {
	if a, err := c.requestIn(c.ctx, c.dialog, sip.OPTIONS, nil); isGone(a.res, err) {
		c.cancel(errGone)
	}
}

// refreshSession restarts the session timer with an UPDATE or, if the remote party does not allow that, with a
// re-INVITE that repeats this node's latest SDP (RFC 4028 section 7.4).
func (c *call) refreshSession() {
	d, method := c.dialog, sip.UPDATE
	var headers []sip.Header
	var sdp []byte
	busy := false
	d.update(func(d *dialog) {
		if headers = append(capabilities(), d.timer.headers()...); d.allowsUpdate {
			return
		}
		if busy = len(d.acks) > 0; busy { // the remote party's re-INVITE is in progress
			d.timer.postpone(true, time.Now())
		}
		method, d.inviting = sip.INVITE, !busy
	})
	if busy {
		return
	}
	if method == sip.INVITE {
		sdp = c.media.description()
	}
	a, err := c.requestIn(c.ctx, d, method, sdp, headers...)
	if err == nil && a.res.IsSuccess() && method == sip.INVITE {
		if err := c.media.acceptAnswer(sdpOf(a.res)); err != nil {
			c.log.Info("the answer to a session refresh is unusable; the audio continues unchanged", "err", excerpt(err))
		}
	}
	d.update(func(d *dialog) { d.inviting = false })
	if isGone(a.res, err) {
		c.cancel(errGone)
		return
	}
	if a.res.IsSuccess() {
		d.update(func(d *dialog) { d.timer.accepted(a.res, time.Now()) })
		c.refreshTarget(a.res.Contact())
		if method == sip.INVITE {
			_ = c.acknowledge(d, a) // without the ACK, the remote party hangs up
		}
		return
	}
	d.update(func(d *dialog) {
		code := a.res.StatusCode
		notAllowed := method == sip.UPDATE && (code == sip.StatusMethodNotAllowed || code == sip.StatusNotImplemented)
		d.allowsUpdate = d.allowsUpdate && !notAllowed
		d.timer.postpone(d.timer.raise(a.res) || notAllowed || code == sip.StatusRequestPending, time.Now())
	})
}
