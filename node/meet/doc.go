// Package meet is the meeting service: permanent links, a waiting room and the hosts' controls, on top of ordinary rooms.
// It changes rooms only through the server API, and browsers get no administrative grant.
//
// Two hooks are not part of that API. Package join calls Service.CheckJoin, because the API can only remove the holder of
// an old token after it has joined and received media. Package sip calls Service.AdmitCaller, because a dispatch rule
// cannot hold one caller and admit another, and the rules' quota is far below the number of meetings.
//
// A guest's path:
//
//  1. routes.go and credentials.go turn a link and cookies into a signed pass, which every node accepts.
//  2. join.go asks package admission, and returns a token or a place in the waiting room (waiting.go).
//  3. gate.go asks package admission again whenever a token is used, because tokens outlive decisions. phone.go does the
//     same for callers.
//
// A host's action (moderate.go) stores a decision (decisions.go) and applies it to the room (enforce.go). Each node also
// applies the decisions to its own participants, which covers concurrent joins, failed calls and healed partitions.
//
// Owners (owner.go, organisers.go), applications (application.go) and operators (operator.go, package helpdesk) manage meetings.
//
// Meetings (package directory) are committed through Raft. Decisions are provisional writes, which need no quorum. The
// waiting room is only in the nodes' memory, so flooding it writes nothing to Raft.
package meet
