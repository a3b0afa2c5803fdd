package rtc

import (
	"fmt"
	"slices"
	"time"

	"maille/node/limits/rejection"
	"maille/node/rtc/sdp"
)

const (
	// maxRestarts limits the ICE restarts per restartWindow. A failing network causes only a few. Each restart resets
	// the limit on the client's addresses, so a higher rate is treated as abuse.
	maxRestarts   = 8
	restartWindow = int64(time.Minute)
)

// SetOffer applies a client's offer and returns the answer, which includes all candidates. id is only used for logging.
// If the error is ErrRefused or ErrLimit, the tracks are unchanged.
func (p *Peer) SetOffer(text string, id uint32) (string, error) {
	in, err := sdp.Check(text, p.offerBounds())
	if err != nil {
		p.refuse(rejection.Description)
		return "", err
	}
	p.exchange.Lock()
	defer p.exchange.Unlock()
	if p.closing() {
		return "", ErrClosed
	}
	remote, err := in.Transport()
	if err != nil {
		return "", fmt.Errorf("offer %d: %w", id, err)
	}
	restarted, err := p.up.restarted(in.Ufrag)
	if err != nil {
		return "", err
	}
	p.transport.apply(remote, true)
	var local *sdp.Description
	locked(&p.mu, func() { local = p.answer(in, restarted) })
	if p.role == Duplex {
		p.down.startSubscribers()
	}
	return local.String(), nil
}

// answer negotiates the media sections of a client's offer and returns the answer. The caller holds mu.
func (p *Peer) answer(in *sdp.Description, restarted bool) *sdp.Description {
	p.candidates = 0
	p.updateSections(in)
	p.down.rejectSurplus()
	if p.role == Duplex {
		p.down.offerArrived(restarted)
		p.down.freeSections(restarted)
		p.down.leaveRejected()
		p.down.openSections()
		p.down.assignSections()
	}
	ordered := memo[listKey, []sdp.Codec]{}
	for _, s := range p.sections {
		if s.theirs.Sends && len(s.codecs) > 0 {
			s.codecs = moveToFront(s.codecs, choose(s.codecs, p.up.requestedMime(s.theirs)))
		} else if s.sub != nil {
			mime := s.sub.down.Mime
			s.codecs = ordered.get(keyOf(s.codecs, mime), func() []sdp.Codec { return moveToFront(s.codecs, mime) })
		}
	}
	p.up.adopt()
	p.addOpusParams()
	out, blocks := make([]*sdp.Section, 0, len(p.sections)), memo[listKey, sdp.Block]{}
	for _, s := range p.sections {
		if !s.theirs.Open || len(s.codecs) == 0 && s.kind != "application" {
			out, s.active = append(out, s.theirs.Rejected()), false
			continue
		}
		out = append(out, p.describe(s, s.ids, blocks))
		if s.kind == "video" {
			out[len(out)-1].AllowBitrate(sdp.UplinkBitrate + p.up.answers)
		}
		if s.sub != nil && s.sub.bound.Load() == nil {
			s.sub.negotiated(s.codecs, s.ids)
		}
	}
	p.up.answers++
	// The bundle must start with the section that the client tagged (RFC 9143 section 7.3.1).
	tagged := max(0, slices.Index(in.Sections, in.Tagged()))
	answer := p.complete(slices.Concat(out[tagged:], out[:tagged]), false)
	answer.Sections = out
	if p.role == Duplex {
		p.down.finishExchange()
	}
	return answer
}

