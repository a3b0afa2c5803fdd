// Package delivery delivers a room's reliable data exactly once and in order, across link and node failures.
//
// Between two nodes, the sender wraps each packet in a numbered parcel and keeps it in an Outbox until it is
// acknowledged. When the route changes, unacknowledged parcels are retransmitted. The receiver's Inbox drops
// duplicates. Each node's Log then orders the packets, retains them, and fetches those that a failed node sent only to
// others. A Session says which of them a participant still needs. All types use bounded memory, and none of them
// performs I/O, blocks or reads the clock. Nodes exchange durations, never times, so their clocks need not agree.
//
// # Slow readers
//
// A released packet goes to the room's Backlog, which stores it once. Each client has a Reader, which passes packets to
// the transport as the client acknowledges earlier ones, and lets senders take turns. Senders never wait for a reader.
// When the backlog exceeds its limits, the longest queue of one sender for one reader loses its largest stream or its
// messages, and the client is told (shed.go). Between nodes, bulk senders have their own lanes (lanes.go).
//
// A client is sent only as much as its path delivers in a round trip plus about 50 ms, so that audio and other senders'
// messages do not wait behind a file (node/rtc/window.go). A file therefore slows down, to about 20 kB per round trip,
// while other traffic or an overloaded client adds more latency than that.
//
// A stream continues after its reader's failover if the new node has served the room, or been its standby, since the
// missing part was sent, and that was less than a minute ago. Otherwise the node aborts it.
//
// # Without a copy of the session
//
// After several failures or across a partition, a client can resume on a node that reaches no copy of its session. That
// node cannot tell which messages predate the join. It replays at most 10 seconds, and only from when another client
// resumed with a token that lists the session (see package clientview). It requests no resend, so the messages that the
// client holds back are lost. SendData through a partitioned node that has missed the room's deletion reaches the
// deleted room, not its successor.
//
// # What clients resend
//
//   - livekit-client keeps only the last one or two messages that it has written, plus those that it holds back while
//     it resumes. It cannot be asked to resend a session's first message.
//   - The messages that it holds back carry no time. They count as sent when it resends them, so a participant who
//     joined during the resume receives them.
//   - It does not mark a resend, and writes newer messages between two attempts to resume. If an attempt fails, and the
//     node notices neither the closed socket nor a failed entry node, it can take such a message for the resend. The
//     messages that it overtook are lost.
//   - The built-in page identifies itself with other_sdks=maille-page. Its node sends a receipt once another node of
//     the room, if there is one, holds a packet. The page repeats what has no receipt, also in a new session. Package
//     chat of the meeting service gives a new session the messages that it may read.
package delivery
