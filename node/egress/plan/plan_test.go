package plan

import (
	"regexp"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"

	"maille/docs"
	"maille/node/egress/compose"
	"maille/node/egress/file"
	"maille/proto/livekit"
	"maille/relay/codec"
)

func composite(r *livekit.RoomCompositeEgressRequest) *livekit.EgressInfo {
	return &livekit.EgressInfo{RoomName: "a/../b", RoomId: "RM_1", Request: &livekit.EgressInfo_RoomComposite{RoomComposite: r}}
}

func output(f *livekit.EncodedFileOutput) []*livekit.EncodedFileOutput {
	return []*livekit.EncodedFileOutput{f}
}

func unified(source any) *livekit.EgressInfo {
	r := &livekit.StartEgressRequest{Outputs: []*livekit.Output{{Config: &livekit.Output_File{File: new(livekit.FileOutput)}}}}
	switch s := source.(type) {
	case *livekit.StartEgressRequest_Template:
		r.Source = s
	case *livekit.StartEgressRequest_Media:
		r.Source = s
	case *livekit.StartEgressRequest_Web:
		r.Source = s
	}
	return &livekit.EgressInfo{Request: &livekit.EgressInfo_Egress{Egress: r}}
}

// Invalid and unsupported requests are rejected with LiveKit's error code and a message that says what to do instead.
func TestRequestValidation(t *testing.T) {
	ogg := output(&livekit.EncodedFileOutput{FileType: livekit.EncodedFileType_OGG})
	file := output(&livekit.EncodedFileOutput{Filepath: "a"})
	to := func(urls ...string) []*livekit.StreamOutput { return []*livekit.StreamOutput{{Urls: urls}} }
	for _, tc := range []struct {
		name string
		info *livekit.EgressInfo
		code codes.Code
		text string
	}{
		{"a file", composite(&livekit.RoomCompositeEgressRequest{FileOutputs: file}), codes.OK, ""},
		{"an old client's file", composite(&livekit.RoomCompositeEgressRequest{Output: &livekit.RoomCompositeEgressRequest_File{File: file[0]}}), codes.OK, ""},
		{"streams", composite(&livekit.RoomCompositeEgressRequest{StreamOutputs: to("rtmp://live.example.org/app/key", "srt://live.example.org:8890?streamid=a")}), codes.OK, ""},
		{"a stream later", composite(&livekit.RoomCompositeEgressRequest{FileOutputs: file, StreamOutputs: to()}), codes.OK, ""},
		{"only a stream later", composite(&livekit.RoomCompositeEgressRequest{StreamOutputs: to()}), codes.InvalidArgument, "no URL"},
		{"a stream without a key", composite(&livekit.RoomCompositeEgressRequest{StreamOutputs: to("rtmp://live.example.org/key")}), codes.InvalidArgument, "rtmp://HOST/APP/KEY"},
		{"a stream to a page", composite(&livekit.RoomCompositeEgressRequest{StreamOutputs: to("https://live.example.org/a/b")}), codes.InvalidArgument, "rtmp://"},
		{"segments and images", composite(&livekit.RoomCompositeEgressRequest{SegmentOutputs: []*livekit.SegmentedFileOutput{{}}, ImageOutputs: []*livekit.ImageOutput{{}, {}}}), codes.OK, ""},
		{"segments outside the directory", composite(&livekit.RoomCompositeEgressRequest{SegmentOutputs: []*livekit.SegmentedFileOutput{{PlaylistName: "../a"}}}), codes.InvalidArgument, "outside the recording directory"},
		{"images with audio only", composite(&livekit.RoomCompositeEgressRequest{AudioOnly: true, ImageOutputs: []*livekit.ImageOutput{{}}}), codes.InvalidArgument, "audio-only"},
		{"nothing", composite(new(livekit.RoomCompositeEgressRequest)), codes.InvalidArgument, "image_outputs is missing"},
		{"two files", composite(&livekit.RoomCompositeEgressRequest{FileOutputs: append(file, file...)}), codes.InvalidArgument, "got 2"},
		{"file outside the directory", composite(&livekit.RoomCompositeEgressRequest{FileOutputs: output(&livekit.EncodedFileOutput{Filepath: "a/../../b"})}), codes.InvalidArgument, "outside the recording directory"},
		{"no bucket", composite(&livekit.RoomCompositeEgressRequest{FileOutputs: output(&livekit.EncodedFileOutput{
			Output: &livekit.EncodedFileOutput_S3{S3: new(livekit.S3Upload)},
		})}), codes.InvalidArgument, "s3.bucket"},
		{"video in an audio format", composite(&livekit.RoomCompositeEgressRequest{VideoOnly: true, FileOutputs: ogg}), codes.InvalidArgument, "use MP4"},
		{"Azure", composite(&livekit.RoomCompositeEgressRequest{FileOutputs: output(&livekit.EncodedFileOutput{
			Output: &livekit.EncodedFileOutput_Azure{Azure: new(livekit.AzureBlobUpload)},
		})}), codes.Unimplemented, "file_outputs.azure is not supported: store recordings on the local disk"},
		{"a room, from newer clients", unified(&livekit.StartEgressRequest_Template{Template: new(livekit.TemplateSource)}), codes.OK, ""},
		{"a participant, from newer clients", unified(&livekit.StartEgressRequest_Media{Media: &livekit.MediaSource{
			Video: &livekit.MediaSource_ParticipantVideo{ParticipantVideo: &livekit.ParticipantVideo{Identity: "ann"}},
		}}), codes.OK, ""},
		{"a page", unified(&livekit.StartEgressRequest_Web{Web: new(livekit.WebSource)}), codes.Unimplemented, "need a browser"},
		{"all audio", unified(&livekit.StartEgressRequest_Media{Media: &livekit.MediaSource{Audio: &livekit.AudioConfig{CaptureAll: true}}}), codes.OK, ""},
		{"a route without a match", unified(&livekit.StartEgressRequest_Media{Media: &livekit.MediaSource{Audio: &livekit.AudioConfig{Routes: []*livekit.AudioRoute{{}}}}}), codes.InvalidArgument, "routes[0]"},
		{"neither audio nor video", unified(&livekit.StartEgressRequest_Media{Media: new(livekit.MediaSource)}), codes.InvalidArgument, "no track"},
		{"no source", unified(nil), codes.InvalidArgument, "template or media"},
		{"no identity", &livekit.EgressInfo{Request: &livekit.EgressInfo_Participant{Participant: &livekit.ParticipantEgressRequest{FileOutputs: file}}}, codes.InvalidArgument, "identity"},
	} {
		err := Check(tc.info)
		if status.Code(err) != tc.code || !strings.Contains(status.Convert(err).Message(), tc.text) {
			t.Errorf("%s: %v, want %s with %q", tc.name, err, tc.code, tc.text)
		}
	}
}

