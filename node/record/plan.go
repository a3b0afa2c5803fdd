package record

import (
	"path"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/record/cast"
	"maille/node/record/compose"
	"maille/node/record/file"
	"maille/proto/livekit"
	"maille/relay/codec"
)

// plan is what a request asks for.
type plan struct {
	// Of one participant, or of single tracks; a composite if all are empty.
	identity     string
	screen       bool
	audio, video string // sids

	audioOnly, videoOnly bool
	mixing               *mixing // nil if all sound is heard on both sides, or only one participant is recorded
	layout               string
	options              *livekit.EncodingOptions // nil for the default
	sized                bool                     // the request says how large pictures are

	// Of the file, if there is to be one.
	file bool
	path string
	wish livekit.EncodedFileType
	s3   *livekit.S3Upload // nil for this server's disk

	live outputs
}

// whole reports whether the pictures of everybody are wanted.
func (p *plan) whole() bool { return p.identity == "" && p.audio == "" && p.video == "" }

// composite reports whether the file is made of several participants.
func (p *plan) composite() bool { return p.whole() || p.mixing != nil }

func invalid(format string, a ...any) error {
	return status.Errorf(codes.InvalidArgument, format, a...)
}

func unimplemented(what string) error {
	return status.Errorf(codes.Unimplemented, "%s are not supported: ask for files, segments or images on this server's disk or on S3, or for streams to rtmp:// or srt://", what)
}

var errWebPage = status.Error(codes.Unimplemented,
	"web pages and custom_base_url need a browser, and nodes run none: record the room with the layout grid, speaker or single-speaker")

// request is what the requests of the API have in common.
type request interface {
	GetRoomName() string
	GetFileOutputs() []*livekit.EncodedFileOutput
	GetStreamOutputs() []*livekit.StreamOutput
	GetSegmentOutputs() []*livekit.SegmentedFileOutput
	GetImageOutputs() []*livekit.ImageOutput
	GetPreset() livekit.EncodingOptionsPreset
	GetAdvanced() *livekit.EncodingOptions
}

// older is what some of them have for clients of the past.
type older interface {
	GetFile() *livekit.EncodedFileOutput
	GetStream() *livekit.StreamOutput
	GetSegments() *livekit.SegmentedFileOutput
}

// planOf reads the request in an EgressInfo. Errors are gRPC status errors.
func planOf(info *livekit.EgressInfo) (*plan, error) {
	if name := otherStore(info.ProtoReflect()); name != "" {
		return nil, unimplemented("uploads to " + name)
	}
	p := new(plan)
	switch r := info.Request.(type) {
	case *livekit.EgressInfo_RoomComposite:
		c := r.RoomComposite
		p.audioOnly, p.videoOnly, p.layout = c.AudioOnly, c.VideoOnly, c.Layout
		if c.CustomBaseUrl != "" {
			return nil, errWebPage
		}
		if c.AudioOnly && c.VideoOnly {
			return nil, invalid("audio_only and video_only exclude each other")
		}
		if c.AudioMixing != livekit.AudioMixing_DEFAULT_MIXING {
			p.mixing = &mixing{kind: c.AudioMixing, all: true}
		}
		return p, p.encoded(c)
	case *livekit.EgressInfo_Participant:
		p.identity, p.screen = r.Participant.Identity, r.Participant.ScreenShare
		if p.identity == "" {
			return nil, invalid("identity of the participant is missing")
		}
		return p, p.encoded(r.Participant)
	case *livekit.EgressInfo_TrackComposite:
		p.audio, p.video = r.TrackComposite.AudioTrackId, r.TrackComposite.VideoTrackId
		if p.audio == "" && p.video == "" {
			return nil, invalid("audio_track_id and video_track_id are missing")
		}
		p.audioOnly, p.videoOnly = p.video == "", p.audio == ""
		return p, p.encoded(r.TrackComposite)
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
		p.file, p.path, p.s3 = true, t.GetFile().Filepath, t.GetFile().GetS3()
		return p, checkStorage(p.s3, t.GetFile().Output == nil, p.path)
	case *livekit.EgressInfo_Egress:
		return p, p.unified(r.Egress)
	}
	return nil, invalid("the request is missing")
}

