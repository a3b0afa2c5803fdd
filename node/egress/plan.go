package egress

import (
	"path"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/egress/cast"
	"maille/node/egress/compose"
	"maille/node/egress/file"
	"maille/proto/livekit"
	"maille/relay/codec"
)

// plan is a parsed and validated egress request.
type plan struct {
	// These fields select one participant or individual tracks. If all are empty, the plan is a room composite.
	identity     string
	screen       bool
	audio, video string // track SIDs

	audioOnly, videoOnly bool
	mixing               *mixing // nil for a plain stereo mix or a single participant
	layout               string
	options              *livekit.EncodingOptions // nil for the default
	advanced             bool                     // options are the request's own, not those of a preset
	sized                bool                     // the request specifies the video size

	// The file output, if there is one.
	file       bool
	path       string
	fileType   livekit.EncodedFileType
	s3         *livekit.S3Upload // nil for the local disk
	noManifest bool              // none is written next to the file

	// These fields depend on the node's configuration, and are set by Service.plan.
	subdirectory   string // the name of the room's scope, or ""
	defaultStorage string // the URL of the default bucket, if the file goes there

	live outputs
}

// wholeRoom reports whether the video of all participants is recorded.
func (p *plan) wholeRoom() bool { return p.identity == "" && p.audio == "" && p.video == "" }

// composite reports whether the recording combines several participants.
func (p *plan) composite() bool { return p.wholeRoom() || p.mixing != nil }

func invalid(format string, a ...any) error {
	return status.Errorf(codes.InvalidArgument, format, a...)
}

// request is the set of methods that the egress request types have in common.
type request interface {
	GetRoomName() string
	GetFileOutputs() []*livekit.EncodedFileOutput
	GetStreamOutputs() []*livekit.StreamOutput
	GetSegmentOutputs() []*livekit.SegmentedFileOutput
	GetImageOutputs() []*livekit.ImageOutput
	GetPreset() livekit.EncodingOptionsPreset
	GetAdvanced() *livekit.EncodingOptions
}

// legacyRequest is implemented by the request types that still have single-output fields for legacy clients.
type legacyRequest interface {
	GetFile() *livekit.EncodedFileOutput
	GetStream() *livekit.StreamOutput
	GetSegments() *livekit.SegmentedFileOutput
}

// planOf parses the request in an EgressInfo. Errors are gRPC status errors.
func planOf(info *livekit.EgressInfo) (*plan, error) {
	p := new(plan)
	switch r := info.Request.(type) {
	case *livekit.EgressInfo_RoomComposite:
		c := r.RoomComposite
		p.audioOnly, p.videoOnly, p.layout = c.AudioOnly, c.VideoOnly, c.Layout
		if c.AudioOnly && c.VideoOnly {
			return nil, invalid("audio_only and video_only are mutually exclusive")
		}
		if c.AudioMixing != livekit.AudioMixing_DEFAULT_MIXING {
			p.mixing = &mixing{kind: c.AudioMixing, all: true}
		}
		return p, p.parseOutputs(c)
	case *livekit.EgressInfo_Participant:
		p.identity, p.screen = r.Participant.Identity, r.Participant.ScreenShare
		if p.identity == "" {
			return nil, invalid("participant identity is missing")
		}
		return p, p.parseOutputs(r.Participant)
	case *livekit.EgressInfo_TrackComposite:
		p.audio, p.video = r.TrackComposite.AudioTrackId, r.TrackComposite.VideoTrackId
		if p.audio == "" && p.video == "" {
			return nil, invalid("audio_track_id and video_track_id are missing")
		}
		p.audioOnly, p.videoOnly = p.video == "", p.audio == ""
		return p, p.parseOutputs(r.TrackComposite)
	case *livekit.EgressInfo_Track:
		t := r.Track
		if p.audio = t.TrackId; t.TrackId == "" {
			return nil, invalid("track_id is missing")
		}
		p.video = p.audio
		if p.live.socket = t.GetWebsocketUrl(); p.live.socket != "" {
			if err := cast.CheckSocket(p.live.socket); err != nil {
				return nil, invalid("%v", err)
			}
			p.video, p.audioOnly = "", true
			return p, nil
		}
		if t.GetFile() == nil {
			return nil, invalid("file or websocket_url is missing")
		}
		p.file, p.path, p.s3, p.noManifest = true, t.GetFile().Filepath, t.GetFile().GetS3(), t.GetFile().DisableManifest
		return p, checkStorage(p.s3, t.GetFile().Output == nil, p.path)
	case *livekit.EgressInfo_Egress:
		return p, p.parseUnified(r.Egress)
	}
	return nil, invalid("the request is missing")
}

func (p *plan) parseOutputs(r request) error {
	files, streams, segments := r.GetFileOutputs(), r.GetStreamOutputs(), r.GetSegmentOutputs()
	if o, ok := r.(legacyRequest); ok {
		if o.GetFile() != nil && len(files) == 0 {
			files = []*livekit.EncodedFileOutput{o.GetFile()}
		}
		if o.GetStream() != nil && len(streams) == 0 {
			streams = []*livekit.StreamOutput{o.GetStream()}
		}
		if o.GetSegments() != nil && len(segments) == 0 {
			segments = []*livekit.SegmentedFileOutput{o.GetSegments()}
		}
	}
	if len(files) > 1 {
		return invalid("file_outputs can have only one entry, got %d", len(files))
	}
	var fileType livekit.EncodedFileType
	for _, f := range files {
		p.file, p.path, p.s3, p.noManifest, fileType = true, f.Filepath, f.GetS3(), f.DisableManifest, f.FileType
		if err := checkStorage(p.s3, f.Output == nil, p.path); err != nil {
			return err
		}
	}
	for _, s := range streams {
		if err := p.live.addStream(s); err != nil {
			return err
		}
	}
	for _, s := range segments {
		if err := p.live.addSegments(s, s.GetS3(), s.Output == nil); err != nil {
			return err
		}
	}
	for _, i := range r.GetImageOutputs() {
		if err := p.live.addImages(i, i.GetS3(), i.Output == nil); err != nil {
			return err
		}
	}
	return p.parseEncoding(fileType, r)
}

