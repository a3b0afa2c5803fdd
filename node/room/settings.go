package room

import (
	"cmp"
	"time"

	"maille/node/config"
	"maille/node/room/data"
	"maille/relay"
	"maille/relay/audio"
)

// applySettings passes the node's audio and limit settings to the parts of a new room.
func (r *Room) applySettings() {
	a, l := r.env.Audio(), r.env.Limits()
	r.tracks.Speech = audio.Thresholds{DBov: uint8(a.ActiveLevel), ActivePercent: uint8(a.MinPercentile), Smoothing: uint8(a.SmoothIntervals)}
	r.tracks.SubscriptionLimits = [2]uint32{relay.Audio: l.SubscriptionLimitAudio, relay.Video: l.SubscriptionLimitVideo}
	r.data.Limits = data.Limits{
		BlobKey: l.MaxDataBlobKeyLength, BlobBytes: l.MaxDataBlobsSize,
		CustomEncoding: l.MaxDataTrackCustomEncodingLength, Tracks: l.MaxDataTracksPerParticipant,
	}
}

// levelInterval returns how often audio levels are evaluated.
func levelInterval(a config.Audio) time.Duration {
	return cmp.Or(time.Duration(a.UpdateInterval)*time.Millisecond, tickInterval)
}

// speakersTTL returns how long a node's speaker report stays valid. A node sends a report at every interval while one
// of its participants is speaking.
func speakersTTL(a config.Audio) time.Duration { return 5 * max(levelInterval(a), tickInterval) }