func TestFileNames(t *testing.T) {
	start := time.Date(2026, 3, 4, 5, 6, 7, 0, time.UTC)
	for _, tc := range []struct{ path, want string }{
		{"", "a_.._b-2026-03-04T050607.mp4"},
		{"meetings/", "meetings/a_.._b-2026-03-04T050607.mp4"},
		{"{room_id}/{utc}.ogg", "RM_1/20260304050607.mp4"},
		{"v1.2", "v1.2.mp4"},
		{"recordings/1.mp4", "recordings/1.mp4"},
	} {
		if got := (&Plan{Path: tc.path}).FileName(composite(nil), nil, start, "mp4"); got != tc.want {
			t.Errorf("%q becomes %q, want %q", tc.path, got, tc.want)
		}
	}
}

// Track recordings are named after their publisher, and names that are too long for a file system are trimmed at the
// start.
func TestTrackFileNames(t *testing.T) {
	start := time.Date(2026, 3, 4, 5, 6, 7, 0, time.UTC)
	first := &FirstTrack{&livekit.TrackInfo{Source: livekit.TrackSource_MICROPHONE}, "zoe"}
	info := &livekit.EgressInfo{RoomName: strings.Repeat("réunion-", 30)}
	if got := (&Plan{AudioTrack: "TR_1", Path: "people/{publisher_identity}/{track_source}"}).FileName(info, first, start, "ogg"); got != "people/zoe/microphone.ogg" {
		t.Error(got)
	}
	got := (&Plan{Identity: "zoe", Path: "a/"}).FileName(info, first, start, "ogg")
	if part, ok := strings.CutPrefix(got, "a/"); !ok || len(part) > maxComponentLen || !utf8.ValidString(part) || !strings.HasSuffix(part, "réunion--zoe-2026-03-04T050607.ogg") {
		t.Error(got)
	}
	if got := (&Plan{Identity: "..", Path: "a/{publisher_identity}/b"}).FileName(info, first, start, "ogg"); got != "a/__/b.ogg" {
		t.Error(got)
	}
}

