package feature

import (
	"net/netip"
	"sync"
	"time"

	"maille/node/quality/connevent"
	"maille/node/room/events"
	"maille/proto/livekit"
	"maille/relay/fault"
)

// Events delivers events from rooms and features to subscribed features on the same node. Each event is published on
// only one node of the cluster. The zero value is ready to use.
type Events struct {
	// Faults keeps a subscriber's panic from failing the room or recording that published the event.
	Faults *fault.Monitor

	subscribers []func(*livekit.WebhookEvent)
	repeat      func(*livekit.WebhookEvent)
	witness     func(*livekit.WebhookEvent, string)
	departures  []func(events.Departure)
	chats       []func(events.Chat)
	refusals    []func(RefusedCall)
	connections []func(connevent.Event)
	calls       sync.Map // netip.Addr by call ID
}

// Subscribe adds a subscriber. Call it from the feature's New function, before anything is published. fn must not
// modify the event, and must not block, because rooms publish from their event loops.
func (es *Events) Subscribe(fn func(*livekit.WebhookEvent)) {
	u := es.Faults.Unit(fault.Service, nil)
	es.subscribers = append(es.subscribers, func(e *livekit.WebhookEvent) { _ = u.Do(func() { fn(e) }) })
}

// Publish timestamps an event and passes it to all subscribers.
func (es *Events) Publish(e *livekit.WebhookEvent) {
	e.CreatedAt = time.Now().Unix()
	for _, fn := range es.subscribers {
		fn(e)
	}
}

// SubscribeRepeats is like Subscribe, for Repeat and Witness. Only webhooks subscribe, because other features would act
// twice.
func (es *Events) SubscribeRepeats(repeat func(*livekit.WebhookEvent), witness func(e *livekit.WebhookEvent, producer string)) {
	es.repeat, es.witness = repeat, witness
}

// Repeat sends backends an event that may have been published before.
func (es *Events) Repeat(e *livekit.WebhookEvent) {
	if e.CreatedAt = time.Now().Unix(); es.repeat != nil {
		es.repeat(e)
	}
}

// Witness passes on an event that the node named producer should publish, to be repeated if that node fails. If the
// producer is this node, which has not published the event, it is repeated immediately.
func (es *Events) Witness(e *livekit.WebhookEvent, producer string) {
	if e.CreatedAt = time.Now().Unix(); es.witness != nil {
		es.witness(e, producer)
	}
}

// SubscribeDepartures is like Subscribe, for features that need to know when a session really ended.
func (es *Events) SubscribeDepartures(fn func(events.Departure)) {
	u := es.Faults.Unit(fault.Service, nil)
	es.departures = append(es.departures, func(d events.Departure) { _ = u.Do(func() { fn(d) }) })
}

// Departed passes the end of a session to all subscribers.
func (es *Events) Departed(d events.Departure) {
	for _, fn := range es.departures {
		fn(d)
	}
}

// SubscribeChat is like Subscribe, for the chat of this node's built-in pages. Different rooms call fn concurrently.
func (es *Events) SubscribeChat(fn func(events.Chat)) {
	u := es.Faults.Unit(fault.Service, nil)
	es.chats = append(es.chats, func(c events.Chat) { _ = u.Do(func() { fn(c) }) })
}

// Carried passes a chat message to all subscribers.
func (es *Events) Carried(c events.Chat) {
	for _, fn := range es.chats {
		fn(c)
	}
}

// SetCallAddress records the address of the trunk that carries a phone call, or of an ingress's encoder, until
// ForgetCall. It is not part of the participant's events, because other participants can read a participant's
// attributes. id is the attribute sip.callID or ingress.resourceID.
func (es *Events) SetCallAddress(id string, trunk netip.Addr) { es.calls.Store(id, trunk) }

// ForgetCall undoes SetCallAddress.
func (es *Events) ForgetCall(id string) { es.calls.Delete(id) }

// CallAddress returns the address that SetCallAddress recorded, or the zero Addr.
func (es *Events) CallAddress(id string) netip.Addr {
	v, _ := es.calls.Load(id)
	trunk, _ := v.(netip.Addr)
	return trunk
}

// RefusedCall describes an inbound phone call or an encoder that was not admitted to a room.
type RefusedCall struct {
	Address netip.Addr // source of the INVITE, or the encoder
	Encoder bool
	// Trunk is the trunk's ID. Trunk and Room are empty if they are not known.
	Trunk, Room string
	// Reason must not contain a PIN or a stream key.
	Reason string
}

// SubscribeRefusedCalls is like Subscribe, for refused phone calls.
func (es *Events) SubscribeRefusedCalls(fn func(RefusedCall)) {
	es.refusals = append(es.refusals, fn)
}

// PublishRefusedCall passes a refused phone call to all subscribers.
func (es *Events) PublishRefusedCall(c RefusedCall) {
	for _, fn := range es.refusals {
		fn(c)
	}
}

// SubscribeConnections is like Subscribe, for the connections of this node's clients. Different rooms call fn
// concurrently.
func (es *Events) SubscribeConnections(fn func(connevent.Event)) {
	u := es.Faults.Unit(fault.Service, nil)
	es.connections = append(es.connections, func(e connevent.Event) { _ = u.Do(func() { fn(e) }) })
}

// PublishConnection passes an event about a client's connection to all subscribers.
func (es *Events) PublishConnection(e connevent.Event) {
	for _, fn := range es.connections {
		fn(e)
	}
}
