package egress

import (
	"strings"
	"testing"

	"maille/proto/livekit"
)

// Listing recordings never reveals their storage credentials.
func TestRedacted(t *testing.T) {
	info := composite(&livekit.RoomCompositeEgressRequest{FileOutputs: output(&livekit.EncodedFileOutput{Output: &livekit.EncodedFileOutput_S3{
		S3: &livekit.S3Upload{AccessKey: "hidden", Secret: "hidden", SessionToken: "hidden", Bucket: "b"},
	}})})
	if text := redacted(info).String(); strings.Contains(text, "hidden") || !strings.Contains(text, "{access_key}") {
		t.Error(text)
	}
	if !strings.Contains(info.String(), "hidden") {
		t.Error("the original was changed")
	}
}
