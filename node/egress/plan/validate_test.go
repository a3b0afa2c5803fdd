package plan

import (
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/proto/livekit"
)

func TestNewRequestsAreCheckedStrictly(t *testing.T) {
	type request = livekit.RoomCompositeEgressRequest
	to := func(path string) []*livekit.EncodedFileOutput {
		return output(&livekit.EncodedFileOutput{Filepath: path})
	}
	long := strings.Repeat("x", 300)
	for _, tc := range []struct {
		request *request
		code    codes.Code
		text    string
	}{
		{&request{FileOutputs: to(long)}, codes.OK, ""},
		{&request{FileOutputs: to(strings.Repeat("a/", 600))}, codes.InvalidArgument, "limit is 1024"},
		{&request{FileOutputs: to("a\tb")}, codes.OK, ""},
		{&request{FileOutputs: to("a\x00b")}, codes.InvalidArgument, "control character"},
		{&request{FileOutputs: to("a/../.unfinished/EG_1/b")}, codes.InvalidArgument, "reserved"},
		{&request{FileOutputs: to("a"), Layout: long}, codes.OK, ""},
		{&request{FileOutputs: to("a"), Layout: strings.Repeat(long, 300)}, codes.ResourceExhausted, "the request has"},
		{&request{SegmentOutputs: []*livekit.SegmentedFileOutput{{PlaylistName: long}}}, codes.InvalidArgument, "component"},
		{&request{SegmentOutputs: []*livekit.SegmentedFileOutput{{FilenamePrefix: "a\nb"}}}, codes.InvalidArgument, "control character"},
		{&request{ImageOutputs: []*livekit.ImageOutput{{}}, FileOutputs: output(&livekit.EncodedFileOutput{FileType: livekit.EncodedFileType_MP3})}, codes.InvalidArgument, "audio-only"},
		{&request{StreamOutputs: []*livekit.StreamOutput{{Urls: []string{"rtmp://live.example.org/app/" + strings.Repeat(long, 7)}}}}, codes.InvalidArgument, "2048"},
		{&request{FileOutputs: output(&livekit.EncodedFileOutput{
			Output: &livekit.EncodedFileOutput_S3{S3: &livekit.S3Upload{Bucket: "b", Endpoint: "s3.example.org:90000"}},
		})}, codes.InvalidArgument, "65535"},
	} {
		if err := Check(composite(tc.request)); status.Code(err) != tc.code || !strings.Contains(status.Convert(err).Message(), tc.text) {
			t.Errorf("%.100v: %v, want %s with %q", tc.request, err, tc.code, tc.text)
		}
	}
}
