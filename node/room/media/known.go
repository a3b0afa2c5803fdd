package media

import (
	"slices"
	"time"

	"maille/proto/livekit"
)

// livekit-client registers a track that it publishes only after it has applied the SDP answer that contains the track's
// m-line, and the answers to any further offers made in the meantime. Until then, the client ignores messages about the
// track and logs a warning for each. The node therefore delays such messages until the track is assumed to be known to
// the client.

const (
	// knownDelay is how long after a track's first packet the client is assumed to have registered the track. It allows
	// for the round trip of another offer and answer, plus processing time on the client.
	knownDelay = 300 * time.Millisecond
	// knownTimeout is how long after publication the client is assumed to have registered a track that has sent no
	// packets, for example because the track is muted or the node rejected it.
	knownTimeout = 2 * time.Second
	// maxEnded limits the number of delayed unpublish notifications.
	maxEnded = maxPending + maxTracks
)

// endedTrack is a track that ended before the client registered it.
type endedTrack struct {
	sid   string
	until time.Time // when to notify the client
}

// TellKnown sends the messages that were delayed until the client registered its tracks. It also notifies the client
// when each track gets its first subscriber, which may be a link to another node. The client must have an open
// signalling socket.
func (p *Publisher) TellKnown() {
	now := p.tracks.node.Now()
	for _, pub := range p.published {
		if !pub.known && pub.knownBy(now) {
			pub.known = true
			p.restoreMute(pub)
			p.sendQualityUpdate(pub)
		}
		if pub.known && !pub.subscribedSent && pub.variants[0].track.Sinks() > 0 {
			pub.subscribedSent = true
			p.p.Tell(&livekit.TrackSubscribed{TrackSid: pub.info.Sid})
		}
	}
	p.ended = slices.DeleteFunc(p.ended, func(e endedTrack) bool {
		due := !now.Before(e.until)
		if due {
			p.p.Tell(&livekit.TrackUnpublishedResponse{TrackSid: e.sid})
		}
		return due
	})
}

func (pub *publication) knownBy(now time.Time) bool {
	for _, e := range pub.variants[0].track.Stats().Encodings {
		if pub.firstPacketAt.IsZero() && e.Packets > 0 {
			pub.firstPacketAt = now
		}
	}
	return !pub.firstPacketAt.IsZero() && now.Sub(pub.firstPacketAt) >= knownDelay || now.Sub(pub.publishedAt) >= knownTimeout
}

// sendUnpublished notifies the client that the node has ended a track.
func (p *Publisher) sendUnpublished(pub *publication) {
	if pub.known || len(p.ended) >= maxEnded {
		p.p.Tell(&livekit.TrackUnpublishedResponse{TrackSid: pub.info.Sid})
		return
	}
	p.ended = append(p.ended, endedTrack{pub.info.Sid, p.tracks.node.Now().Add(knownTimeout)})
}
