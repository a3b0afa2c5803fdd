package media

import (
	"cmp"
	"slices"
	"strings"

	"maille/node/rtc"
	"maille/proto/livekit"
	"maille/relay"
)

// maxCodecs limits the codecs of one track: the primary, a backup, and one spare.
const maxCodecs = 3

// streamNames holds the default media stream name of each source, for tracks that do not specify one.
var streamNames = map[livekit.TrackSource]string{
	livekit.TrackSource_CAMERA: "camera", livekit.TrackSource_MICROPHONE: "camera",
	livekit.TrackSource_SCREEN_SHARE: "screen", livekit.TrackSource_SCREEN_SHARE_AUDIO: "screen",
}

// newTrackInfo returns the info for a track that a client wants to publish. enabled lists the codecs that the client
// may send.
func newTrackInfo(sid string, req *livekit.AddTrackRequest, enabled []*livekit.Codec) *livekit.TrackInfo {
	info := &livekit.TrackInfo{
		Sid: sid, Type: req.Type, Name: req.Name, Muted: req.Muted,
		Width: req.Width, Height: req.Height, DisableDtx: req.DisableDtx,
		Source: req.Source, Stereo: req.Stereo, DisableRed: req.DisableRed,
		Encryption: req.Encryption, Stream: cmp.Or(req.Stream, streamNames[req.Source], "unknown"),
		BackupCodecPolicy:     req.BackupCodecPolicy,
		PacketTrailerFeatures: req.PacketTrailerFeatures,
	}
	setFeatures(info, req.AudioFeatures)
	if req.Type == livekit.TrackType_AUDIO && info.BackupCodecPolicy != livekit.BackupCodecPolicy_REGRESSION {
		info.BackupCodecPolicy = livekit.BackupCodecPolicy_SIMULCAST
	}
	layers := sortedLayers(req.Type, req.Layers)
	for _, c := range req.SimulcastCodecs {
		mime := enabledCodec(enabled, req.Type, c.Codec)
		if codecOf(info, mime) != nil || len(info.Codecs) == maxCodecs {
			continue
		}
		own := sortedLayers(req.Type, c.Layers)
		if len(own) == 0 {
			own = layers
		}
		mode := c.VideoLayerMode
		if mode == livekit.VideoLayer_MODE_UNUSED && req.Type == livekit.TrackType_VIDEO {
			mode = layerMode(mime)
		}
		info.Codecs = append(info.Codecs, &livekit.SimulcastCodecInfo{MimeType: mime, Cid: c.Cid, Layers: own, VideoLayerMode: mode})
	}
	if len(info.Codecs) == 0 {
		info.Codecs = []*livekit.SimulcastCodecInfo{{Cid: req.Cid, Layers: layers}}
	}
	setLegacyFields(info)
	return info
}

// setFeatures sets the audio features. Stereo and "no DTX" are also stored in their legacy fields, because clients may
// read either.
func setFeatures(info *livekit.TrackInfo, features []livekit.AudioTrackFeature) {
	if info.Type != livekit.TrackType_AUDIO {
		return
	}
	info.AudioFeatures = slices.Compact(slices.Sorted(slices.Values(features)))
	merge := func(feature livekit.AudioTrackFeature, older *bool) {
		if slices.Contains(info.AudioFeatures, feature) {
			*older = true
		} else if *older {
			info.AudioFeatures = append(info.AudioFeatures, feature)
		}
	}
	merge(livekit.AudioTrackFeature_TF_STEREO, &info.Stereo)
	merge(livekit.AudioTrackFeature_TF_NO_DTX, &info.DisableDtx)
}

// setLegacyFields copies the primary codec's fields to the track, where older clients read them.
func setLegacyFields(info *livekit.TrackInfo) {
	first := info.Codecs[0]
	info.MimeType, info.Mid, info.Layers = first.MimeType, first.Mid, first.Layers
	info.Simulcast = info.Type == livekit.TrackType_VIDEO && len(info.Layers) > 1 &&
		first.VideoLayerMode != livekit.VideoLayer_MULTIPLE_SPATIAL_LAYERS_PER_STREAM
}

func codecOf(info *livekit.TrackInfo, mime string) *livekit.SimulcastCodecInfo {
	for _, c := range info.Codecs {
		if strings.EqualFold(c.MimeType, mime) {
			return c
		}
	}
	return nil
}

