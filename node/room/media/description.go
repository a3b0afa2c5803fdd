package media

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
	"maille/relay"
)

// A client describes its own tracks, and every client and node of the room receives the descriptions. These limits keep
// a track's info to a few kilobytes, so that no participant can overflow the send queues.
const (
	// maxTrackBytes is the maximum size of an AddTrackRequest, or of a track in a sync_state. It is many times what
	// clients need.
	maxTrackBytes = 8 << 10
	// maxLayerBytes is twice the size of a layer in which every field is set.
	maxLayerBytes = 128
	maxFeatures   = 32 // audio features, or packet trailer features; the protocol defines 7 and 3
)

// checkRequest checks the fields that the request for a track and the request for a backup codec have in common.
func checkRequest(req *livekit.AddTrackRequest) error {
	if req.Cid == "" || max(len(req.Cid), len(req.Name), len(req.Stream)) > MaxName {
		return fmt.Errorf("a cid is required, and cid, name and stream must be at most %d bytes", MaxName)
	}
	if max(len(req.AudioFeatures), len(req.PacketTrailerFeatures)) > maxFeatures {
		return errors.New("too many features")
	}
	err := checkLayers(req.Layers)
	for _, c := range req.SimulcastCodecs {
		if len(c.Cid) > MaxName {
			return fmt.Errorf("the cid of a codec must be at most %d bytes", MaxName)
		}
		err = cmp.Or(err, checkLayers(c.Layers))
	}
	return err
}

// checkLayers accepts any qualities, because a node only sorts layers by them.
func checkLayers(layers []*livekit.VideoLayer) error {
	long := func(l *livekit.VideoLayer) bool { return proto.Size(l) > maxLayerBytes }
	if len(layers) > relay.MaxSpatial || slices.ContainsFunc(layers, long) {
		return fmt.Errorf("a codec can have at most %d layers of %d bytes each", relay.MaxSpatial, maxLayerBytes)
	}
	return nil
}

// plausible reports whether the track info in a client's sync_state could be the result of an accepted request.
func plausible(t *livekit.TrackInfo) bool {
	if proto.Size(t) > maxTrackBytes || t.Type != livekit.TrackType_AUDIO && t.Type != livekit.TrackType_VIDEO ||
		len(t.Codecs) == 0 || len(t.Codecs) > maxCodecs {
		return false
	}
	req := &livekit.AddTrackRequest{
		Cid: t.Sid, Name: t.Name, Stream: t.Stream, Layers: t.Layers,
		AudioFeatures: t.AudioFeatures, PacketTrailerFeatures: t.PacketTrailerFeatures,
	}
	for _, c := range t.Codecs {
		if c.MimeType != "" && !strings.HasPrefix(c.MimeType, mimePrefix(t.Type)) {
			return false
		}
		req.SimulcastCodecs = append(req.SimulcastCodecs, &livekit.SimulcastCodec{Cid: c.Cid, Layers: c.Layers})
	}
	return checkRequest(req) == nil
}

func mimePrefix(kind livekit.TrackType) string {
	if kind == livekit.TrackType_AUDIO {
		return "audio/"
	}
	return "video/"
}
