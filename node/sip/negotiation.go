package sip

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"net/netip"
	"slices"

	"github.com/pion/rtp"
	"github.com/pion/srtp/v3"

	"maille/node/sip/dsp"
)

// The methods in this file run the SDP offer/answer exchanges of a call (RFC 3264). They are safe to call from any
// goroutine. An offer or answer that is refused leaves the call's media unchanged.

var (
	errUnencrypted       = errors.New("the trunk or the dispatch rule requires SRTP, but the phone has not offered it")
	errUnencryptedAnswer = errors.New("the phone answered without SRTP, which the trunk requires")
	errNoAnswer          = errors.New("the phone sent no SDP answer")
)

// mediaPolicy holds the media settings of a call's trunk, dispatch rule or API request.
type mediaPolicy struct {
	codecs    []dsp.Codec // in order of preference; nil for all
	offerSRTP bool        // the first offer has a key that the phone may ignore
}

func (p mediaPolicy) allowedCodecs() []dsp.Codec {
	if p.codecs == nil {
		return dsp.Codecs()
	}
	return p.codecs
}

// mediaParams is the result of an offer/answer exchange.
type mediaParams struct {
	remote       netip.AddrPort
	audio, dtmf  format // what this node sends, with the phone's payload types; dtmf is zero if not negotiated
	held         bool   // the phone does not want to receive audio
	listening    bool   // the phone receives audio, but sends none
	ours, theirs crypto
}

func (p *mediaParams) encrypted() bool { return p.theirs.suite != "" }

// requireSRTP forbids unencrypted audio for the rest of the call. It returns false if the audio is already unencrypted.
func (l *rtpSession) requireSRTP() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.srtpOnly = true
	return l.params == nil || l.params.encrypted()
}

// expectsAudio reports whether the SDP lets audio flow in both directions. Otherwise the call is on hold.
func (l *rtpSession) expectsAudio() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.params != nil && !l.params.held && !l.params.listening
}

// acceptOffer applies the phone's offer. Call answer for the SDP to respond with.
func (l *rtpSession) acceptOffer(sdp []byte) error {
	offer, err := l.parse(sdp)
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.srtpOnly && offer.crypto.suite == "" {
		return errUnencrypted
	}
	answer := answerTo(offer, l.policy.allowedCodecs(), l.local)
	if p := l.params; p != nil && offer.crypto.suite == p.theirs.suite && offer.crypto.key == p.theirs.key {
		answer.crypto.key = p.ours.key // a new key would reset our counters, while the phone's key and counters are unchanged
	}
	codec := answer.formats[0]
	if err := l.configure(&mediaParams{offer.addr, codec, answer.dtmfFor(codec), offer.holds(), offer.direction == "recvonly", answer.crypto, offer.crypto}); err != nil {
		return err
	}
	l.types.add(offer.formats...) // some phones send their own first choice, whatever the answer says
	l.describe(answer)
	return nil
}

// withdrawKey makes the next offer one without SRTP. It returns false if SRTP is required, or was not offered.
func (l *rtpSession) withdrawKey() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ours.crypto.suite == "" || l.ours.requiresSRTP() {
		return false
	}
	d := *l.ours
	d.crypto = crypto{}
	l.describe(&d)
	return true
}

// answer returns the answer to the offer that was just accepted.
func (l *rtpSession) answer() []byte { return l.description() }

// description returns the SDP that this node sent last. Sent as an offer, it refreshes the session without changing it.
func (l *rtpSession) description() []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.ours.marshal(l.sdpVersion)
}

// offer returns an offer with all of the call's codecs and the direction sendrecv, because phone systems request an
// offer to take a call off hold or to connect it to another device (RFC 3261 section 14.2). An established call keeps
// its m-lines, its payload types and its encryption.
func (l *rtpSession) offer() []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := firstOffer(l.policy.offerSRTP, l.srtpOnly)
	if l.ours != nil {
		d = *l.ours
	}
	d.addr, d.direction, d.formats = l.local, "sendrecv", offerFormats(l.policy.allowedCodecs(), d.formats, l.types)
	l.types.add(d.formats...) // media can overtake the answer
	l.describe(&d)
	l.earlyAnswer = nil
	return d.marshal(l.sdpVersion)
}

// describe makes d the current local description. The version increases only if the SDP changes (RFC 3264 section 8).
// The caller must hold mu.
func (l *rtpSession) describe(d *description) {
	if l.ours == nil || !bytes.Equal(d.marshal(0), l.ours.marshal(0)) {
		l.sdpVersion++
	}
	l.ours = d
}