// parseEncoding fills in the file type and the encoding options.
func (p *plan) parseEncoding(fileType livekit.EncodedFileType, r interface {
	GetPreset() livekit.EncodingOptionsPreset
	GetAdvanced() *livekit.EncodingOptions
},
) error {
	switch {
	case !p.file && !p.live.any():
		return invalid("file_outputs, stream_outputs, segment_outputs or image_outputs is missing")
	case !p.file && len(p.live.segments)+len(p.live.images)+len(p.live.urls) == 0:
		return invalid("stream_outputs has no URL, and there is no other output")
	case p.audioOnly && len(p.live.images) > 0:
		return invalid("an audio-only recording cannot have image outputs")
	}
	passthrough := r.GetPreset() == livekit.EncodingOptionsPreset_PASSTHROUGH
	if p.fileType = fileType; fileType == livekit.EncodedFileType_DEFAULT_FILETYPE && !passthrough && strings.EqualFold(path.Ext(p.path), ".mp4") {
		p.fileType = livekit.EncodedFileType_MP4
	}
	if p.options = r.GetAdvanced(); p.options == nil {
		p.options = preset(r.GetPreset())
	}
	p.advanced = r.GetAdvanced() != nil
	p.sized = p.advanced || r.GetPreset() != livekit.EncodingOptionsPreset_H264_720P_30
	if p.fileType == livekit.EncodedFileType_OGG || p.fileType == livekit.EncodedFileType_MP3 {
		if p.videoOnly {
			return invalid("file type %s is audio-only; use MP4 for video", p.fileType)
		}
		p.audioOnly = true
	}
	return nil
}

// kind returns the container format to use if the recording is not transcoded.
func (p *plan) kind() file.Kind {
	switch p.fileType {
	case livekit.EncodedFileType_MP4:
		return file.MP4
	case livekit.EncodedFileType_OGG:
		return file.Ogg
	}
	return file.Any
}

// opus reports whether the audio stays in Opus, the codec that browsers send.
func (p *plan) opus() bool { return p.options.GetAudioCodec() == livekit.AudioCodec_OPUS }

// needsFFmpeg reports whether the recording is impossible without ffmpeg.
func (p *plan) needsFFmpeg() bool {
	return p.composite() || p.live.composed() || p.fileType == livekit.EncodedFileType_MP3
}

// wantsFFmpeg reports whether the requested encoding differs from what participants publish. For a single
// participant, a node without a suitable ffmpeg falls back to the published codecs.
func (p *plan) wantsFFmpeg() bool {
	return p.needsFFmpeg() || p.asksForEncoding() || p.fileType == livekit.EncodedFileType_MP4 && !(p.opus() && p.audioOnly)
}

// converts reports whether a single-participant recording is transcoded with ffmpeg, and which video is copied without
// re-encoding.
func (p *plan) converts(tracks []file.Track) (keep compose.Keep, ok bool) {
	switch {
	case !p.wantsFFmpeg():
	case !p.needsFFmpeg() && p.checkFFmpeg(compose.KeepNone) != nil:
		return compose.KeepNone, false
	case p.sized:
		return compose.KeepNone, true
	default:
		return compose.KeepH264, true
	}
	// H.264 is stored as MP4 even if the request did not ask for MP4. Without ffmpeg, the audio stays in Opus.
	hasAudio := slices.ContainsFunc(tracks, func(t file.Track) bool { return t.Codec == codec.Opus })
	if !hasAudio || p.opus() || p.fileType != livekit.EncodedFileType_DEFAULT_FILETYPE || file.KindFor(p.kind(), tracks) != file.MP4 {
		return compose.KeepNone, false
	}
	return compose.KeepAll, p.checkFFmpeg(compose.KeepAll) == nil
}

// preset returns the encoding options of a LiveKit preset.
func preset(p livekit.EncodingOptionsPreset) *livekit.EncodingOptions {
	o := &livekit.EncodingOptions{Width: 1280, Height: 720, Framerate: 30, VideoBitrate: 3000}
	switch p {
	case livekit.EncodingOptionsPreset_H264_720P_60, livekit.EncodingOptionsPreset_PORTRAIT_H264_720P_60:
		o.Framerate, o.VideoBitrate = 60, 4500
	case livekit.EncodingOptionsPreset_H264_1080P_30, livekit.EncodingOptionsPreset_PORTRAIT_H264_1080P_30:
		o.Width, o.Height, o.VideoBitrate = 1920, 1080, 4500
	case livekit.EncodingOptionsPreset_H264_1080P_60, livekit.EncodingOptionsPreset_PORTRAIT_H264_1080P_60:
		o.Width, o.Height, o.Framerate, o.VideoBitrate = 1920, 1080, 60, 6000
	case livekit.EncodingOptionsPreset_PASSTHROUGH:
		o.AudioCodec = livekit.AudioCodec_OPUS
	}
	if p >= livekit.EncodingOptionsPreset_PORTRAIT_H264_720P_30 && p <= livekit.EncodingOptionsPreset_PORTRAIT_H264_1080P_60 {
		o.Width, o.Height = o.Height, o.Width
	}
	return o
}