// enabledCodec returns the enabled codec with the given name ("vp9" or "video/VP8"), falling back to the first enabled
// codec of that kind.
func enabledCodec(enabled []*livekit.Codec, kind livekit.TrackType, codec string) string {
	prefix := mimePrefix(kind)
	if !strings.Contains(codec, "/") {
		codec = prefix + codec
	}
	first := ""
	for _, c := range enabled {
		if strings.EqualFold(c.Mime, codec) && strings.HasPrefix(c.Mime, prefix) {
			return c.Mime
		}
		if first == "" && strings.HasPrefix(c.Mime, prefix) {
			first = c.Mime
		}
	}
	return first
}

// isOpus reports whether a codec is Opus, with or without redundancy.
func isOpus(mime string) bool {
	return strings.EqualFold(mime, "audio/opus") || strings.EqualFold(mime, rtc.MimeRED)
}

func sameCodec(a, b string) bool { return strings.EqualFold(a, b) || isOpus(a) && isOpus(b) }

// shortCodec converts a MIME type to the codec name that clients use, such as "vp8".
func shortCodec(mime string) string {
	_, codec, _ := strings.Cut(mime, "/")
	return strings.ToLower(codec)
}

// layerMode returns the layer mode that clients use for a codec by default.
func layerMode(mime string) livekit.VideoLayer_Mode {
	if strings.EqualFold(mime, "video/VP9") || strings.EqualFold(mime, "video/AV1") {
		return livekit.VideoLayer_MULTIPLE_SPATIAL_LAYERS_PER_STREAM
	}
	return livekit.VideoLayer_ONE_SPATIAL_LAYER_PER_STREAM
}

func isSimulcast(c *livekit.SimulcastCodecInfo) bool {
	return len(c.GetLayers()) > 1 && c.VideoLayerMode == livekit.VideoLayer_ONE_SPATIAL_LAYER_PER_STREAM
}

func isSVC(c *livekit.SimulcastCodecInfo) bool { return len(c.GetLayers()) > 1 && !isSimulcast(c) }

func sortedLayers(kind livekit.TrackType, layers []*livekit.VideoLayer) []*livekit.VideoLayer {
	out := slices.Clone(layers)
	slices.SortStableFunc(out, func(a, b *livekit.VideoLayer) int { return int(a.Quality) - int(b.Quality) })
	if kind == livekit.TrackType_VIDEO {
		for i, l := range out {
			l.SpatialLayer = int32(i)
		}
	}
	return out
}

// declaredRates returns the rate that the publisher declared for each layer, in bytes per second, or 0 where it
// declared none.
func declaredRates(info *livekit.TrackInfo, codec *livekit.SimulcastCodecInfo) (rates []float64) {
	layers := codec.GetLayers()
	if len(layers) == 0 {
		layers = info.GetLayers()
	}
	for _, l := range layers[:min(len(layers), relay.MaxSpatial)] {
		rates = append(rates, float64(l.GetBitrate())/8)
	}
	return rates
}

// spatialFor returns the smallest layer that is at least as wide as the client's display width for the video. If no
// width is set, it returns the layer for the requested quality.
func spatialFor(info *livekit.TrackInfo, layers []*livekit.VideoLayer, s *livekit.UpdateTrackSettings) uint8 {
	n := min(len(layers), relay.MaxSpatial)
	if n <= 1 {
		return relay.MaxSpatial - 1
	}
	best := 0
	if s.Width > 0 {
		for best < n-1 && widthOf(info, layers[:n], best) < s.Width {
			best++
		}
		return uint8(best)
	}
	for i, l := range layers[:n] {
		if l.Quality <= s.Quality {
			best = i
		}
	}
	return uint8(best)
}

// widthOf returns the width of a layer. Backup codecs do not declare widths, so each layer is assumed to be half as
// wide as the one above.
func widthOf(info *livekit.TrackInfo, layers []*livekit.VideoLayer, i int) uint32 {
	if w := layers[i].Width; w > 0 {
		return w
	}
	return info.Width >> (len(layers) - 1 - i)
}

// temporalFor returns the highest temporal layer for a frame rate, where 0 means unlimited. It assumes 30 fps at the
// top layer and half the rate at each layer below.
func temporalFor(fps uint32) uint8 {
	switch {
	case fps == 0 || fps > 20:
		return relay.MaxTemporal - 1
	case fps > 10:
		return 1
	}
	return 0
}
