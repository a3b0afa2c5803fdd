package config

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
)

// Webhook configures the backends that receive room events.
type Webhook struct {
	URLs   []string `yaml:"urls" json:"urls"`
	APIKey string   `yaml:"api_key" json:"api_key"`
	Events []string `yaml:"events" json:"events"`
}

// maxWebhookURLs limits the number of targets, because each event is stored once per target.
const maxWebhookURLs = 8

// WebhookEvents are the events that LiveKit's server sends.
var WebhookEvents = []string{
	"room_started", "room_finished", "participant_joined", "participant_left", "participant_connection_aborted",
	"track_published", "track_unpublished", "egress_started", "egress_updated", "egress_ended",
	"ingress_started", "ingress_ended", "agent_job_started", "agent_job_ended",
}

// optInEvents are only sent to backends that list them, because some backends reject events that LiveKit lacks.
var optInEvents = []string{"transcript_ready", "minutes_ready", "minutes_failed"}

// WebhookKey returns the API key that signs events.
func (c Config) WebhookKey() string {
	return cmp.Or(c.Webhook.APIKey, slices.Min(slices.Collect(maps.Keys(c.APIKeys()))))
}

func (v *validation) webhook() {
	w := v.c.Webhook
	w.check(v.invalid)
	if _, ok := v.c.APIKeys()[w.APIKey]; !ok && w.APIKey != "" {
		v.invalid("webhook.api_key", "%q is not in keys", w.APIKey)
	}
}

func (w Webhook) check(invalid func(key, format string, a ...any)) {
	if len(w.URLs) > maxWebhookURLs {
		invalid("webhook.urls", "has %d URLs; the maximum is %d", len(w.URLs), maxWebhookURLs)
	}
	for i, s := range w.URLs {
		u, err := url.Parse(s)
		switch {
		case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https":
			invalid("webhook.urls", "%q is not an http:// or https:// URL", s)
		case u.User != nil:
			invalid("webhook.urls", "entry %d contains credentials, which cannot be sent because the signature uses the Authorization header", i+1)
		case slices.Contains(w.URLs[:i], s):
			invalid("webhook.urls", "contains %q twice", s)
		}
	}
	known := slices.Concat(WebhookEvents, optInEvents)
	for _, name := range w.Events {
		if !slices.Contains(known, name) {
			invalid("webhook.events", "%q is not a known event%s", name, didYouMean(name, known))
		}
	}
}
