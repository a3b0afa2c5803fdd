package rtc

import (
	"errors"

	"maille/node/limits/rejection"
	"maille/node/rtc/sdp"
)

const (
	// maxCandidates limits the candidates per transport and description. A browser with ten addresses sends thirty.
	maxCandidates     = 64
	maxCandidateBytes = 2 << 10
)

// AddCandidate validates and counts a trickled candidate, given as RTCIceCandidateInit JSON. As an ICE-lite agent, the
// peer never initiates connectivity checks; it only answers checks that are authenticated with the session's password.
// The error is ErrLimit or ErrRefused.
func (p *Peer) AddCandidate(initJSON string) (err error) {
	defer func() {
		if errors.Is(err, ErrLimit) || errors.Is(err, ErrRefused) {
			p.refuse(rejection.Candidate)
		}
	}()
	if len(initJSON) > maxCandidateBytes {
		return limit("candidate bytes", len(initJSON), maxCandidateBytes)
	}
	if p.closing() {
		return ErrClosed
	}
	p.mu.Lock()
	p.candidates++
	n := p.candidates
	p.mu.Unlock()
	if n > maxCandidates {
		return limit("candidates", n, maxCandidates)
	}
	return sdp.CheckCandidate(initJSON)
}

// trickle sends the candidates of the first description again as trickled candidates. Clients ignore the duplicates,
// but LiveKit's connection test only looks at trickled candidates. The caller holds mu, and the description has already
// been sent to the client.
func (p *Peer) trickle() {
	for i, init := range p.untrickled {
		final := i == len(p.untrickled)-1
		p.post(func() { p.h.Candidate(init, final) })
	}
	p.untrickled = []string{}
}
