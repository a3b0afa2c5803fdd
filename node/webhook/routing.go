package webhook

import (
	"cmp"
	"maps"
	"slices"

	"maille/node/config"
	"maille/proto/livekit"
)

// endpoint is a target from the node's configuration.
type endpoint struct {
	url    string
	events []string
	scope  *config.Scope // nil for the top-level webhook, which receives the events of all rooms
	key    string        // empty if any key of the scope can sign
}

// routes holds the settings that decide where events go. A reload replaces it.
type routes struct {
	scopes     config.Scopes
	signingKey string              // for a recording's webhook that names no key
	endpoints  map[string]endpoint // by target ID
}

func routesOf(c config.Config) *routes {
	return &routes{scopes: c.Scopes, signingKey: c.WebhookKey(), endpoints: endpointsOf(c)}
}

func (r *routes) targetIDs() []string { return slices.Sorted(maps.Keys(r.endpoints)) }

// endpointsOf returns the configured targets by ID.
func endpointsOf(c config.Config) map[string]endpoint {
	out := make(map[string]endpoint)
	add := func(prefix string, w config.Webhook, scope *config.Scope, key string) {
		if len(w.Events) == 0 {
			w.Events = config.WebhookEvents
		}
		for _, url := range w.URLs {
			out[targetID(prefix+url)] = endpoint{url: url, events: w.Events, scope: scope, key: key}
		}
	}
	add("", c.Webhook, nil, c.WebhookKey())
	for i, scope := range c.Scopes {
		add("scope "+scope.Name+" ", scope.Webhook, &c.Scopes[i], scope.Webhook.APIKey)
	}
	return out
}

// roomNameOf returns the name of the room that an event is about.
func roomNameOf(e *livekit.WebhookEvent) string {
	return cmp.Or(e.GetRoom().GetName(), e.GetEgressInfo().GetRoomName(), e.GetIngressInfo().GetRoomName(), e.GetJob().GetRoom().GetName())
}

// wanted reports whether e may have a target. It is cheaper than targets, because rooms call it from their event loops.
func (r *routes) wanted(e *livekit.WebhookEvent) bool {
	for _, to := range r.endpoints {
		if slices.Contains(to.events, e.Event) {
			return true
		}
	}
	return len(webhooksOf(e.EgressInfo)) > 0
}

// targets returns one Event for each target of e. Only the fields that describe the target are set.
func (r *routes) targets(e *livekit.WebhookEvent) (out []*Event) {
	var scope *config.Scope
	if room := roomNameOf(e); room != "" {
		scope = r.scopes.OfRoom(room)
	}
	var configured []endpoint
	for id, to := range r.endpoints {
		if (to.scope == nil || to.scope == scope) && slices.Contains(to.events, e.Event) {
			out, configured = append(out, &Event{Target: id}), append(configured, to)
		}
	}
	for _, w := range webhooksOf(e.EgressInfo) {
		key := cmp.Or(w.SigningKey, r.signingKey)
		same := func(to endpoint) bool {
			return to.url == w.Url && (to.key == key || to.key == "" && r.scopes.OfKey(key) == to.scope)
		}
		if slices.ContainsFunc(configured, same) || !wants(w, e.Event) {
			continue
		}
		id := targetID(key + " " + w.Url)
		if !slices.ContainsFunc(out, func(o *Event) bool { return o.Target == id }) {
			out = append(out, &Event{Target: id, Url: w.Url, SigningKey: key})
		}
	}
	return out
}

// endpointOf returns the target of an event. For a recording's webhook, only url and key are set. For a target
// that has been removed, nothing is.
func (r *routes) endpointOf(e *Event) endpoint {
	if e.Url != "" {
		return endpoint{url: e.Url, key: cmp.Or(e.SigningKey, r.signingKey)}
	}
	return r.endpoints[e.Target]
}
