package rtc

import (
	"fmt"
	"maps"
	"time"

	"github.com/pion/webrtc/v4"

	"maille/node/guard"
	"maille/node/rtc/sdp"
	"maille/relay"
)

const (
	// A failing network takes a few restarts. Each builds new candidates, so more are an attack on the
	// CPU.
	maxRestarts   = 8
	restartWindow = int64(time.Minute)
)

// SetOffer returns the answer to a client's offer, with all candidates in it. id is for logs only. After
// an ErrRefused or ErrLimit the tracks are as before.
func (p *Peer) SetOffer(text string, id uint32) (string, error) {
	in, err := sdp.Check(text, p.offerBounds())
	if err != nil {
		p.refuse(guard.Description)
		return "", err
	}
	p.exchange.Lock()
	defer p.exchange.Unlock()
	if p.closing() {
		return "", ErrClosed
	}
	restarted, err := p.restarted(in.Ufrag)
	if err != nil {
		return "", err
	}
	made, err := p.answerTransport(in.Transport())
	if err != nil {
		return "", fmt.Errorf("offer %d: %w", id, err)
	}
	p.mu.Lock()
	p.answer(in, made, restarted)
	p.mu.Unlock()
	if p.role == Duplex {
		p.startSubscribers()
	}
	return made.String(), nil
}

func (p *Peer) answerTransport(offer *sdp.Description) (*sdp.Description, error) {
	if err := p.pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeOffer, SDP: offer.String()}); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrRefused, err)
	}
	made, err := p.pc.CreateAnswer(nil)
	if err != nil {
		return nil, fmt.Errorf("%w: answer: %w", ErrRefused, err)
	}
	return p.setLocal(made)
}

// setLocal applies what pion made, and returns it with pion's candidates. The caller holds exchange.
func (p *Peer) setLocal(made webrtc.SessionDescription) (*sdp.Description, error) {
	gathered := webrtc.GatheringCompletePromise(p.pc)
	if err := p.pc.SetLocalDescription(made); err != nil {
		return nil, fmt.Errorf("rtc: %s: %w", made.Type, err)
	}
	if !await(p, gathered) {
		return nil, ErrClosed
	}
	return sdp.Parse(p.pc.LocalDescription().SDP), nil
}

