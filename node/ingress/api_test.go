package ingress

import (
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"

	"maille/mesh/view"
	"maille/node/api"
	"maille/node/config"
	"maille/proto/livekit"
)

func TestCreate(t *testing.T) {
	inBubble(t, func(f *fixture) {
		a := f.start("a")
		const url = `"input_type": "URL_INPUT", "url": "https://user:pass@example.org/a?token=secret"`
		for fields, want := range map[string]string{
			`"name": "no room yet"`:                                         "rtmp://10.0.0.1:1935/live",
			`"input_type": "WHIP_INPUT"`:                                    "http://10.0.0.1:7880/w",
			`"input_type": "WHIP_INPUT", "enable_transcoding": true`:        "http://10.0.0.1:7880/w",
			url + `, "room_name": "show"`:                                   "https://example.org/a?token={...}",
			url:                                                             "room_name is required",
			url + `, "room_name": "show", "enabled": false`:                 "cannot be disabled",
			`"input_type": "URL_INPUT"`:                                     "url is required",
			`"input_type": 3`:                                               "input_type must be",
			`"enable_transcoding": false`:                                   "only WHIP_INPUT",
			`"input_type": "WHIP_INPUT", "video": {"preset": 1}`:            "must be empty",
			`"audio": {"source": "CAMERA"}`:                                 "audio.source",
			`"video": {"source": "MICROPHONE"}`:                             "video.source",
			`"video": {"preset": 99}`:                                       "preset",
			`"room_name": "` + strings.Repeat("r", 257) + `"`:               "room_name is longer",
			`"participant_metadata": "` + strings.Repeat("m", 64<<10) + `"`: "shorten participant_metadata",
		} {
			q := new(livekit.CreateIngressRequest)
			f.check(protojson.Unmarshal([]byte(`{"participant_identity": "studio", `+fields+`}`), q))
			info, err := a.create(f.t.Context(), q)
			if !strings.Contains(want, "://") {
				if status.Code(err) != codes.InvalidArgument || !strings.Contains(err.Error(), want) {
					t.Errorf("%.80s: %v, want %q", fields, err, want)
				}
				continue
			}
			f.check(err)
			push := q.InputType != livekit.IngressInput_URL_INPUT
			if info.Url != want || info.Reusable != push || (info.StreamKey != "") != push || *info.EnableTranscoding == (q.InputType == livekit.IngressInput_WHIP_INPUT) {
				t.Errorf("%s: %v", fields, info)
			}
		}
	})
}

func TestCreateFindsANode(t *testing.T) {
	inBubble(t, func(f *fixture) {
		a := f.start("a", func(c *config.Config) { c.Ingress.RTMP = 0 })
		if _, err := a.create(f.t.Context(), studio()); status.Code(err) != codes.FailedPrecondition || !strings.Contains(err.Error(), "ingress.rtmp_port") {
			t.Errorf("without an RTMP port: %v", err)
		}
		b := f.start("b")
		if info := a.mustCreate(studio()); info.Url != "rtmp://10.0.0.2:1935/live" {
			t.Errorf("got the URL %q, want that of the node with an RTMP port", info.Url)
		}

		a.deps.Overload.Set(view.Overload(1))
		q := studio()
		q.InputType, q.Url = livekit.IngressInput_URL_INPUT, "https://example.org/film"
		pull := a.mustCreate(q)
		if b.local(pull.IngressId) == nil || pull.State.Status != livekit.IngressState_ENDPOINT_BUFFERING {
			t.Errorf("the node that is not overloaded does not run %v", pull)
		}
		if _, err := a.update(f.t.Context(), &livekit.UpdateIngressRequest{IngressId: pull.IngressId}); status.Code(err) != codes.InvalidArgument {
			t.Errorf("update of a URL input: %v", err)
		}
		b.Leave()
		a.wantStatus(pull.IngressId, livekit.IngressState_ENDPOINT_ERROR)
		if _, err := a.create(f.t.Context(), q); status.Code(err) != codes.Unavailable {
			t.Errorf("without a suitable node: %v", err)
		}
	})
}

func TestScopeQuota(t *testing.T) {
	inBubble(t, func(f *fixture) {
		a := f.start("a", func(c *config.Config) {
			c.Scopes = make(config.Scopes, 255) // a share is 128 KiB
			c.Scopes[0] = config.Scope{Name: "meet", Keys: []string{"meet"}, Rooms: []string{"show"}}
		})
		ctx, q := api.WithKey(f.t.Context(), "meet"), studio()
		q.ParticipantMetadata = strings.Repeat("m", 60<<10)
		a.mustCreate(q)
		second := a.mustCreate(q)
		if _, err := a.create(ctx, q); status.Code(err) != codes.ResourceExhausted {
			t.Errorf("beyond the scope's share: %v", err)
		}
		_, err := a.update(ctx, &livekit.UpdateIngressRequest{IngressId: second.IngressId, Name: "renamed"})
		f.check(err)
		q.RoomName = "elsewhere"
		a.mustCreate(q)
	})
}
