package overload

import (
	"time"

	"maille/relay"
	"maille/relay/allocate"
)

// Shed is how much video an overloaded node gives up. Each level includes the lower ones. The numbers are the values of
// a metric and must not change.
//
// A main video is an active speaker, a screen share, or the only video that a subscriber watches. All others are
// thumbnails, whatever their size.
type Shed uint8

const (
	ShedNothing Shed = iota
	ShedRepairs
	ShedFrameRate // the first level that is visible on a lossless path
	ShedResolution
	ShedThumbnailMotion
	ShedThumbnails
	ShedMainQuality
	ShedVideo
	numShed
)

var (
	full       = allocate.Choice{On: true, Spatial: relay.MaxSpatial - 1, Temporal: relay.MaxTemporal - 1}
	halfRate   = allocate.Choice{On: true, Spatial: relay.MaxSpatial - 1, Temporal: 1} // browsers send three temporal layers
	small      = allocate.Choice{On: true, Temporal: 1}
	baseLayer  = allocate.Choice{On: true}
	noVideo    = allocate.Choice{}
	shedLevels = [numShed]struct {
		name            string // appears in the JSON output of maille status, and must not change
		description     string
		thumbnail, main allocate.Choice
	}{
		ShedNothing:         {"", "", full, full},
		ShedRepairs:         {"repairs", "sends no padding and fewer retransmissions", full, full},
		ShedFrameRate:       {"frame_rate", "halves the frame rate of thumbnails", halfRate, full},
		ShedResolution:      {"resolution", "sends thumbnails at the lowest resolution and half the frame rate", small, full},
		ShedThumbnailMotion: {"thumbnail_motion", "sends thumbnails at the lowest resolution and frame rate", baseLayer, full},
		ShedThumbnails:      {"thumbnails", "pauses thumbnails, and halves the frame rate of speakers and screens", noVideo, halfRate},
		ShedMainQuality:     {"main_quality", "pauses thumbnails, and sends speakers and screens at the lowest resolution", noVideo, small},
		ShedVideo:           {"video", "pauses all video", noVideo, noVideo},
	}
)

// String returns the level's name, which is empty for ShedNothing.
func (s Shed) String() string { return shedLevels[s].name }

// Description says what a node does at this level, as the predicate of a sentence.
func (s Shed) Description() string { return shedLevels[s].description }

// Ceiling returns the highest layers that subscribers receive of a main video or of a thumbnail.
func (s Shed) Ceiling(main bool) allocate.Choice {
	if main {
		return shedLevels[s].main
	}
	return shedLevels[s].thumbnail
}

// LimitsPublishers reports whether the node's publishers are asked to send only their lowest spatial layer, even if
// other nodes or recordings want more. At lower levels, they stop just the layers that have lost all subscribers.
func (s Shed) LimitsPublishers() bool { return s >= ShedMainQuality }

// Cause is the resource whose shortage makes a node shed.
type Cause uint8

const (
	CPU Cause = iota + 1
	Bandwidth
)

// String returns a metric label value, which must not change. It is empty for the zero Cause.
func (c Cause) String() string { return [...]string{CPU: "cpu", Bandwidth: "bandwidth"}[c] }

// Shedding says what a node sheds, and why. It is zero while the node sheds nothing.
type Shedding struct {
	Level Shed
	Cause Cause
}

// SetShedding publishes a Shedder's decision.
func (g *Gate) SetShedding(s Shedding) { g.shedding.Store(uint32(s.Cause)<<8 | uint32(s.Level)) }

// SetWait publishes the latest Sample.Wait.
func (g *Gate) SetWait(wait time.Duration) { g.behind.Store(wait > calmWait) }

// Strained reports whether the node sheds, or has just started to fall behind its packets.
func (g *Gate) Strained() bool {
	return g != nil && (g.behind.Load() || g.Shedding().Level != ShedNothing)
}

// Shedding is cheap enough to be called for each packet.
func (g *Gate) Shedding() Shedding {
	if g == nil {
		return Shedding{}
	}
	v := g.shedding.Load()
	return Shedding{Level: Shed(v), Cause: Cause(v >> 8)}
}
