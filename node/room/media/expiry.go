package media

import (
	"slices"
	"time"

	"maille/node/rtc"
	"maille/proto/livekit"
	"maille/relay"
)

// A client can abandon a track between its request and its offer, and no message says so. Such a request would count
// toward maxPending for the rest of the session, and could be matched to the m-line of a later track.

// requestTimeout is how long a request waits for its m-line, or for its cid to become free. It is LiveKit's value, and
// twice the time after which livekit-client gives up a negotiation.
const requestTimeout = 30 * time.Second

// queuedRequest is a request whose cid is in use.
type queuedRequest struct {
	*livekit.AddTrackRequest
	at time.Time
}

// await announces a track or a backup codec to the peer connection, and starts its timeout.
func (p *Publisher) await(e rtc.Expect) error {
	err := p.peer.Expect(e)
	if err == nil {
		p.requestedAt[e.TrackID()] = p.tracks.node.Now()
	}
	return err
}

// withdraw cancels the announcement of a track or a backup codec. It returns false if that has its m-line already.
func (p *Publisher) withdraw(id relay.TrackID) bool {
	_, requested := p.requestedAt[id]
	delete(p.requestedAt, id)
	return requested && p.peer.Withdraw(id)
}

// ExpireRequests drops the requests that the client has abandoned. It must be called periodically while the client has
// a socket.
func (p *Publisher) ExpireRequests() {
	now := p.tracks.node.Now()
	for id, at := range p.requestedAt {
		if now.Sub(at) >= requestTimeout && p.withdraw(id) {
			p.tracks.log.Debug("track request expired without an m-line", "identity", p.p.Info().Identity, "track", id)
			p.Stopped(id)
		}
	}
	// The client gets no answer, which would fail a newer request with the same cid.
	p.queued = slices.DeleteFunc(p.queued, func(q queuedRequest) bool { return now.Sub(q.at) >= requestTimeout })
}

// RenewRequests restarts the timeouts for a client that has resumed, and has yet to repeat its offer.
func (p *Publisher) RenewRequests() {
	now := p.tracks.node.Now()
	for id := range p.requestedAt {
		p.requestedAt[id] = now
	}
	for i := range p.queued {
		p.queued[i].at = now
	}
}
