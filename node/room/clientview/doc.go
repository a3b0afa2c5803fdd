// Package clientview decides which room updates are sent to clients: the full state once, and then only changes.
// Participants tracks the state that is common to all clients, and Client tracks the state sent to one client. A
// resuming client may have missed messages, so it receives the full state again.
//
// A resuming client keeps its list of participants and does not report it. Its new node therefore sends a departure for
// every session that has a tombstone and is not in the room. In a room of up to 16 participants, a browser's refreshed
// token also lists the sids that it knows, so its list converges even if no node remembers them.
//
// Clients keep listing a session for 15 seconds after its node has failed, but its subscriptions end, and the server
// API omits it, as soon as gossip drops the node. SDKs discard the tracks of a participant who has left, and notice a
// track only when its m-line changes. If that participant returns after all, the node therefore deactivates those
// m-lines before it sends the tracks again.
//
// From 200 participants, the built-in page gets a count and a short roster, and the rest when its user opens the list.
// It is then told who speaks but not how loudly, and receives the chat of muted participants once a second, so that
// those messages share packets.
package clientview
