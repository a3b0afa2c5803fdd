// Package join admits clients: it validates a join request, asks placement for a node, and opens the session on that
// node. node/doc.go shows what happens before and after.
//
// # Stages
//
//  1. checks.go: Service.checkToken rejects a token that has a valid signature but may no longer be used: it is
//     revoked, too large or out of scope, a host has barred its holder, or its agent job has ended.
//  2. join.go: Service.limitRate rejects a client that joins too often. A participant of a meeting who now
//     belongs in another of its rooms then starts again there (moved.go).
//  3. join.go: Service.resolveSettings computes the room's settings and allowed regions, once. They are checked
//     if the join would create the room.
//  4. join.go: Service.checkLoad rejects a new participant whom no node would admit.
//  5. fallback.go: Service.placeReachable lists the nodes that the client's media or the room's links cannot reach.
//  6. place.go: Service.place chooses the client's region (region.go), and asks placement for a node.
//  7. open.go: Service.openSession opens the room and the session on that node. If the node fails or is overloaded, the
//     join returns to stage 5. If it is another node, proxy.go forwards the signalling.
//
// A resume replaces stages 4 to 6 with resume.go, which first looks for the node that serves the participant.
//
// Package signal then reports the outcome to the metrics and the audit log, through the callbacks in Config. They do
// not affect the join.
package join
