package api

import (
	"strings"
	"testing"

	"maille/proto/livekit"
)

func TestValueLimit(t *testing.T) {
	for _, contentType := range []string{jsonType, protobufType} {
		for n, allowed := range map[int]bool{valueLimit - 100: true, valueLimit: false} {
			body, err := encode(contentType, &livekit.UpdateSubscriptionsRequest{
				Identity:          strings.Repeat(`\",{`, valueLimit),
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
