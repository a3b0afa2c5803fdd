// Package meet is the meeting service: permanent links, a waiting room and the hosts' controls, on top of ordinary rooms.
// It changes rooms only through the server API, and browsers get no administrative grant.
//
// Package rights decides all authorisation. Package webapi calls it for every route, with the caller's credentials and
// the hosts' decisions. These packages implement the routes:
//
//   - admission: joins, the waiting room and phone callers
//   - controls: what hosts do to a running meeting, and its enforcement
//   - chat: the history of messages
//   - attachments: the encrypted files of the chat
//   - groups: breakout rooms; webapi/meetingrooms.go says which rooms a meeting has
//   - polls: quick polls and formal votes
//   - council: the members, their proxies and the rules of their votes
//   - streaming: the hosts' live stream
//   - recordings and attendance: what remains of a meeting
//
// build.go passes each of them what it uses of the node and of the others. All of them share the webapi.Router. Those
// from chat on implement activity.Activity, by which their data ends, expires, and is exported and erased.
//
// The rest of the node calls the service through hooks that are not part of the server API, and that node/build.go
// connects:
//
//   - Package join asks admission's CheckJoin, because the API can only remove the holder of an old token after it has
//     joined and received media. Redirect sends a participant who returns to the room in which they now belong.
//   - Package sip uses Phones to admit callers, and for their votes and calls for help. A dispatch rule cannot hold one
//     caller and admit another, and the rules' quota is far below the number of meetings.
//   - Package api asks CheckRoomCall, which refuses what an encrypted meeting excludes.
//   - Packages rooms and egress ask AwaitsGroups and OutlastsEmptyRoom before they end something in an empty room, and
//     egress asks OwnsRecording before it resumes a recording, and StreamPause while it has a live output.
//   - Packages transcripts and minutes read Describe and Votes, and package files the retention.
//
// This package manages the meetings themselves, for owners (owner.go, organisers.go), applications (application.go) and
// operators (operator.go, package helpdesk). Meetings (package directory) are committed through Raft. Decisions are
// provisional writes, which need no quorum. disconnect.go confirms that a sign-out or a revoked link has ended its calls.
package meet
