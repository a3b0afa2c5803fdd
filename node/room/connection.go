package room

import (
	"errors"
	"time"

	"maille/node/quality/connevent"
	"maille/node/room/liveness"
	"maille/node/room/quirks"
	"maille/node/rtc"
	"maille/node/signal"
	"maille/proto/livekit"
	"maille/relay"
)

// connection forwards the events of one of a participant's peer connections to the room's loop.
type connection struct {
	p      *Participant
	target livekit.SignalTarget
}

func (c *connection) post(f func(p *Participant)) {
	c.p.post(func() { f(c.p) })
}

func (c *connection) Candidate(initJSON string, final bool) {
	c.post(func(p *Participant) {
		p.Tell(&livekit.TrickleRequest{CandidateInit: initJSON, Target: c.target, Final: final})
	})
}

func (c *connection) Offer(sdp string, id uint32) {
	c.post(func(p *Participant) {
		p.session.Offer, p.session.OfferedAt = id, p.room.env.Now()
		if p.quirks.Has(quirks.SyncAfterConnect) {
			// The token precedes the offer, so that it never lacks an m-line that the client has.
			if layout := p.sub.Layout(); layout != p.token.layout {
				p.token.layout = layout
				p.token.refresh()
			}
		}
		p.write(&livekit.SignalResponse{Message: &livekit.SignalResponse_Offer{Offer: description("offer", sdp, id, p.sub)}})
	})
}

func (c *connection) Sections(audio, video uint32) {
	c.post(func(p *Participant) { p.Tell(&livekit.MediaSectionsRequirement{NumAudios: audio, NumVideos: video}) })
}

func (c *connection) State(s rtc.State, why error) {
	c.post(func(p *Participant) { p.connectionState(c.target, s, why) })
}

func (c *connection) Published(t rtc.Published) {
	c.post(func(p *Participant) { p.publisher.Started(t) })
}

// Unpublished keeps the tracks of a closed connection in the record. They end with the session, or continue on the node to
// which the client has moved.
func (c *connection) Unpublished(sid relay.TrackID) {
	c.post(func(p *Participant) {
		if !p.pub.Closing() {
			p.publisher.Stopped(sid)
		}
	})
}

func (c *connection) Demand(id relay.TrackID, want relay.LayerSet) {
	c.post(func(p *Participant) { p.publisher.Demanded(id, want) })
}

func (c *connection) Stream(sid relay.TrackID, paused bool) {
	c.post(func(p *Participant) { p.subscriber.Paused(sid, paused) })
}

func (c *connection) Data(ch rtc.Channel, payload []byte) {
	switch ch {
	case rtc.DataTrack:
		_ = c.p.unit.Do(func() { c.p.data.TrackPacket(payload) })
	case rtc.Custom:
		c.post(func(p *Participant) { p.data.PublishRaw(payload) })
	default:
		c.post(func(p *Participant) { p.data.Publish(ch == rtc.Reliable, payload) })
	}
}

func description(kind, sdp string, id uint32, of *rtc.Peer) *livekit.SessionDescription {
	tracks := make(map[string]string)
	for mid, sid := range of.Mids() {
		tracks[mid] = string(sid)
	}
	return &livekit.SessionDescription{Type: kind, Sdp: sdp, Id: id, MidToTrackId: tracks}
}

func (p *Participant) handleOffer(d *livekit.SessionDescription, c signal.Conn) {
	if p.overtaken(d, c) {
		return
	}
	if p.lastOfferID = d.GetId(); p.holdsOffers {
		p.heldOffer = func() { p.handleOffer(d, c) }
		return
	}
	answer, err := p.pub.SetOffer(d.GetSdp(), d.GetId())
	if err != nil {
		p.negotiationFailed(err)
		return
	}
	reply := &livekit.SignalResponse{Message: &livekit.SignalResponse_Answer{Answer: description("answer", answer, d.GetId(), p.pub)}}
	exchange := p.pub.Exchanges()
	p.post(func() {
		p.write(reply)
		if p.conn == c { // clients ignore an answer that arrives on a different socket
			p.pub.AnswerSent(exchange)
		}
	})
}

// overtaken reports whether an offer was delayed on a socket that the client has replaced, until after a later offer. Its old
// ICE credentials would restart ICE without the client knowing.
func (p *Participant) overtaken(d *livekit.SessionDescription, c signal.Conn) (yes bool) {
	if d.GetId() < p.lastOfferID {
		_ = p.room.call(func() { yes = p.conn != c })
	}
	return yes
}

// negotiationFailed makes the client rejoin, because its SDP state no longer matches the node's.
func (p *Participant) negotiationFailed(err error) {
	p.room.post(func() {
		p.room.log.Warn("negotiation failed", "identity", p.identity, "err", err)
		p.room.remove(p, livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
	})
}

func (p *Participant) connectionState(target livekit.SignalTarget, s rtc.State, why error) {
	primary := target == livekit.SignalTarget_SUBSCRIBER || p.single()
	switch s {
	case rtc.Connected:
		if !primary {
			return
		}
		p.session.Connected = true
		if !p.session.Active {
			p.session.Active, p.info.State = true, livekit.ParticipantInfo_ACTIVE
			p.observation.sampledAt = time.Now()
			p.observation.publish(connevent.Connected, "", nil)
			p.room.announce(p)
			p.room.log.Info("participant active", "identity", p.identity, "trace_id", p.join.TraceID)
		}
	case rtc.Failed:
		// The client will restart ICE over a new socket. Its other peer connection may still be working.
		p.room.log.Info("media transport lost", "identity", p.identity, "target", target, "err", why, "trace_id", p.join.TraceID)
		p.session.Connected = p.session.Connected && !primary
		if p.session.State == liveness.Present {
			p.session.State = liveness.Failing
		}
		p.askToResume(livekit.DisconnectReason_CONNECTION_TIMEOUT)
	case rtc.Closed:
		switch {
		case why == nil:
		case p.session.State >= liveness.Moving:
			// A migrating client closes its connections to this node as soon as it receives the new node's certificate.
			// That can happen before the new node reports the participant, so keep the participant in the roster until
			// then.
			p.session.State, p.session.Connected = liveness.Moved, false
		default:
			p.room.log.Info("peer connection ended", "identity", p.identity, "err", why)
			if errors.Is(why, rtc.ErrLost) {
				if p.session.ClosedAt = p.room.env.Now(); p.conn != nil {
					p.data.TransportClosed()
					return
				}
			}
			p.room.remove(p, livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
		}
	}
}