// acceptEarlyAnswer applies the SDP of a provisional response, if it has one, so that early media is heard (RFC 3960).
func (l *rtpSession) acceptEarlyAnswer(sdp []byte) {
	if len(sdp) == 0 {
		return
	}
	_ = l.applyAnswer(sdp, true) // the final response can still bring a usable answer
	l.mu.Lock()
	defer l.mu.Unlock()
	l.earlyAnswer = sdp
}

// acceptAnswer applies the SDP of a 2xx response or an ACK. If there is none, the early answer remains in effect.
func (l *rtpSession) acceptAnswer(sdp []byte) error {
	l.mu.Lock()
	early := l.earlyAnswer
	l.earlyAnswer = nil
	l.mu.Unlock()
	switch {
	case len(sdp) > 0:
		return l.applyAnswer(sdp, false)
	case early != nil:
		return l.applyAnswer(early, true)
	}
	return errNoAnswer
}

func (l *rtpSession) applyAnswer(sdp []byte, early bool) error {
	answer, err := l.parse(sdp)
	if err != nil {
		return err
	}
	if early && answer.direction == "sendonly" { // an announcement, not hold music
		answer.direction = "sendrecv"
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	offer := l.ours
	codec := answer.formats[slices.IndexFunc(answer.formats, func(f format) bool { return !f.dtmf })] // RFC 3264 section 7
	p := &mediaParams{remote: answer.addr, audio: codec, dtmf: answer.dtmfFor(codec), held: answer.holds(), listening: answer.direction == "recvonly"}
	switch {
	case offer.crypto.suite != "" && answer.crypto.suite != "":
		p.ours, p.theirs = crypto{offer.crypto.tag, answer.crypto.suite, offer.crypto.key}, answer.crypto
	case l.srtpOnly || offer.requiresSRTP():
		return errUnencryptedAnswer
	}
	if err := l.configure(p); err != nil {
		return err
	}
	// The phone must send with the payload types of the offer (RFC 3264 section 5.1), but some use those of their answer.
	// Where the two conflict, the offer wins.
	l.types.add(answer.formats...)
	for _, f := range offer.formats {
		if _, accepted := findFormat(answer.formats, f.encoding); accepted {
			l.types.add(f)
		}
	}
	return nil
}

// parse parses the phone's SDP and approves its address.
func (l *rtpSession) parse(sdp []byte) (*description, error) {
	d, err := parseDescription(sdp, l.policy.allowedCodecs())
	if err == nil && l.check != nil && !d.addr.Addr().IsUnspecified() { // the unspecified address puts the call on hold
		err = l.check(d.addr.Addr())
	}
	return d, err
}

// configure applies initial or renegotiated media parameters. The caller must hold mu.
func (l *rtpSession) configure(p *mediaParams) (err error) {
	before := l.params
	encoder, encrypt, decrypt := l.encoder, l.encrypt, l.decrypt
	if before == nil || before.audio.codec != p.audio.codec {
		if encoder, err = dsp.NewEncoder(p.audio.codec); err != nil {
			return err
		}
	}
	if p.encrypted() {
		if err := errors.Join(encrypt.use(p.ours), decrypt.use(p.theirs, srtp.SRTPReplayProtection(replayWindow))); err != nil {
			return err
		}
	}
	if before == nil {
		if l.player, err = dsp.NewPlayer(p.audio.codec); err != nil {
			return err
		}
		l.player.DetectDTMF(l.receiveTone)
		var b [8]byte
		_, _ = rand.Read(b[:]) // never fails
		l.header = rtp.Header{Version: 2, SSRC: binary.BigEndian.Uint32(b[:]) | 1, SequenceNumber: binary.BigEndian.Uint16(b[4:]) >> 1, Marker: true}
	} else if p.remote != before.remote || p.dtmf != before.dtmf {
		l.digitFilter.sourceChanged()
	}
	l.header.PayloadType = p.audio.pt
	l.params, l.encoder, l.encrypt, l.decrypt, l.from = p, encoder, encrypt, decrypt, netip.AddrPort{}
	return nil
}

// srtpContext is the SRTP state of one direction.
type srtpContext struct {
	*srtp.Context
	suite, key string
}

// use switches to the key of c. The state is kept if the key is unchanged, because the packet index must never restart
// under the same key.
func (s *srtpContext) use(c crypto, options ...srtp.ContextOption) (err error) {
	if s.suite != c.suite || s.key != c.key {
		const split = keyBytes - saltBytes
		s.suite, s.key = c.suite, c.key
		s.Context, err = srtp.CreateContext([]byte(c.key[:split]), []byte(c.key[split:]), suites[c.suite], options...)
	}
	return err
}
