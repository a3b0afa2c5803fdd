package media

import (
	"slices"
	"testing"

	"maille/proto/livekit"
	"maille/relay"
)

// all lists the codecs that a node forwards.
var all = []*livekit.Codec{
	{Mime: "video/VP8"},
	{Mime: "video/H264"},
	{Mime: "video/VP9"},
	{Mime: "video/AV1"},
	{Mime: "video/H265"},
	{Mime: "audio/opus"},
	{Mime: "audio/red"},
}

func TestTrackInfoOfCodecs(t *testing.T) {
	const one, several = livekit.VideoLayer_ONE_SPATIAL_LAYER_PER_STREAM, livekit.VideoLayer_MULTIPLE_SPATIAL_LAYERS_PER_STREAM
	for _, tt := range []struct {
		name      string
		enabled   []*livekit.Codec
		codecs    []string
		layers    []*livekit.VideoLayer
		mimes     []string
		mode      livekit.VideoLayer_Mode
		simulcast bool
	}{
		{"VP9 with its backup", all, []string{"vp9", "vp8"}, layers(320, 640, 1280), []string{"video/VP9", "video/VP8"}, several, false},
		{"VP8 simulcast", all, []string{"video/VP8"}, layers(320, 640), []string{"video/VP8"}, one, true},
		{"H264, one layer", all, []string{"h264"}, layers(1280), []string{"video/H264"}, one, false},
		{"unknown", all, []string{"h266", "vp8"}, layers(320, 640), []string{"video/VP8"}, one, true},
		{"not for this browser", all[:3], []string{"av1", "vp9"}, layers(320), []string{"video/VP8", "video/VP9"}, one, false},
		{"too many", all, []string{"vp9", "vp8", "av1", "h264"}, nil, []string{"video/VP9", "video/VP8", "video/AV1"}, several, false},
	} {
		req := &livekit.AddTrackRequest{Cid: "c", Type: livekit.TrackType_VIDEO, Layers: tt.layers}
		for _, c := range tt.codecs {
			req.SimulcastCodecs = append(req.SimulcastCodecs, &livekit.SimulcastCodec{Codec: c})
		}
		info := newTrackInfo("TR_1", req, tt.enabled)
		var mimes []string
		for _, c := range info.Codecs {
			mimes = append(mimes, c.MimeType)
		}
		if !slices.Equal(mimes, tt.mimes) || info.MimeType != tt.mimes[0] || info.Codecs[0].VideoLayerMode != tt.mode || info.Simulcast != tt.simulcast {
			t.Errorf("%s: codecs %v, first %s %v, simulcast %t", tt.name, mimes, info.MimeType, info.Codecs[0].VideoLayerMode, info.Simulcast)
		}
		for i, l := range info.Layers {
			if int(l.Quality) != i || int(l.SpatialLayer) != i {
				t.Errorf("%s: layer %d is %v", tt.name, i, l)
			}
		}
	}
}

// A subscriber gets the smallest layer that is at least as wide as its video element.
func TestLayerFollowsTheWidth(t *testing.T) {
	info := &livekit.TrackInfo{Width: 1280, Height: 720}
	known, unknown := sortedLayers(livekit.TrackType_VIDEO, layers(320, 640, 1280)), sortedLayers(livekit.TrackType_VIDEO, layers(0, 0, 0))
	for _, tt := range []struct {
		width, height uint32
		quality       livekit.VideoQuality
		layers        []*livekit.VideoLayer
		want          uint8
	}{
		{160, 90, 0, known, 0},
		{320, 180, 0, known, 0},
		{321, 100, 0, known, 1},
		{400, 180, 0, known, 1},
		{641, 10, 0, known, 2},
		{4000, 2000, 0, known, 2},
		{600, 300, 0, unknown, 1},
		{0, 0, livekit.VideoQuality_LOW, known, 0},
		{0, 0, livekit.VideoQuality_HIGH, known, 2},
		{0, 0, livekit.VideoQuality_HIGH, known[:2], 1},
		{100, 100, 0, known[2:], relay.MaxSpatial - 1},
	} {
		set := &livekit.UpdateTrackSettings{Width: tt.width, Height: tt.height, Quality: tt.quality}
		if got := spatialFor(info, tt.layers, set); got != tt.want {
			t.Errorf("%d x %d, %v of %d layers: layer %d, want %d", tt.width, tt.height, tt.quality, len(tt.layers), got, tt.want)
		}
	}
}
