package plan

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"

	"maille/proto/livekit"
)

// Each encoding option reaches the encoders, or is replaced by the nearest valid value and reported.
func TestEncodingOptions(t *testing.T) {
	const (
		mp4, ogg, mp3 = `"file_outputs": [{}]`, `"file_outputs": [{"file_type": "OGG"}]`, `"file_outputs": [{"file_type": "MP3"}]`
		voices        = `"audio_only": true, "file_outputs": [{}]`
		rtmp          = `"stream_outputs": [{"urls": ["rtmp://tv.example/app/key"]}]`
		hls           = `"segment_outputs": [{"segment_duration": 6}]`
	)
	for _, tc := range []struct{ outputs, advanced, want string }{
		{mp4, ``, "mp4: aac 128k, live 128k, 48000 Hz; 30 fps, 3000k, keyframe every 120"},
		{mp4, `"framerate": 15, "video_bitrate": 901`, "15 fps, 901k, keyframe every 60"},
		{mp4, `"framerate": 25, "key_frame_interval": 1.2`, "25 fps, 3000k, keyframe every 30"},
		{mp4, `"key_frame_interval": 0.001`, "keyframe every 1"},
		{mp4, `"audio_frequency": 44100, "audio_bitrate": 96`, "aac 96k, live 96k, 44100 Hz"},
		{rtmp, `"audio_frequency": 44100, "audio_bitrate": 160`, "live 160k, 44100 Hz; 30 fps, 3000k, keyframe every 60"},
		{rtmp, `"key_frame_interval": 4`, "keyframe every 120"},
		{hls, `"key_frame_interval": 4`, "keyframe every 90"},
		{ogg + "," + rtmp, ``, "ogg: libopus 64k, live 128k"},
		{voices, `"audio_codec": "AAC"`, "mp4: aac"},
		{voices, `"audio_codec": "AC_MP3", "width": 1`, "mp3: libmp3lame"},

		{mp4, `"width": 853, "height": 480`, "width is 852 instead of 853"},
		{mp4, `"height": 4000`, "height is 3840 "},
		{mp4, `"framerate": 120`, "framerate is 60 "},
		{mp4, `"framerate": -1`, "framerate is 30 "},
		{mp4, `"video_bitrate": 3000000`, "video_bitrate is 50000 "},
		{mp4, `"key_frame_interval": 60`, "key_frame_interval is 20 "},
		{mp4, `"key_frame_interval": "NaN"`, "key_frame_interval is 4 "},
		{mp4, `"audio_bitrate": 128000`, "audio_bitrate is 320 "},
		{mp4, `"audio_bitrate": 128, "audio_frequency": 8000`, "audio_bitrate is 96 "},
		{mp3, `"audio_bitrate": 100`, "audio_bitrate is 96 "},
		{mp4, `"audio_frequency": 44000`, "audio_frequency is 44100 "},
		{ogg, `"audio_frequency": 44100`, "audio_frequency is 48000 "},
		{mp4, `"audio_codec": "AC_MP3"`, "audio_codec is AAC "},
		{ogg, `"audio_codec": "AAC"`, "audio_codec is OPUS "},
		{hls, `"audio_codec": "OPUS"`, "audio_codec of streams and HLS is AAC "},
		{`"file_outputs": [{"s3": {"bucket": "b", "tagging": "a=é"}}]`, ``, "s3.tagging"},
		{`"image_outputs": [{"width": 100}, {"width": 200}]`, ``, "refused: two image_outputs"},
	} {
		r := new(livekit.RoomCompositeEgressRequest)
		if err := protojson.Unmarshal(fmt.Appendf(nil, `{%s, "advanced": {%s}}`, tc.outputs, tc.advanced), r); err != nil {
			t.Fatal(err)
		}
		err := Check(composite(r))
		got := "refused: " + status.Convert(err).Message()
		if err == nil {
			p, _ := Parse(composite(r))
			a, v := p.AudioOptions(), p.VideoOptions()
			got = fmt.Sprintf("%s: %s %dk, live %dk, %d Hz; %d fps, %dk, keyframe every %d", p.Format(), a.Codec, a.Bitrate, a.LiveBitrate, a.Rate, v.FPS, v.Bitrate, v.KeyframeInterval)
			if changes := p.Adjustments(); changes != nil {
				got = strings.Join(changes, "; ")
			}
		}
		if !strings.Contains(got, tc.want) {
			t.Errorf("%s with %s: got %q, want %q", tc.outputs, tc.advanced, got, tc.want)
		}
	}
}

// A participant is transcoded if the request has options that the published media would not meet.
func TestOptionsCauseTranscoding(t *testing.T) {
	for text, want := range map[string]bool{
		`"preset": "H264_720P_30"`: false, `"preset": "PASSTHROUGH"`: false, `"advanced": {"audio_codec": "OPUS", "audio_frequency": 48000}`: false,
		`"advanced": {"audio_codec": "OPUS", "audio_frequency": 44100}`: false,
		`"preset": "H264_1080P_30"`:                                     true, `"advanced": {"framerate": 15}`: true, `"advanced": {"audio_bitrate": 32}`: true,
	} {
		r := new(livekit.ParticipantEgressRequest)
		if err := protojson.Unmarshal(fmt.Appendf(nil, `{"identity": "ann", "file_outputs": [{}], %s}`, text), r); err != nil {
			t.Fatal(err)
		}
		if p, err := Parse(&livekit.EgressInfo{Request: &livekit.EgressInfo_Participant{Participant: r}}); err != nil || p.WantsFFmpeg() != want {
			t.Errorf("%s: transcoding is not %v: %v", text, want, err)
		}
	}
}

func TestImageSize(t *testing.T) {
	for asked, want := range map[[2]int32][2]int{{}: {1280, 720}, {320, 0}: {320, 180}, {0, 360}: {640, 360}, {100, 100}: {100, 100}, {0, 3840}: {3840, 3840}} {
		if w, h := ImageSize(&livekit.ImageOutput{Width: asked[0], Height: asked[1]}, 1280, 720); [2]int{w, h} != want {
			t.Errorf("%v becomes %dx%d", asked, w, h)
		}
	}
}
