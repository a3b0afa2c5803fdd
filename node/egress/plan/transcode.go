package plan

import (
	"slices"

	"maille/node/egress/compose"
	"maille/node/egress/file"
	"maille/proto/livekit"
	"maille/relay/codec"
)

// Kind returns the container format to use if the recording is not transcoded.
func (p *Plan) Kind() file.Kind {
	switch p.FileType {
	case livekit.EncodedFileType_MP4:
		return file.MP4
	case livekit.EncodedFileType_OGG:
		return file.Ogg
	}
	return file.Any
}

// opus reports whether the audio stays in Opus, the codec that browsers send.
func (p *Plan) opus() bool { return p.options.GetAudioCodec() == livekit.AudioCodec_OPUS }

// NeedsFFmpeg reports whether the recording is impossible without ffmpeg.
func (p *Plan) NeedsFFmpeg() bool {
	return p.Composite() || p.Live.Composed() || p.FileType == livekit.EncodedFileType_MP3
}

// WantsFFmpeg reports whether the requested encoding differs from what participants publish. For a single
// participant, a node without a suitable ffmpeg falls back to the published codecs.
func (p *Plan) WantsFFmpeg() bool {
	return p.NeedsFFmpeg() || p.asksForEncoding() || p.FileType == livekit.EncodedFileType_MP4 && !(p.opus() && p.AudioOnly)
}

// MayChangeCodec reports whether publishers may be asked for a codec that ffmpeg decodes. That is pointless if the
// video is stored as published. A named track may be published anew under another ID.
func (p *Plan) MayChangeCodec(check func(compose.Outputs) error) bool {
	return !p.AudioOnly && p.VideoTrack == "" && p.WantsFFmpeg() && check(p.FFmpegOutputs(compose.KeepNone)) == nil
}

// Converts reports whether a single-participant recording is transcoded with ffmpeg, and which video is copied without
// re-encoding. check returns an error if the node's ffmpeg cannot produce the outputs.
func (p *Plan) Converts(tracks []file.Track, check func(compose.Outputs) error) (keep compose.Keep, ok bool) {
	switch {
	case !p.WantsFFmpeg() && file.VideoTracks(tracks) < 2: // players show only one video track
	case !p.NeedsFFmpeg() && check(p.FFmpegOutputs(compose.KeepNone)) != nil:
		return compose.KeepNone, false
	case p.sized:
		return compose.KeepNone, true
	default:
		return compose.KeepH264, true
	}
	// H.264 is stored as MP4 even if the request did not ask for MP4. Without ffmpeg, the audio stays in Opus.
	hasAudio := slices.ContainsFunc(tracks, func(t file.Track) bool { return t.Codec == codec.Opus })
	if !hasAudio || p.opus() || p.FileType != livekit.EncodedFileType_DEFAULT_FILETYPE || file.KindFor(p.Kind(), tracks) != file.MP4 {
		return compose.KeepNone, false
	}
	return compose.KeepAll, check(p.FFmpegOutputs(compose.KeepAll)) == nil
}

// asksForEncoding reports whether the request has options that only transcoding can honour.
func (p *Plan) asksForEncoding() bool {
	o := p.options
	audio := !p.VideoOnly && (o.GetAudioBitrate() != 0 || p.AudioOptions().Rate != defaultSampleRate ||
		o.GetAudioCodec() != livekit.AudioCodec_DEFAULT_AC && !p.opus())
	video := o.GetWidth()|o.GetHeight()|o.GetFramerate()|o.GetVideoBitrate() != 0 || o.GetKeyFrameInterval() != 0 ||
		o.GetVideoCodec() != livekit.VideoCodec_DEFAULT_VC
	passthrough := !p.advanced && p.opus()
	return audio || video && !p.AudioOnly && p.sized && !passthrough
}

// FFmpegOutputs returns what ffmpeg must be able to produce for the recording.
func (p *Plan) FFmpegOutputs(keep compose.Keep) compose.Outputs {
	o := compose.Outputs{Audio: p.AudioOptions(), Live: p.Live.Composed(), Stills: len(p.Live.Images) > 0}
	if p.File {
		o.Extension = p.Format()
	}
	if !p.AudioOnly {
		o.Video = p.VideoOptions()
		o.Video.Keep = keep
	}
	return o
}
