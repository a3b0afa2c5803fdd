// Package phone lets people take part in meetings by phone (SIP, RFC 3261).
//
// # A call in
//
//  1. server.go listens while there is a trunk, and drops what comes from addresses that no trunk has.
//  2. invite.go finds the trunk of an INVITE, asks for its password if it has one, and answers. The sound has a port of
//     its own (line.go), with what sdp.go chose of the offer.
//  3. The goroutine of the INVITE runs the call (call.go): every 20 ms it takes a frame of sound and sends one.
//  4. menu.go asks for the code of the meeting. rules.go finds the dispatch rule with that code, and guesses.go limits how
//     many codes can be tried. Who calls before the meeting has begun waits for its rule.
//  5. visit.go lets the caller into the room, on this node: room.Caller is a participant without a client. microphone.go publishes
//     what the caller says as a microphone in Opus, and mix.go mixes what the loudest of the room say.
//
// # A call out
//
//  1. out.go makes the participant, who has the state of the call in the attribute sip.callStatus, and then runs the call.
//  2. dial.go sends the INVITE to the trunk's own address, with the offer of offer.go. refusals.go has the errors.
//  3. After the answer it is a call like those in, without a code. refer.go connects the phone with somebody else, and
//     sentkeys.go presses keys for it.
//
// # When a node stops
//
// When the caller's node fails, the call is lost, and the caller can call again at once: any node takes the call, and the same
// number gets its place back. A node that drains takes no new calls, and transfers those that last too long (drain.go). Those
// that the node made itself end with it.
package phone
