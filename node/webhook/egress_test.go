package webhook

import (
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"maille/node/api"
	"maille/node/auth"
	"maille/node/config"
	"maille/proto/livekit"
)

// egressEvent returns an event for a recording whose request lists the given webhooks.
func egressEvent(name, id string, own ...*livekit.WebhookConfig) *livekit.WebhookEvent {
	return &livekit.WebhookEvent{Event: name, Id: id, CreatedAt: 1_800_000_000, EgressInfo: &livekit.EgressInfo{
		EgressId: "EG_1", Request: &livekit.EgressInfo_Track{Track: &livekit.TrackEgressRequest{Webhooks: own}},
	}}
}

// A recording's webhook receives only that recording's events, signed with the webhook's key. Another node delivers
// them if the first node fails.
func TestEgressWebhook(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		var up atomic.Bool
		all := w.backend("all", nil)
		own := w.backend("recorder", func(string, string) int {
			if up.Load() {
				return http.StatusOK
			}
			return http.StatusServiceUnavailable
		})
		paris, lyon := w.start("paris", all.url), w.start("lyon", all.url)
		paris.event(event("standup", "EV_1"))
		paris.event(egressEvent("egress_started", "EV_2", &livekit.WebhookConfig{Url: own.url, SigningKey: "APIb"}))
		paris.event(egressEvent("egress_ended", "EV_3", &livekit.WebhookConfig{Url: own.url, SigningKey: "APIb"}))
		time.Sleep(5 * time.Second)
		w.crash("paris")
		up.Store(true)
		time.Sleep(2 * time.Minute)
		if got := all.events(); !slices.Equal(got, []string{"standup EV_1"}) {
			t.Errorf("the configured target has %q", got)
		}
		if got := own.events(); !slices.Equal(got, []string{" EV_2", " EV_3"}) || !slices.Equal(own.keys, []string{"APIb", "APIb"}) {
			t.Errorf("the recording's target has %q, signed by %q", got, own.keys)
		}
		lyon.event(event("standup", "EV_4")) // triggers pruning of idle targets
		time.Sleep(time.Second)
		lyon.mu.Lock()
		defer lyon.mu.Unlock()
		if len(lyon.outbox.targets) != 1 {
			t.Errorf("%d targets are left", len(lyon.outbox.targets))
		}
	})
}

func TestEventTargets(t *testing.T) {
	s := &routes{signingKey: "APIa", endpoints: endpointsOf(config.Config{Keys: keys, Webhook: config.Webhook{URLs: []string{"http://all"}, Events: []string{"egress_ended"}}})}
	for _, tc := range []struct {
		event string
		own   *livekit.WebhookConfig
		want  string
	}{
		{"egress_ended", &livekit.WebhookConfig{Url: "http://own"}, "- APIa@http://own"},
		{"egress_started", &livekit.WebhookConfig{Url: "http://own", SigningKey: "APIb"}, "APIb@http://own"},
		{"egress_ended", &livekit.WebhookConfig{Url: "http://all"}, "-"},
		{"egress_started", &livekit.WebhookConfig{Url: "http://all"}, "APIa@http://all"},
		{"egress_ended", &livekit.WebhookConfig{Url: "http://all", SigningKey: "APIb"}, "- APIb@http://all"},
		{"egress_ended", &livekit.WebhookConfig{Url: "http://own", FilterParams: &livekit.FilterParams{ExcludeEvents: []string{"egress_ended"}}}, "-"},
		{"egress_started", &livekit.WebhookConfig{Url: "http://own", FilterParams: &livekit.FilterParams{IncludeEvents: []string{"egress_ended"}}}, ""},
	} {
		var got []string
		for _, r := range s.targets(egressEvent(tc.event, "EV_1", tc.own, tc.own)) {
			if r.Url == "" {
				got = append(got, "-")
			} else {
				got = append(got, r.SigningKey+"@"+r.Url)
			}
		}
		if strings.Join(got, " ") != tc.want {
			t.Errorf("%s with %v: %q, want %q", tc.event, tc.own, got, tc.want)
		}
	}
}

func TestInvalidEgressWebhooks(t *testing.T) {
	verifier := &auth.Verifier{Keys: keys}
	for _, tc := range []struct {
		own  *livekit.WebhookConfig
		want string
	}{
		{&livekit.WebhookConfig{Url: "https://own/hook", SigningKey: "APIb"}, ""},
		{&livekit.WebhookConfig{Url: "own/hook"}, "is not an http"},
		{&livekit.WebhookConfig{Url: "https://ann:secret@own"}, "must not contain credentials"},
		{&livekit.WebhookConfig{Url: "https://own", SigningKey: "APIz"}, "not an API key of this server"},
	} {
		err := Check(egressEvent("", "", tc.own).EgressInfo, verifier)
		if err == nil && tc.want != "" || err != nil && (tc.want == "" || !strings.Contains(err.Error(), tc.want) || strings.Contains(err.Error(), "secret")) {
			t.Errorf("%v: %v", tc.own, err)
		}
	}
	if Check(egressEvent("", "", slices.Repeat([]*livekit.WebhookConfig{{Url: "https://own"}}, maxEgressWebhooks+1)...).EgressInfo, verifier) == nil {
		t.Error("too many webhooks were accepted")
	}
}

func TestConfine(t *testing.T) {
	scopes := config.Scopes{{Name: "meet", Keys: []string{"APIb", "APIc"}, Rooms: []string{"meet-*"}}}
	for _, tc := range []struct {
		caller, scopeKey, named string // no caller: the recording starts automatically
		want                    string
	}{
		{caller: "APIc", want: "APIc"},
		{caller: "APIc", scopeKey: "APIb", want: "APIb"},
		{caller: "APIc", named: "APIb", want: "APIb"},
		{caller: "APIc", named: "APIa", want: "refused"},
		{caller: "APIa", named: "APIb", want: "APIb"},
		{caller: "APIa", want: ""},
		{want: "APIb"},
		{named: "APIa", want: "refused"},
	} {
		ctx, own := t.Context(), &livekit.WebhookConfig{SigningKey: tc.named}
		if tc.caller != "" {
			ctx = api.WithKey(ctx, tc.caller)
		}
		info := egressEvent("", "", own).EgressInfo
		info.RoomName, scopes[0].Webhook.APIKey = "meet-1", tc.scopeKey
		if Confine(ctx, info, &auth.Verifier{Keys: keys}, scopes) != nil {
			own.SigningKey = "refused"
		}
		if own.SigningKey != tc.want {
			t.Errorf("%+v: %q", tc, own.SigningKey)
		}
	}
}

func TestBodyOmitsSecretsOfWebhooks(t *testing.T) {
	body, err := bodyOf(egressEvent("egress_ended", "EV_1", &livekit.WebhookConfig{Url: "https://own/hook?token=SECRET"}))
	if err != nil || strings.Contains(string(body), "SECRET") || !strings.Contains(string(body), "https://own/hook") {
		t.Errorf("%s, %v", body, err)
	}
}
