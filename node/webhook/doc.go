// Package webhook delivers room events to backends as LiveKit webhooks.
//
// An event waits in the outbox of the node that produced it, once per target, and one other node keeps a copy. For each
// room, rank.go ranks the nodes, and the first is the room's sender. Every holder of an event offers it to the sender,
// so the sender has all pending events of the room and orders them locally. If the producer is the sender, the second
// node in rank keeps the copy. Holders keep an event until they hear that it is done.
//
//   - outbox.go decides where events go and when they are forgotten. protocol.go encodes and handles its messages, and
//     disk.go its records. None of them does I/O or reads the clock.
//   - scheduler.go picks the events to send now. queue.go lets later events overtake one that the target keeps
//     rejecting, and target.go slows down the attempts at a target that is down.
//   - service.go runs the outbox, and links.go connects it to the cluster. post.go makes an attempt, and relay.go
//     makes it through another holder.
//   - egress.go adds the webhooks that a recording's request lists.
//
// Delivery needs neither Raft nor a quorum. During a partition each side has its own senders, so an event can arrive
// twice.
package webhook
