package plan

import (
	"fmt"
	"slices"

	"maille/node/egress/storage"
	"maille/proto/livekit"
)

var encoderCodecs = map[string]livekit.AudioCodec{
	opusEncoder: livekit.AudioCodec_OPUS, aacEncoder: livekit.AudioCodec_AAC, mp3Encoder: livekit.AudioCodec_AC_MP3,
}

// Adjustments describes the options of a request that are replaced with the nearest valid value.
func (p *Plan) Adjustments() (changes []string) {
	if p.advanced && !p.AudioOnly {
		changes = videoAdjustments(p)
	}
	if p.advanced && !p.VideoOnly {
		changes = append(changes, audioAdjustments(p)...)
	}
	uploads := []*livekit.S3Upload{p.S3}
	for _, s := range p.Live.Segments {
		uploads = append(uploads, s.S3)
	}
	for _, i := range p.Live.Images {
		uploads = append(uploads, i.S3)
	}
	for _, upload := range uploads {
		if _, adjusted, _ := storage.ParseTags(upload.GetTagging()); adjusted { // tags can be personal data
			return append(changes, "s3.tagging is reduced to the characters and sizes that all stores accept")
		}
	}
	return changes
}

func videoAdjustments(p *Plan) []string {
	o, v := p.options, p.VideoOptions()
	changes := slices.Concat(
		adjustment("width", int(o.Width), v.Width), adjustment("height", int(o.Height), v.Height),
		adjustment("framerate", int(o.Framerate), v.FPS), adjustment("video_bitrate", int(o.VideoBitrate), v.Bitrate),
	)
	if k := o.KeyFrameInterval; k >= 0 && k <= maxKeyframeInterval.Seconds() { // a valid interval is only rounded
		return changes
	}
	return append(changes, adjustment("key_frame_interval", o.KeyFrameInterval, float64(v.KeyframeInterval)/float64(v.FPS))...)
}

func audioAdjustments(p *Plan) []string {
	o, a := p.options, p.AudioOptions()
	changes := adjustment("audio_frequency", int(o.AudioFrequency), a.Rate)
	if p.File {
		changes = slices.Concat(changes,
			adjustment("audio_codec", o.AudioCodec, encoderCodecs[a.Codec]), adjustment("audio_bitrate", int(o.AudioBitrate), a.Bitrate))
	}
	if p.Live.stream || len(p.Live.Segments) > 0 {
		changes = slices.Concat(changes,
			adjustment("audio_codec of streams and HLS", o.AudioCodec, livekit.AudioCodec_AAC),
			adjustment("audio_bitrate of streams and HLS", int(o.AudioBitrate), a.LiveBitrate))
	}
	return changes
}

// adjustment returns nothing if an encoding option is unset or honoured.
func adjustment[T comparable](option string, asked, used T) []string {
	var unset T
	if asked == unset || asked == used {
		return nil
	}
	return []string{fmt.Sprintf("advanced.%s is %v instead of %v", option, used, asked)}
}
