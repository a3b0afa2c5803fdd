package client

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/pion/webrtc/v4"
	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
)

// firstSections is the number of receive-only m-lines of each kind in a browser's first offer.
const firstSections = 3

// negotiation is the state of the client's offers. Only one offer is outstanding at a time, and changes made in the
// meantime go into the next one.
type negotiation struct {
	client *Client

	// sem guards the fields below, except settled. It is a channel rather than a mutex because it is held while pion
	// blocks, and waiting for a mutex would stop the clock of a synctest bubble.
	sem chan struct{}

	id        uint32
	first     *webrtc.SessionDescription // offer sent in the join request, not yet set as local description
	open      bool                       // the offer with this id has not been answered yet
	again     bool                       // another offer must follow
	restart   bool                       // the next offer restarts ICE
	requested int                        // number of offers requested so far
	covers    int                        // value of requested when the outstanding offer was sent
	settled   atomic.Int64               // value of covers for the last answered offer

	chromium *chromiumOffers // nil without Options.Chromium
}

func (n *negotiation) lock()   { n.sem <- struct{}{} }
func (n *negotiation) unlock() { <-n.sem }

// gzipWriters are pooled, because each uses about 800 kB.
var gzipWriters = sync.Pool{New: func() any { return gzip.NewWriter(nil) }}

// joinRequest sets the query parameters for /rtc/v1. The join request includes the first offer, unless LateOffer is
// set.
func (c *Client) joinRequest(q url.Values, resume bool) error {
	req := &livekit.JoinRequest{
		ClientInfo:         &livekit.ClientInfo{Sdk: c.sdk(), Browser: c.opts.Browser, Version: c.version(), Protocol: c.singleProtocol()},
		ConnectionSettings: &livekit.ConnectionSettings{AutoSubscribe: !c.opts.NoAutoSubscribe, AdaptiveStream: c.opts.AdaptiveStream, SubscriberAllowPause: &c.opts.AllowPause},
	}
	if c.opts.Trailers {
		req.ClientInfo.Capabilities = []livekit.ClientInfo_Capability{livekit.ClientInfo_CAP_PACKET_TRAILER}
	}
	if resume {
		req.Reconnect, req.ParticipantSid = true, c.sid()
	} else if !c.opts.LateOffer {
		o, err := c.pub.CreateOffer(nil)
		if err != nil {
			return err
		}
		n := &c.nego
		n.id, n.first, n.open = 1, &o, true
		req.PublisherOffer = c.nego.offerMessage(o)
	}
	b, err := proto.Marshal(req)
	if err != nil {
		return err
	}
	var zipped bytes.Buffer
	z := gzipWriters.Get().(*gzip.Writer)
	defer gzipWriters.Put(z)
	z.Reset(&zipped)
	_, err = z.Write(b)
	if err = errors.Join(err, z.Close()); err != nil {
		return err
	}
	b, err = proto.Marshal(&livekit.WrappedJoinRequest{Compression: livekit.WrappedJoinRequest_GZIP, JoinRequest: zipped.Bytes()})
	q.Set("join_request", base64.URLEncoding.EncodeToString(b))
	return err
}

// firstOffer is called after the join. It applies the offer that was in the join request, or
// sends the first one now.
func (n *negotiation) firstOffer() error {
	n.lock()
	first := n.first
	n.first = nil
	n.unlock()
	if first != nil {
		return n.client.pub.SetLocalDescription(*first)
	}
	return n.offer(false)
}

// addSections adds receive-only m-lines.
func (c *Client) addSections(audio, video int) error {
	if n := &c.nego; n.chromium != nil {
		n.lock()
		defer n.unlock()
		n.chromium.addReceiving(audio, video)
		return nil
	}
	for i := range audio + video {
		kind := webrtc.RTPCodecTypeAudio
		if i >= audio {
			kind = webrtc.RTPCodecTypeVideo
		}
		if _, err := c.pub.AddTransceiverFromKind(kind, webrtc.RTPTransceiverInit{Direction: webrtc.RTPTransceiverDirectionRecvonly}); err != nil {
			return err
		}
	}
	return nil
}

// offerSections adds receive-only m-lines and sends an offer.
func (n *negotiation) offerSections(audio, video int) error {
	if err := n.client.addSections(audio, video); err != nil {
		return err
	}
	if n.chromium == nil {
		return n.offer(false)
	}
	n.lock()
	defer n.unlock()
	if n.open {
		n.again = true
		return nil
	}
	return n.offerNow()
}

// offer sends an offer, or defers it until the outstanding one is answered.
func (n *negotiation) offer(restart bool) error {
	_, err := n.offerNumber(restart)
	return err
}

func (n *negotiation) offerNumber(restart bool) (number int, err error) {
	n.lock()
	defer n.unlock()
	n.requested++
	n.restart = n.restart || restart
	switch pub := n.client.pub; {
	case n.open && !restart:
		n.again = true
		return n.requested, nil
	case pub.SignalingState() == webrtc.SignalingStateHaveLocalOffer:
		return n.requested, n.repeatOffer()
	}
	return n.requested, n.offerNow()
}

