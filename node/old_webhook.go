package node

import (
	"math/rand/v2"
	"time"

	"maille/node/config"
	"maille/node/feature"
	"maille/node/webhook"
)

type oldWebhook struct{ *webhook.Sender }

func (b *builder) oldWebhook(d feature.Deps) (*oldWebhook, error) {
	c := d.Config.Webhook
	events := c.Events
	if len(events) == 0 {
		events = config.WebhookEvents
	}
	s := webhook.New(webhook.Config{
		Node: d.Config.Name, URLs: c.URLs, Events: events, Key: d.Config.WebhookKey(), Keys: d.Keys, Shared: b.shared.Store,
		Nodes: b.mesh.OtherNodes, Dial: d.Net.DialContext, Now: time.Now, Rand: rand.Float64, Log: d.Log,
	})
	d.Events.Subscribe(s.Event)
	return &oldWebhook{s}, nil
}

func (w *oldWebhook) Close() error {
	w.Sender.Close()
	return nil
}