// The lk requests in docs/recording.md match the type given on the command line and are valid.
func TestDocumentedRequests(t *testing.T) {
	page := docs.Page("recording", func(string, string) string { return "" })
	found := regexp.MustCompile(`echo '([^']+)' > \S+\nlk egress start --type room-composite`).FindAllStringSubmatch(page, -1)
	if n := strings.Count(page, "lk egress start"); n == 0 || n != len(found) {
		t.Fatalf("%d of %d commands have a request in a file", len(found), n)
	}
	for _, m := range found {
		r := new(livekit.RoomCompositeEgressRequest)
		if err := protojson.Unmarshal([]byte(m[1]), r); err != nil {
			t.Fatal(err)
		}
		if _, err := Parse(&livekit.EgressInfo{RoomName: r.RoomName, Request: &livekit.EgressInfo_RoomComposite{RoomComposite: r}}); err != nil {
			t.Errorf("%s: %v", m[1], err)
		}
	}
}

// StartEgress, which newer clients use for every kind of recording, accepts a template source.
func TestRequestWithTemplate(t *testing.T) {
	r := new(livekit.StartEgressRequest)
	const text = `{"room_name": "demo", "template": {"layout": "speaker-light"}, "outputs": [{"file": {"filepath": "demo.mp4"}}]}`
	if err := protojson.Unmarshal([]byte(text), r); err != nil {
		t.Fatal(err)
	}
	p, err := Parse(&livekit.EgressInfo{RoomName: r.RoomName, Request: &livekit.EgressInfo_Egress{Egress: r}})
	if err != nil || !p.Composite() || p.layout != "speaker-light" || p.Path != "demo.mp4" || p.options.Width != 1280 {
		t.Errorf("%+v: %v", p, err)
	}
}