// answer negotiates the sections of a client's offer, and completes the answer with them. The caller holds mu.
func (p *Peer) answer(in, answer *sdp.Description, restarted bool) {
	p.candidates = 0
	p.takeSections(in)
	if p.role == Duplex {
		p.freeSections(restarted)
		p.leaveRejected()
		p.openSections()
		p.assignSections()
	}
	ordered := memo[listKey, []sdp.Codec]{}
	for _, s := range p.sections {
		if s.theirs.Sends && len(s.codecs) > 0 {
			s.codecs = lead(s.codecs, choose(s.codecs, p.requestedMime(s.theirs)))
		} else if s.sub != nil {
			mime := s.sub.down.Mime
			s.codecs = ordered.get(keyOf(s.codecs, mime), func() []sdp.Codec { return lead(s.codecs, mime) })
		}
	}
	p.adopt()
	p.addOpusParams()
	out, blocks := make([]*sdp.Section, 0, len(p.sections)), memo[listKey, sdp.Block]{}
	for _, s := range p.sections {
		if !s.theirs.Open || len(s.codecs) == 0 && s.kind != "application" {
			out = append(out, s.theirs.Rejected())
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
	p.complete(answer, out)
	if p.role == Duplex {
		p.answered(restarted)
	}
}

// takeSections reads the sections of a client's offer. It may add some to those of the last one.
func (p *Peer) takeSections(in *sdp.Description) {
	known := make(map[string]*section, len(p.sections))
	for _, s := range p.sections {
		known[s.mid] = s
	}
	p.sections = make([]*section, 0, len(in.Sections))
	codecs, ids := memo[*sdp.Section, []sdp.Codec]{}, memo[*sdp.Section, map[string]uint8]{}
	for _, theirs := range in.Sections {
		s := known[theirs.Mid]
		if s == nil {
			s = &section{mid: theirs.Mid, kind: theirs.Kind}
		}
		s.theirs, s.codecs, s.ids = theirs, nil, ids.get(theirs.Template(), theirs.Extensions)
		if theirs.Open && theirs.Kind != "application" {
			s.codecs = codecs.get(theirs.Template(), func() []sdp.Codec { return p.role.usable(theirs) })
		}
		p.sections = append(p.sections, s)
	}
}

// complete adds the sections and all candidates to pion's description; the caller holds mu.
func (p *Peer) complete(d *sdp.Description, sections []*sdp.Section) {
	d.Sections[0].NameHosts(*p.engine.hosts.Load(), p.options.TCPOnly)
	d.Bundle(sections)
	if p.untrickled == nil {
		p.untrickled = d.Candidates()
	}
}

// offerBounds are those of the next offer. A Duplex takes the sections that it requested, too.
func (p *Peer) offerBounds() sdp.Bounds {
	b := sdp.OfferBounds
	if p.role == Duplex {
		p.mu.Lock()
		defer p.mu.Unlock()
		b.Sections = min(b.Sections+p.down.requests.requested, sdp.MaxSections)
		b.Bytes = sdp.MaxAnswerBytes
	}
	return b
}

// restarted counts an offer and reports whether it restarts ICE, as those of resumed clients do.
func (p *Peer) restarted(ufrag string) (bool, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.up.offers++
	before := p.up.ufrag
	p.up.ufrag = ufrag
	if before == "" || before == ufrag {
		return false, nil
	}
	return true, p.countRestart()
}

// countRestart returns ErrLimit after maxRestarts in restartWindow. The caller holds mu.
func (p *Peer) countRestart() error {
	now := p.engine.now()
	if len(p.restarts) == maxRestarts {
		if now-p.restarts[0] < restartWindow {
			p.refuse(guard.Restart)
			return limit("ICE restarts a minute", maxRestarts+1, maxRestarts)
		}
		p.restarts = p.restarts[1:]
	}
	p.restarts = append(p.restarts, now)
	return nil
}

// addOpusParams adds what concerns only the client's encoder. In both directions of one transport a payload type
// means the same in all sections (RFC 8843 section 9.1), so there one set of parameters has to suit all
// publications: DTX would cut music into pieces, and mono would lose a channel. The caller holds mu.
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

// Former is a client's connection with another node. The client keeps its sections, in their
// order, and its data channels, which it does not announce again. Only ICE and DTLS are new; to
// a client that renews DTLS when the fingerprint changes this looks like a restart of ICE.
type Former struct {
	// Ours is the last description of the node that sends media: its offer to a Downlink,
	// its answer of a Duplex. Theirs is the client's answer to a Downlink.
	Ours, Theirs string
	// Channels are the data channels by their ids.
	Channels map[Channel]uint16
}

// Resume prepares a peer made with Options.Resumed, before the first exchange.
func (p *Peer) Resume(f Former) (err error) {
	p.exchange.Lock()
	defer p.exchange.Unlock()
	if p.closing() {
		return ErrClosed
	}
	if err := p.openChannels(f.Channels); err != nil {
		return err
	}
	if p.role == Uplink || p.role == Downlink && f.Theirs == "" {
		return nil
	}
	if n := len(f.Ours); n > sdp.MaxAnswerBytes {
		return limit("SDP bytes", n, sdp.MaxAnswerBytes)
	}
	ours := sdp.Parse(f.Ours)
	if n := len(ours.Sections); n > sdp.MaxSections {
		return limit("sections", n, sdp.MaxSections)
	}
	theirs := new(sdp.Description)
	if p.role == Downlink {
		if theirs, err = sdp.Check(f.Theirs, sdp.AnswerBounds); err != nil {
			return err
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.takeSections(theirs)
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