// updateSections reads the media sections of a client's offer, which may have added or recycled sections.
func (p *Peer) updateSections(in *sdp.Description) {
	known := make(map[string]*section, len(p.sections))
	for _, s := range p.sections {
		known[s.mid] = s
	}
	p.sections = make([]*section, 0, len(in.Sections))
	codecs, ids := memo[*sdp.Section, []sdp.Codec]{}, memo[*sdp.Section, map[string]uint8]{}
	for _, theirs := range in.Sections {
		s := known[theirs.Mid]
		if s != nil && s.kind == theirs.Kind {
			delete(known, s.mid)
		} else {
			s = &section{mid: theirs.Mid, kind: theirs.Kind}
		}
		s.theirs, s.codecs, s.ids = theirs, nil, ids.get(theirs.Template(), theirs.Extensions)
		switch {
		case !theirs.Open || theirs.Kind == "application":
		case theirs.Sends && len(p.options.Codecs) > 0:
			s.codecs = p.role.usable(theirs, p.options.Codecs)
		default:
			s.codecs = codecs.get(theirs.Template(), func() []sdp.Codec { return p.role.usable(theirs, nil) })
		}
		p.sections = append(p.sections, s)
	}
	for _, recycled := range known {
		p.down.displace(recycled.sub)
	}
}

// complete returns the node's offer or answer with the given media sections. The caller holds exchange and mu.
func (p *Peer) complete(sections []*sdp.Section, offer bool) *sdp.Description {
	d := p.transport.describe(sections, offer)
	if p.untrickled == nil {
		p.untrickled = d.Candidates()
	}
	return d
}

// offerBounds returns the limits for the client's next offer. On a Duplex, they also allow for the sections that the
// node has requested.
func (p *Peer) offerBounds() sdp.Bounds {
	b := sdp.OfferBounds
	b.Bytes = sdp.MaxAnswerBytes
	if p.role != Duplex {
		b.Sections += sdp.MaxIdleSections // removing the track of a sendrecv section leaves it recvonly, which is idle here
		return b
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	b.Sections, b.Idle = min(b.Sections+p.down.requests.requested, sdp.MaxSections), sdp.MaxIdleSections
	return b
}

// restarted counts an offer and reports whether it restarts ICE, as the offer of a resuming client does.
func (u *uplink) restarted(ufrag string) (bool, error) {
	p := u.peer
	p.mu.Lock()
	defer p.mu.Unlock()
	u.offers++
	before := u.ufrag
	u.ufrag = ufrag
	if before == "" || before == ufrag {
		return false, nil
	}
	return true, p.countRestart()
}

// countRestart counts an ICE restart. It returns ErrLimit after maxRestarts within restartWindow. The caller holds mu.
func (p *Peer) countRestart() error {
	now := p.engine.now()
	if len(p.restarts) == maxRestarts {
		if now-p.restarts[0] < restartWindow {
			p.refuse(rejection.Restart)
			return limit("ICE restarts a minute", maxRestarts+1, maxRestarts)
		}
		p.restarts = p.restarts[1:]
	}
	p.restarts = append(p.restarts, now)
	return nil
}

// addOpusParams adds the Opus parameters that configure the client's encoder. On a bidirectional transport a payload
// type must have the same meaning in all sections (RFC 8843 section 9.1), so a single set of parameters has to suit all
// publications: DTX would make music choppy, and mono would drop a channel. The caller holds mu.
func (p *Peer) addOpusParams() {
	lists := memo[listKey, []sdp.Codec]{}
	add := func(s *section, params string) {
		s.codecs = lists.get(keyOf(s.codecs, params), func() []sdp.Codec { return withOpusParams(s.codecs, params) })
	}
	allStereo, allDTX := false, true
	for _, s := range p.sections {
		if up := p.up.sections[s.mid]; up != nil && up.codec.opus != 0 {
			stereo, dtx := up.pub != nil && up.pub.stereo, up.pub == nil || up.pub.dtx
			allStereo, allDTX = allStereo || stereo, allDTX && dtx
			add(s, sdp.OpusParams(stereo, dtx))
		}
	}
	if p.role == Duplex {
		params := sdp.OpusParams(allStereo, allDTX)
		for _, s := range p.sections {
			add(s, params)
		}
	}
}
