package rtc

import (
	"maps"

	"github.com/pion/rtcp"

	"maille/node/rtc/sdp"
	"maille/relay"
)

// Former describes a client's previous connection to another node. The client keeps its media sections in the same
// order, and keeps its data channels without announcing them again. Only ICE and DTLS are new. To a client that repeats
// the DTLS handshake when the fingerprint changes, the move looks like an ICE restart.
type Former struct {
	// Ours is the previous node's last description for the connection on which it sent media: the offer for a Downlink,
	// or the answer for a Duplex. Theirs is the client's answer on a Downlink.
	Ours, Theirs string
	// Channels maps each data channel to its ID.
	Channels map[Channel]uint16
}

// Resume restores the state of a peer created with Options.Resumed. Call it before the first offer/answer exchange.
func (p *Peer) Resume(f Former) (err error) {
	p.exchange.Lock()
	defer p.exchange.Unlock()
	if p.closing() {
		return ErrClosed
	}
	locked(&p.data.mu, func() { p.data.former = maps.Clone(f.Channels) })
	if p.role == Uplink || p.role == Downlink && f.Theirs == "" {
		return nil
	}
	ours, err := sdp.CheckFormer(f.Ours)
	if err != nil {
		return err
	}
	theirs := new(sdp.Description)
	if p.role == Downlink {
		if theirs, err = sdp.Check(f.Theirs, sdp.AnswerBounds); err != nil {
			return err
		}
		p.transport.anticipate(theirs)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.updateSections(theirs)
	for _, s := range p.sections {
		maps.Copy(p.down.offers.ids, s.ids)
	}
	p.down.former = make(map[string]relay.TrackID)
	for _, s := range ours.Sections {
		if s.Sends && s.TrackID != "" {
			p.down.former[s.Mid] = relay.TrackID(s.TrackID)
		}
	}
	p.down.requests.requested += len(ours.Sections)
	return nil
}

// Dropped records that a resumed client has discarded some tracks, if it had them. They do not continue in their former
// sections, because a browser only reports a track to the SDK when its section changes. Call it before Subscribe.
func (p *Peer) Dropped(sids []string) {
	if !p.options.Resumed || len(sids) == 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.down.dropped == nil {
		return
	}
	for _, sid := range sids {
		p.down.dropped[relay.TrackID(sid)] = true
	}
}

// requestKeyframes makes the first simulcast frames of a resumed client decodable. Otherwise each track would request its
// keyframe only after a first packet, which costs a frame interval and a round trip.
func (u *uplink) requestKeyframes() {
	var ssrcs []uint32
	locked(&u.peer.mu, func() {
		for ssrc, name := range u.streamNames {
			if !name.repair {
				ssrcs = append(ssrcs, ssrc)
			}
		}
	})
	for _, ssrc := range ssrcs {
		u.peer.sendControl(&rtcp.PictureLossIndication{MediaSSRC: ssrc})
	}
}

// anticipate lets the DTLS handshake of a resumed Downlink start before the client's answer arrives, because Chromium
// keeps the certificate and the role of its previous answer. If the answer is lost with the WebSocket, livekit-client
// would otherwise wait 17 s for the handshake before it reconnects.
func (t *transport) anticipate(previous *sdp.Description) {
	remote, err := previous.Transport()
	if err != nil || !t.peer.options.EagerHandshake || remote.Setup != sdp.Active {
		return
	}
	locked(&t.mu, func() { t.agreed = agree(remote, false, t.peer.options) })
}

// catchUp handles an answer to the previous node's last offer, which the client sends to this node if it migrated in the
// middle of that exchange. If that offer added sections, the client rejects any offer without them, so catchUp adds them
// and replaces the outstanding offer. It reports whether it did. The caller holds exchange.
func (d *downlink) catchUp(answer *sdp.Description) bool {
	p := d.peer
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.options.Resumed || p.transport.negotiated() || len(answer.Sections) <= len(p.sections) {
		return false
	}
	for _, s := range answer.Sections[len(p.sections):] {
		p.sections = append(p.sections, &section{mid: s.Mid, kind: s.Kind})
	}
	if o := &d.offers; o.pending != "" {
		// The client has not seen the sections as inactive, so the next offer is again the first.
		o.pending, d.former = "", map[string]relay.TrackID{}
		d.schedule()
		signal(o.urgent)
		signal(d.answered)
	}
	return true
}