// repeatOffer resends an offer that was lost with the WebSocket, or whose answer was. A browser would replace it, but
// pion cannot roll back, so the ICE restart follows in the next offer. The caller must hold the nego lock.
func (n *negotiation) repeatOffer() error {
	pub := n.client.pub
	n.id++
	n.again, n.restart = true, pub.RemoteDescription() != nil // without an answer, ICE has not started
	return n.client.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_Offer{
		Offer: n.offerMessage(*pub.PendingLocalDescription()),
	}})
}

// offerNow creates and sends an offer. The caller must hold the nego lock.
func (n *negotiation) offerNow() error {
	c := n.client
	if n.chromium != nil && n.id > 0 && n.requested == n.covers { // only receiving m-lines were added
		return n.sendOffer(n.chromium.latest)
	}
	restart := n.restart && c.pub.RemoteDescription() != nil
	o, err := c.pub.CreateOffer(&webrtc.OfferOptions{ICERestart: restart})
	if err != nil {
		return err
	}
	if err := c.pub.SetLocalDescription(o); err != nil {
		return err
	}
	return n.sendOffer(o)
}

// sendOffer sends an offer that pion created. The caller must hold the nego lock.
func (n *negotiation) sendOffer(o webrtc.SessionDescription) error {
	n.id++
	n.open, n.again, n.restart, n.covers = true, false, false, n.requested
	return n.client.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_Offer{
		Offer: n.offerMessage(o),
	}})
}

// offerMessage returns the signalling message for an offer. The caller must hold the nego lock.
func (n *negotiation) offerMessage(o webrtc.SessionDescription) *livekit.SessionDescription {
	if n.client.opts.DTLSClient {
		o.SDP = strings.ReplaceAll(o.SDP, "a=setup:actpass", "a=setup:active") // pion has no setting for this
	}
	if n.chromium != nil {
		o.SDP = n.chromium.expand(o)
	}
	return &livekit.SessionDescription{Type: "offer", Sdp: o.SDP, Id: n.id}
}

// answered applies the answer to the newest offer and ignores others.
func (n *negotiation) answered(a *livekit.SessionDescription) error {
	c := n.client
	n.lock()
	defer n.unlock()
	if !n.open || a.Id != n.id {
		return nil
	}
	if err := n.setAnswer(a.Sdp); err != nil {
		return fmt.Errorf("answer: %w", err)
	}
	n.open = false
	n.settled.Store(int64(n.covers))
	c.mu.Lock()
	c.mids = a.MidToTrackId
	c.notify()
	c.mu.Unlock()
	if err := c.flush(c.pub, &c.earlyPub); err != nil {
		return err
	}
	if n.again {
		return n.offerNow()
	}
	return nil
}

// setAnswer applies an answer, passing pion only the m-lines that it knows about. The caller must hold the nego lock.
func (n *negotiation) setAnswer(sdp string) error {
	c := n.client
	if n.chromium != nil {
		if c.pub.SignalingState() == webrtc.SignalingStateStable {
			return nil // the offer only added receiving m-lines
		}
		sdp = n.chromium.reduce(sdp)
	}
	if err := c.pub.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeAnswer, SDP: sdp}); err != nil {
		return err
	}
	c.nominate(c.pub)
	return nil
}

// negotiate sends an offer, and waits until it is answered and the peer connection is
// connected.
func (c *Client) negotiate(ctx context.Context) error {
	number, err := c.nego.offerNumber(false)
	if err != nil {
		return err
	}
	return c.Wait(ctx, "the publisher transport", func() bool {
		return c.nego.settled.Load() >= int64(number) && c.pub.ConnectionState() == webrtc.PeerConnectionStateConnected
	})
}

// Mids returns the mid_to_track_id of the newest answer.
func (c *Client) Mids() map[string]string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mids
}

// Resume reconnects the signalling WebSocket and restarts ICE, as a client does after a network change. If the
// WebSocket had failed, Left returns a new channel afterwards.
func (c *Client) Resume(ctx context.Context) error {
	c.Cut()
	select {
	case <-c.left: // no other goroutine uses c.left at this point
		c.left, c.leftOnce = make(chan struct{}), sync.Once{}
		c.mu.Lock()
		c.err, c.leave = nil, nil
		c.mu.Unlock()
	default:
	}
	if err := c.dial(ctx, true); err != nil {
		return err
	}
	c.startReading()
	return nil
}

// ResumeAt is like Resume, but connects to a different URL.
func (c *Client) ResumeAt(ctx context.Context, url string) error {
	c.opts.URL = url
	return c.Resume(ctx)
}

// Cut closes only the signalling WebSocket. Resume opens a new one.
func (c *Client) Cut() {
	c.cut.Store(true)
	defer c.cut.Store(false)
	_ = c.ws.Load().CloseNow()
	c.reading.Wait()
}

// singleProtocol returns the protocol version that the client reports to /rtc/v1.
func (c *Client) singleProtocol() int32 {
	if c.opts.NegotiatedChannels {
		return 18
	}
	return 17
}
