// Package sip lets participants join meetings by phone (SIP, RFC 3261), and serves the livekit.SIP API. Package registry
// stores the trunks and dispatch rules, package number compares telephone numbers, and package siptext escapes and
// decodes the text of SIP messages.
//
// # Inbound calls
//
//  1. server.go listens as long as at least one trunk exists, and filter.go drops traffic from other addresses.
//     malformed.go answers the requests that cannot be parsed.
//  2. caller.go reads the numbers in an INVITE, and whether the caller withholds theirs. invite.go finds the trunk,
//     challenges the sender if the trunk has a password, and answers. Each call has its own media port (rtp.go) and
//     uses the parameters that negotiation.go derives from the SDP.
//  3. The goroutine that handles the INVITE runs the call (call.go). Every 20 ms it receives one audio frame and sends
//     one. dtmf.go receives the caller's digits.
//  4. menu.go prompts for the meeting's PIN. rules.go finds the dispatch rule with that PIN, and pinlimit.go
//     rate-limits PIN attempts. A caller who dials in before the meeting has started is held until its rule exists.
//     pinhook.go can ask a backend to create that rule.
//  5. membership.go joins the caller to the room on this node as a room.Caller, which is a participant without a
//     client. microphone.go publishes the caller's audio as an Opus microphone track, and mix.go mixes the room's
//     loudest speakers for the caller.
//
// forward.go passes a caller whose PIN belongs to an Upstream to that server, and pinsend.go enters the PIN there.
//
// # Outbound calls
//
//  1. api.go: Service.forwardCall passes the request to a node that has SIP ports, preferably one that serves the room.
//  2. outbound.go creates the participant, whose sip.callStatus attribute reflects the call's state, and then runs the
//     call.
//  3. dial.go sends the INVITE to the trunk's configured address, with the SDP offer from offer.go, and cancel.go
//     withdraws it. status.go maps SIP failures to API errors.
//  4. Once answered, the call behaves like an inbound call, without the PIN prompt. dtmfsend.go sends DTMF digits
//     to the phone.
//
// # Transfers
//
// The server API (transferapi.go), a drain and a region limit all start a transfer in refer.go, which sends REFER and
// waits for the result. subscription.go holds what the trunk has reported in its NOTIFY requests.
//
// # Dialogs
//
// destination.go locates a trunk's servers (RFC 3263), connect.go opens connections to them, and client.go sends a
// request to one after the other and answers challenges. dialog.go holds the state of a dialog and builds its requests,
// nexthop.go decides where they go, and handlers.go answers those of the remote party. liveness.go ends the calls whose
// remote party is gone, and acts on the session timer (sessiontimer.go).
//
// Later requests, such as BYE, follow Record-Route and Contact. If that address is unreachable or denied, or an inbound
// call used no proxy, they go to the server that set up the call. A call that delivers no audio is probed with OPTIONS.
// Once a call has used RTP events or SIP INFO, its tones no longer count as digits, until its RTP source changes.
//
// sipgo provides the parser, the transactions and the connection pool. Its dialog sessions (v1.8.1), on which diago
// builds, are not used to send requests. They have no failover, build strict routes wrongly, and send to unchecked
// addresses. They also give up after ten provisional responses, and miss an answer that crosses a CANCEL.
//
// # Registration
//
// lines.go connects the trunks that need REGISTER to package register, which elects the node that registers them. It also
// recognises the calls that a registrar sends to a line's Contact.
//
// # Containment
//
// Each call is a fault.Unit, so a panic ends only that call. admission.go limits the calls of a node, regions.go keeps a
// call within its room's regions, and destination.go restricts the addresses to which requests are sent.
//
// # Node failure and draining
//
// If the caller's node fails, the call is lost, but the caller can redial immediately: any node accepts the call, and
// the same number rejoins as the same participant. A draining node accepts no new calls and transfers calls that would
// outlast the drain (drain.go). Outbound calls are not transferred, and end when the node stops.
package sip
