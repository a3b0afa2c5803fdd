package ingress

import (
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/config"
	"maille/node/ingress/feed"
	"maille/proto/livekit"
)

func TestConfiguredLimitsApply(t *testing.T) {
	inBubble(t, func(f *fixture) {
		a := f.start("a", func(c *config.Config) {
			c.Limit = config.Limit{MaxRoomNameLength: 20, MaxParticipantIdentityLength: 20, MaxParticipantNameLength: 20, MaxMetadataSize: 20}
		})
		id, long := a.mustCreate(studio()).IngressId, strings.Repeat("x", 21)
		for _, u := range []*livekit.UpdateIngressRequest{
			{RoomName: long}, {ParticipantIdentity: long}, {ParticipantName: long}, {ParticipantMetadata: long},
		} {
			q := &livekit.CreateIngressRequest{
				RoomName: u.RoomName, ParticipantIdentity: "i" + u.ParticipantIdentity,
				ParticipantName: u.ParticipantName, ParticipantMetadata: u.ParticipantMetadata,
			}
			if _, err := a.create(f.t.Context(), q); status.Code(err) != codes.InvalidArgument {
				t.Errorf("create %v: %v", q, err)
			}
			u.IngressId = id
			if _, err := a.update(f.t.Context(), u); status.Code(err) != codes.InvalidArgument {
				t.Errorf("update %v: %v", u, err)
			}
		}
	})
}

// Each stream counts toward the limits, so two of them must not share an ID.
func TestRepeatedURLInputGetsItsOwnID(t *testing.T) {
	inBubble(t, func(f *fixture) {
		a, q := f.start("a"), studio()
		q.InputType, q.Url = livekit.IngressInput_URL_INPUT, "https://example.org/film"
		if first, second := a.mustCreate(q), a.mustCreate(q); first.IngressId == second.IngressId {
			t.Errorf("both have the ID %s", first.IngressId)
		}
	})
}

func TestInvalidURLIsNotQuoted(t *testing.T) {
	inBubble(t, func(f *fixture) {
		a, q := f.start("a"), studio()
		a.checkURL, q.InputType = feed.CheckURL, livekit.IngressInput_URL_INPUT
		for _, q.Url = range []string{
			"https://ann:s3cr3t@127.0.0.1/%zz", "https://ann:s3cr3t", "ftp://ann:s3cr3t@127.0.0.1/",
			"srt://127.0.0.1:9000?passphrase=s3cr3t", "srt://127.0.0.1:9000?passphrase=%zzs3cr3t",
		} {
			if _, err := a.create(f.t.Context(), q); status.Code(err) != codes.InvalidArgument || strings.Contains(err.Error(), "s3cr3t") {
				t.Errorf("%s: %v", q.Url, err)
			}
		}
	})
}
