// Package fallback remembers the nodes to which a client's media has failed to connect, and detects when no client can
// reach this node. policy.Detour and policy.Reachability make the decisions.
//
//  1. clients.go: Service.stalled shares a failure with all nodes, because the retry can enter through any of them.
//  2. clients.go: Service.Failed gives package join the nodes to avoid.
//  3. clients.go: Service.connected reports to those nodes that the client has connected elsewhere.
//  4. reach.go: Service.confirm counts such reports, and gossip advertises the resulting Service.Reach.
//
// If a client's media has not connected after about 4 seconds, that identity avoids the node for 10 minutes in that
// room. A connected client is moved when its media has stopped for 2.5 to 4 s (5 s if idle) while its signalling works.
// After a NAT rebinding, it first gets 7 s to recover.
//
// A node is marked unreachable when clients in three networks of one IP version fail on it within 15 minutes and then
// connect elsewhere, while none connects to it. After 1 to 8 minutes it gets new participants on trial, and the first
// media connection clears the mark.
package fallback
