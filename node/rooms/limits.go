package rooms

import (
	"fmt"

	"maille/node/config"
	"maille/node/limits/sizelimit"
	"maille/node/room/data"
	"maille/node/rtc"
	"maille/node/signal"
	"maille/placement/state"
	adminpb "maille/proto/admin"
)

func (s *Service) limits() sizelimit.Set { return sizelimit.Set(s.cfg.Config.Current().Limit) }

// excessiveLimits reports the configured limits that exceed what the node supports. The node still starts with them,
// because LiveKit's server accepts any value, and most applications stay far below the limit that they configure.
func excessiveLimits(cfg config.Config) (out []*adminpb.Problem) {
	l := cfg.Current().Limit
	for _, s := range []struct {
		key            string
		value, maximum uint32
	}{
		{"subscription_limit_video", l.SubscriptionLimitVideo, rtc.MaxSubscriptions},
		{"subscription_limit_audio", l.SubscriptionLimitAudio, rtc.MaxSubscriptions},
		{"max_metadata_size", l.MaxMetadataSize, signal.MaxMetadata},
		{"max_attributes_size", l.MaxAttributesSize, signal.MaxAttributes},
		{"max_lk_attributes_size", l.MaxLKAttributesSize, signal.MaxAttributes},
		{"max_room_name_length", l.MaxRoomNameLength, state.MaxName},
		{"max_participant_identity_length", l.MaxParticipantIdentityLength, signal.MaxName},
		{"max_participant_name_length", l.MaxParticipantNameLength, signal.MaxMetadata},
		{"max_data_blob_key_length", l.MaxDataBlobKeyLength, data.MaxBlobKey},
		{"max_data_blobs_size", l.MaxDataBlobsSize, data.MaxBlobBytes},
		{"max_data_track_custom_encoding_length", l.MaxDataTrackCustomEncodingLength, data.MaxTrackInfo},
		{"max_data_tracks_per_participant", l.MaxDataTracksPerParticipant, data.MaxTracks},
	} {
		if s.value > s.maximum {
			out = append(out, &adminpb.Problem{
				Node: cfg.Name, Text: fmt.Sprintf("has limit.%s %d, but applies the maximum of %d", s.key, s.value, s.maximum),
				Next: fmt.Sprintf("check that your application stays within %d, and lower the setting", s.maximum),
			})
		}
	}
	return out
}
