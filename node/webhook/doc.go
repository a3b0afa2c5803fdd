// Package webhook delivers room events to backends as LiveKit webhooks.
//
// An event waits in the outbox of the node that produced it, once per target, and one other node keeps a copy. For each
// room, rank.go ranks the nodes, and the first is the room's sender. Every holder of an event offers it to the sender,
// so the sender knows all pending events of the room and orders them locally. If the producer is the sender, the second
// node in the ranking keeps the copy. Holders keep an event until they are notified that it is done.
//
//   - outbox.go decides where events go and when they are deleted. protocol.go encodes and handles the
//     messages between nodes, and disk.go the records on disk. None of these files does I/O or reads the clock.
//   - scheduler.go picks the events to send now. queue.go lets later events overtake one that the target keeps
//     rejecting, and target.go throttles the requests to a target that is down.
//   - service.go runs the outbox, and links.go connects it to the cluster. post.go sends the HTTP request, and
//     relay.go asks another holder to send it.
//   - handover.go leaves a copy of each event on a node that keeps running, when this one stops.
//   - witness.go repeats the recent events of a node that has failed, and drops repeats that were not needed. clock.go
//     orders events although the nodes' clocks differ.
//   - routing.go picks an event's targets, and signing.go the keys that may sign it. egress.go checks the webhooks listed
//     in a recording's request. reload.go changes the targets of a running node.
//
// Delivery needs neither Raft nor a quorum. During a partition each side has its own senders, so an event can arrive
// twice.
//
// # After a takeover
//
// Delivery is idempotent for a backend that drops repeated IDs. A sender that was paused or cut off can post an event
// that its successor has delivered, even after later events, but always with the same ID. What an event says is its
// producer's concern: a node that was wrongly reported as failed corrects that with further events.
//
// # Rejections
//
//   - A status that is retried only briefly, such as 404, is no longer retried for an event type after five drops in a
//     row, until the backend accepts one.
//   - Where 401 and 403 are retried because the backend may expect another key, so is 400 if it rejects every event.
//   - If the signing key is revoked and has no successor, events wait for retryWindow, and maille status says what to
//     do.
package webhook