// A participant's codecs are kept where possible, and are converted to H.264 and AAC for MP4.
func TestConversion(t *testing.T) {
	vp8, h264, voice := []file.Track{{Codec: codec.Opus}, {Codec: codec.VP8}}, []file.Track{{Codec: codec.Opus}, {Codec: codec.H264}}, []file.Track{{Codec: codec.Opus}}
	type request = livekit.ParticipantEgressRequest
	opus := &livekit.ParticipantEgressRequest_Advanced{Advanced: &livekit.EncodingOptions{AudioCodec: livekit.AudioCodec_OPUS}}
	for _, tc := range []struct {
		name   string
		r      *request
		kind   livekit.EncodedFileType
		path   string
		tracks []file.Track
		wants  bool
		keep   compose.Keep
		ok     bool
	}{
		{name: "as sent", r: new(request), tracks: vp8},
		{name: "as sent, which is an MP4", r: new(request), tracks: h264, keep: compose.KeepAll, ok: true},
		{name: "PASSTHROUGH", r: &request{Options: &livekit.ParticipantEgressRequest_Preset{Preset: livekit.EncodingOptionsPreset_PASSTHROUGH}}, path: "a.mp4", tracks: h264},
		{name: "MP4", r: new(request), kind: livekit.EncodedFileType_MP4, tracks: vp8, wants: true, keep: compose.KeepH264, ok: true},
		{name: "MP4 by its name", r: new(request), path: "a.MP4", tracks: voice, wants: true, keep: compose.KeepH264, ok: true},
		{name: "MP4 of a size", r: &request{Options: opus}, kind: livekit.EncodedFileType_MP4, tracks: h264, wants: true, keep: compose.KeepNone, ok: true},
		{name: "MP3", r: new(request), kind: livekit.EncodedFileType_MP3, tracks: voice, wants: true, keep: compose.KeepH264, ok: true},
		{name: "OGG", r: new(request), kind: livekit.EncodedFileType_OGG, tracks: voice},
	} {
		tc.r.Identity, tc.r.FileOutputs = "ann", output(&livekit.EncodedFileOutput{FileType: tc.kind, Filepath: tc.path})
		p, err := Parse(&livekit.EgressInfo{Request: &livekit.EgressInfo_Participant{Participant: tc.r}})
		if err != nil {
			t.Errorf("%s: %v", tc.name, err)
			continue
		}
		for _, missing := range []error{nil, compose.ErrMissing} {
			if missing != nil && tc.kind != livekit.EncodedFileType_MP3 {
				tc.keep, tc.ok = compose.KeepNone, false
			}
			keep, ok := p.Converts(tc.tracks, func(compose.Outputs) error { return missing })
			if p.WantsFFmpeg() != tc.wants || ok != tc.ok || (ok || missing == nil) && keep != tc.keep {
				t.Errorf("%s (%v): wants ffmpeg %v, converts %v %v", tc.name, missing, p.WantsFFmpeg(), ok, keep)
			}
		}
	}
}

// The compositor divides by the frame rate, so a value that is rounded down to 0 would crash the node.
func TestSmallestEncodingOptions(t *testing.T) {
	v := (&Plan{options: &livekit.EncodingOptions{Width: 1, Height: 1, Framerate: 1, VideoBitrate: 1}}).VideoOptions()
	if got := min(v.Width, v.Height, v.FPS, v.Bitrate, v.KeyframeInterval); got != 1 {
		t.Errorf("the smallest value is %d, want 1: %+v", got, v)
	}
}

func TestStorageInsideUnifiedOutputs(t *testing.T) {
	s3 := &livekit.S3Upload{Bucket: "b"}
	p := new(Plan)
	err := p.parseUnified(&livekit.StartEgressRequest{Source: &livekit.StartEgressRequest_Template{Template: new(livekit.TemplateSource)}, Outputs: []*livekit.Output{
		{Config: &livekit.Output_Segments{Segments: &livekit.SegmentedFileOutput{Output: &livekit.SegmentedFileOutput_S3{S3: s3}}}},
		{Config: &livekit.Output_Images{Images: &livekit.ImageOutput{Output: &livekit.ImageOutput_S3{S3: s3}}}},
	}})
	if err != nil || p.Live.Segments[0].S3 != s3 || p.Live.Images[0].S3 != s3 {
		t.Errorf("the outputs do not go to their bucket: %+v %v", p.Live, err)
	}
}

func TestOnlyDecodedVideoChangesItsCodec(t *testing.T) {
	const mp4 = livekit.EncodedFileType_MP4
	for name, tc := range map[string]struct {
		plan    Plan
		missing error
		want    bool
	}{
		"composite":          {want: true},
		"MP4":                {plan: Plan{Identity: "ann", FileType: mp4}, want: true},
		"MP4 without ffmpeg": {plan: Plan{Identity: "ann", FileType: mp4}, missing: compose.ErrMissing},
		"as published":       {plan: Plan{Identity: "ann"}},
		"one track":          {plan: Plan{VideoTrack: "TR_1", FileType: mp4}},
		"audio":              {plan: Plan{AudioOnly: true}},
	} {
		if got := tc.plan.MayChangeCodec(func(compose.Outputs) error { return tc.missing }); got != tc.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
