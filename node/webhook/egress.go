package webhook

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"

	"maille/node/auth"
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

// Check validates the webhooks listed in a recording's request. keys are the API keys that may sign them.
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
			return fmt.Errorf("webhooks[%d].signing_key %q is not an API key of this server: use an existing key or omit the field", i, w.SigningKey)
		}
	}
	return nil
}

// wants reports whether a recording's webhook subscribes to an event.
func wants(w *livekit.WebhookConfig, event string) bool {
	f := w.FilterParams
	return (len(f.GetIncludeEvents()) == 0 || slices.Contains(f.IncludeEvents, event)) && !slices.Contains(f.GetExcludeEvents(), event)
}

// targets returns one Event for each target of e. Only the fields that describe the target are set.
func (s *Service) targets(e *livekit.WebhookEvent) (out []*Event) {
	configured := slices.Contains(s.names, e.Event)
	if configured {
		for id := range s.urls {
			out = append(out, &Event{Target: id})
		}
	}
	for _, w := range webhooksOf(e.EgressInfo) {
		key := cmp.Or(w.SigningKey, s.signingKey)
		if configured && key == s.signingKey && s.urls[targetID(w.Url)] != "" || !wants(w, e.Event) {
			continue // already a configured target, or filtered out
		}
		id := targetID(key + " " + w.Url)
		if !slices.ContainsFunc(out, func(o *Event) bool { return o.Target == id }) {
			out = append(out, &Event{Target: id, Url: w.Url, SigningKey: key})
		}
	}
	return out
}
