// Package webhook delivers room events to backends as LiveKit webhooks.
//
// Sender.Event queues an event and returns immediately. A single goroutine writes the event to the shared store, once
// per target, which replicates it to every node. Each node therefore knows all pending events in the cluster, and
// scheduler.go decides which of them this node sends now: the oldest event of each room, provided that this node
// reported it. queue.go lets later events overtake one that the target keeps rejecting. failover.go lets another node
// take over when the reporting node is gone. A recording can specify additional webhooks (egress.go), which receive its
// events in the same way.
//
// After delivery the event's record is deleted, and the room's next event is sent by whichever node reported it.
package webhook
