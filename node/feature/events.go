package feature

import (
	"time"

	"maille/proto/livekit"
)

// Events delivers events from rooms and features to subscribed features on the same node. Each event is published on
// only one node of the cluster. The zero value is ready to use.
type Events struct {
	subscribers []func(*livekit.WebhookEvent)
}

// Subscribe adds a subscriber. Call it from the feature's New function, before anything is published. fn must not
// modify the event, and must not block, because rooms publish from their event loops.
func (es *Events) Subscribe(fn func(*livekit.WebhookEvent)) {
	es.subscribers = append(es.subscribers, fn)
}

// Publish timestamps an event and passes it to all subscribers.
func (es *Events) Publish(e *livekit.WebhookEvent) {
	e.CreatedAt = time.Now().Unix()
	for _, fn := range es.subscribers {
		fn(e)
	}
}