func (p *plan) encoded(r request) error {
	files, streams, segments := r.GetFileOutputs(), r.GetStreamOutputs(), r.GetSegmentOutputs()
	if o, ok := r.(older); ok {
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
		return invalid("a recording has one of file_outputs, not %d", len(files))
	}
	var wish livekit.EncodedFileType
	for _, f := range files {
		p.file, p.path, p.s3, wish = true, f.Filepath, f.GetS3(), f.FileType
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
	return p.encoding(wish, r)
}

// encoding reads the type of the file, and how everything is encoded.
func (p *plan) encoding(wish livekit.EncodedFileType, r interface {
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
		return invalid("there are no images of a recording without pictures")
	}
	asSent := r.GetPreset() == livekit.EncodingOptionsPreset_PASSTHROUGH
	if p.wish = wish; wish == livekit.EncodedFileType_DEFAULT_FILETYPE && !asSent && strings.EqualFold(path.Ext(p.path), ".mp4") {
		p.wish = livekit.EncodedFileType_MP4
	}
	if p.options = r.GetAdvanced(); p.options == nil {
		p.options = preset(r.GetPreset())
	}
	p.sized = r.GetAdvanced() != nil || r.GetPreset() != livekit.EncodingOptionsPreset_H264_720P_30
	if p.wish == livekit.EncodedFileType_OGG || p.wish == livekit.EncodedFileType_MP3 {
		if p.videoOnly {
			return invalid("a file of type %s has only sound: ask for MP4", p.wish)
		}
		p.audioOnly = true
	}
	return nil
}

// kind is the format that a recording without encoding should have.
func (p *plan) kind() file.Kind {
	switch p.wish {
	case livekit.EncodedFileType_MP4:
		return file.MP4
	case livekit.EncodedFileType_OGG:
		return file.Ogg
	}
	return file.Any
}

// opus reports whether sound stays as browsers send it.
func (p *plan) opus() bool { return p.options.GetAudioCodec() == livekit.AudioCodec_OPUS }

// needsFFmpeg reports whether nothing can be made without ffmpeg.
func (p *plan) needsFFmpeg() bool {
	return p.composite() || p.live.composed() || p.wish == livekit.EncodedFileType_MP3
}

// wantsFFmpeg reports whether the file has other codecs than participants send. Of one participant, a node without
// ffmpeg keeps what was sent.
func (p *plan) wantsFFmpeg() bool {
	return p.needsFFmpeg() || p.wish == livekit.EncodedFileType_MP4 && !(p.opus() && p.audioOnly)
}

// converts reports whether ffmpeg makes the file of what was recorded of one participant, and which
// pictures stay as they are.
func (p *plan) converts(tracks []file.Track) (keep compose.Keep, ok bool) {
	_, missing := compose.Find()
	switch {
	case !p.wantsFFmpeg():
	case missing != nil && !p.needsFFmpeg():
		return compose.KeepNone, false
	case p.sized:
		return compose.KeepNone, true
	default:
		return compose.KeepH264, true
	}
	// What was sent as H.264 becomes an MP4 also if nobody asked for one. Without ffmpeg its sound stays Opus.
	sound := slices.ContainsFunc(tracks, func(t file.Track) bool { return t.Codec == codec.Opus })
	if !sound || p.opus() || p.wish != livekit.EncodedFileType_DEFAULT_FILETYPE || file.KindFor(p.kind(), tracks) != file.MP4 {
		return compose.KeepNone, false
	}
	return compose.KeepAll, missing == nil
}

// preset returns the encoding that LiveKit's presets stand for.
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
