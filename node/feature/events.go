package feature

import (
	"time"

	"maille/proto/livekit"
)

// Events passes the events of rooms and features to the features of the same node. Each event is published once in the
// cluster. The zero value is ready to use.
type Events struct {
	subscribers []func(*livekit.WebhookEvent)
}

// Subscribe adds a subscriber. Call it in New, before anything is published. fn must not block or modify the event,
// because rooms publish from their loops.
func (es *Events) Subscribe(fn func(*livekit.WebhookEvent)) {
	es.subscribers = append(es.subscribers, fn)
}

// Publish sets the time of an event and passes it to all subscribers.
func (es *Events) Publish(e *livekit.WebhookEvent) {
	e.CreatedAt = time.Now().Unix()
	for _, fn := range es.subscribers {
		fn(e)
	}
}
