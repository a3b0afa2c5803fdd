// Package api serves LiveKit's server API: Twirp calls over HTTP that backends use to list, update and close rooms. Any
// node can answer for any room in the cluster.
//
// # Request flow
//
// Taking RemoveParticipant as an example:
//
//  1. handler.go: Handler.ServeHTTP looks up the Method. exchange.serve checks the token, reads the request (body.go),
//     waits for a slot (pool.go), and checks the request against the grants and the key's scope (scope.go).
//  2. node/rooms/routes.go: Service.Routes maps the name to its function. In node/rooms/dispatch.go, the call goes to a
//     node that serves the room, preferring the local node.
//  3. node/room/apiparticipant.go: API.RemoveParticipant executes it on the room's event loop. If the participant is
//     connected to a different node, it returns that node's name, and the call is repeated there. The answer
//     includes the revocation of the tokens, which the calling node enforces immediately (node/rooms/calls.go).
//  4. handler.go: exchange.serve writes the response.
//
// The effect is Participant.expel, in node/room. A host's removal starts in node/meet/controls/removal.go, and reaches
// step 2 through local.go.
//
// During a cutover, a Router comes between steps 1 and 2, and may pass the call to another server (router.go).
//
// # Unimplemented fields
//
// No field of a request is ignored silently. unimplemented.go lists what nodes do not implement, inspect.go finds that
// and unknown fields in a request, and fields.go refuses the request or logs the fields.
//
// # Errors
//
// All errors of methods are gRPC status errors, because they can also come from other nodes. Handler converts them to Twirp
// errors.
package api
