package api

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/types/known/durationpb"

	"maille/node/limits/valuelimit"
	"maille/proto/livekit"
)

func TestValueLimit(t *testing.T) {
	for _, contentType := range []string{jsonType, protobufType} {
		for n, allowed := range map[int]bool{valuelimit.Max - 100: true, valuelimit.Max: false} {
			body, err := encode(contentType, &livekit.UpdateSubscriptionsRequest{
				Identity:          strings.Repeat(`\",{`, valuelimit.Max),
				ParticipantTracks: []*livekit.ParticipantTracks{{TrackSids: make([]string, n)}},
			})
			if err == nil {
				err = decode(contentType, body, new(livekit.UpdateSubscriptionsRequest))
			}
			if allowed != (err == nil) || err != nil && codeOf(err) != tooLarge {
				t.Errorf("%s, %d elements: %v", contentType, n, err)
			}
		}
	}
}

func TestInvalidDuration(t *testing.T) {
	body, err := encode(protobufType, &livekit.SIPDispatchRuleInfo{
		Media: &livekit.SIPMediaConfig{MediaTimeout: &durationpb.Duration{Seconds: 1, Nanos: -1}},
	})
	if err == nil {
		err = decode(protobufType, body, new(livekit.SIPDispatchRuleInfo))
	}
	if err == nil || codeOf(err) != malformed {
		t.Errorf("got %v", err)
	}
}
