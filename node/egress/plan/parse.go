package plan

import (
	"path"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/egress/cast"
	"maille/proto/livekit"
)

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

// Parse parses the request in an EgressInfo. Errors are gRPC status errors.
func Parse(info *livekit.EgressInfo) (*Plan, error) {
	p := new(Plan)
	switch r := info.Request.(type) {
	case *livekit.EgressInfo_RoomComposite:
		c := r.RoomComposite
		p.AudioOnly, p.VideoOnly, p.layout = c.AudioOnly, c.VideoOnly, c.Layout
		if c.AudioOnly && c.VideoOnly {
			return nil, invalid("audio_only and video_only are mutually exclusive")
		}
		if c.AudioMixing != livekit.AudioMixing_DEFAULT_MIXING {
			p.mixing = &mixing{kind: c.AudioMixing, all: true}
		}
		return p, p.parseOutputs(c)
	case *livekit.EgressInfo_Participant:
		p.Identity, p.screen = r.Participant.Identity, r.Participant.ScreenShare
		if p.Identity == "" {
			return nil, invalid("participant identity is missing")
		}
		return p, p.parseOutputs(r.Participant)
	case *livekit.EgressInfo_TrackComposite:
		p.AudioTrack, p.VideoTrack = r.TrackComposite.AudioTrackId, r.TrackComposite.VideoTrackId
		if p.AudioTrack == "" && p.VideoTrack == "" {
			return nil, invalid("audio_track_id and video_track_id are missing")
		}
		p.AudioOnly, p.VideoOnly = p.VideoTrack == "", p.AudioTrack == ""
		return p, p.parseOutputs(r.TrackComposite)
	case *livekit.EgressInfo_Track:
		t := r.Track
		if p.AudioTrack = t.TrackId; t.TrackId == "" {
			return nil, invalid("track_id is missing")
		}
		p.VideoTrack = p.AudioTrack
		if p.Live.Socket = t.GetWebsocketUrl(); p.Live.Socket != "" {
			if err := cast.CheckSocket(p.Live.Socket); err != nil {
				return nil, invalid("%v", err)
			}
			p.VideoTrack, p.AudioOnly = "", true
			return p, nil
		}
		if t.GetFile() == nil {
			return nil, invalid("file or websocket_url is missing")
		}
		p.File, p.Path, p.S3, p.NoManifest = true, t.GetFile().Filepath, t.GetFile().GetS3(), t.GetFile().DisableManifest
		return p, checkStorage(p.S3, t.GetFile().Output == nil, p.Path)
	case *livekit.EgressInfo_Egress:
		return p, p.parseUnified(r.Egress)
	}
	return nil, invalid("the request is missing")
}

func (p *Plan) parseOutputs(r request) error {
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
		p.File, p.Path, p.S3, p.NoManifest, fileType = true, f.Filepath, f.GetS3(), f.DisableManifest, f.FileType
		if err := checkStorage(p.S3, f.Output == nil, p.Path); err != nil {
			return err
		}
	}
	for _, s := range streams {
		if err := p.Live.addStream(s); err != nil {
			return err
		}
	}
	for _, s := range segments {
		if err := p.Live.addSegments(s, s.GetS3(), s.Output == nil); err != nil {
			return err
		}
	}
	for _, i := range r.GetImageOutputs() {
		if err := p.Live.addImages(i, i.GetS3(), i.Output == nil); err != nil {
			return err
		}
	}
	return p.parseEncoding(fileType, r)
}

// parseEncoding fills in the file type and the encoding options.
func (p *Plan) parseEncoding(fileType livekit.EncodedFileType, r interface {
	GetPreset() livekit.EncodingOptionsPreset
	GetAdvanced() *livekit.EncodingOptions
},
) error {
	switch {
	case !p.File && !p.Live.Any():
		return invalid("file_outputs, stream_outputs, segment_outputs or image_outputs is missing")
	case !p.File && len(p.Live.Segments)+len(p.Live.Images)+len(p.Live.URLs) == 0:
		return invalid("stream_outputs has no URL, and there is no other output")
	case p.AudioOnly && len(p.Live.Images) > 0:
		return invalid("an audio-only recording cannot have image outputs")
	}
	passthrough := r.GetPreset() == livekit.EncodingOptionsPreset_PASSTHROUGH
	if p.FileType = fileType; fileType == livekit.EncodedFileType_DEFAULT_FILETYPE && !passthrough && strings.EqualFold(path.Ext(p.Path), ".mp4") {
		p.FileType = livekit.EncodedFileType_MP4
	}
	if p.options = r.GetAdvanced(); p.options == nil {
		p.options = preset(r.GetPreset())
	}
	p.advanced = r.GetAdvanced() != nil
	p.sized = p.advanced || r.GetPreset() != livekit.EncodingOptionsPreset_H264_720P_30
	if p.FileType == livekit.EncodedFileType_OGG || p.FileType == livekit.EncodedFileType_MP3 {
		if p.VideoOnly {
			return invalid("file type %s is audio-only; use MP4 for video", p.FileType)
		}
		p.AudioOnly = true
	}
	return nil
}
