package webhook

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/api"
	"maille/node/auth"
	"maille/node/config"
	"maille/proto/livekit"
)

// maxEgressWebhooks limits the number of webhooks per recording.
const maxEgressWebhooks = 8

// webhooksOf returns the webhooks listed in a recording's request. They receive only that recording's events.
func webhooksOf(info *livekit.EgressInfo) []*livekit.WebhookConfig {
	switch r := info.GetRequest().(type) {
	case *livekit.EgressInfo_RoomComposite:
		return r.RoomComposite.Webhooks
	case *livekit.EgressInfo_Participant:
		return r.Participant.Webhooks
	case *livekit.EgressInfo_TrackComposite:
		return r.TrackComposite.Webhooks
	case *livekit.EgressInfo_Track:
		return r.Track.Webhooks
	case *livekit.EgressInfo_Egress:
		return r.Egress.Webhooks
	}
	return nil
}

// Confine makes sure that the webhooks in a recording's request are signed with keys of the caller's scope, and fills in
// the signing keys that the request omits. A recording that starts automatically has the scope of its room. Errors are
// gRPC status errors.
func Confine(ctx context.Context, info *livekit.EgressInfo, keys *auth.Verifier, scopes config.Scopes) error {
	caller, fromAPI := api.Key(ctx)
	scope := scopes.OfRoom(info.RoomName)
	if fromAPI {
		scope = scopes.OfKey(caller)
	}
	if scope == nil {
		return nil
	}
	own := keysOf(scope, scopes, keys)
	if len(own) > 0 {
		caller = cmp.Or(caller, own[0])
	}
	for i, w := range webhooksOf(info) {
		if w.SigningKey == "" {
			// The scope's own signing key may have been replaced, and Check accepts only valid keys.
			candidates := append(keys.Lineage(scope.Webhook.APIKey), caller)
			w.SigningKey = candidates[max(slices.IndexFunc(candidates, func(key string) bool { return slices.Contains(own, key) }), 0)]
		}
		if !slices.Contains(own, w.SigningKey) {
			return status.Errorf(codes.PermissionDenied, "webhooks[%d].signing_key is not a valid API key of the scope %q: use one that is, or omit the field",
				i, scope.Name)
		}
	}
	return nil
}

// Check validates the webhooks listed in a recording's request. keys are the API keys that may sign them. Errors do
// not quote signing_key, because callers may mistake it for the secret.
func Check(info *livekit.EgressInfo, keys *auth.Verifier) error {
	webhooks := webhooksOf(info)
	if len(webhooks) > maxEgressWebhooks {
		return fmt.Errorf("webhooks has %d entries; the maximum is %d", len(webhooks), maxEgressWebhooks)
	}
	for i, w := range webhooks {
		u, err := url.Parse(w.Url)
		switch {
		case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https":
			return fmt.Errorf("webhooks[%d].url is not an http:// or https:// URL", i)
		case u.User != nil:
			return fmt.Errorf("webhooks[%d].url must not contain credentials: the Authorization header carries the signature", i)
		case w.SigningKey != "" && !keys.Has(w.SigningKey):
			return fmt.Errorf("webhooks[%d].signing_key is not an API key of this server: use the name of an existing key or omit the field", i)
		}
	}
	return nil
}

// wants reports whether a recording's webhook subscribes to an event.
func wants(w *livekit.WebhookConfig, event string) bool {
	f := w.FilterParams
	return (len(f.GetIncludeEvents()) == 0 || slices.Contains(f.IncludeEvents, event)) && !slices.Contains(f.GetExcludeEvents(), event)
}
