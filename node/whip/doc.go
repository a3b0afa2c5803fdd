// Package whip serves WHIP (RFC 9725) and WHEP (draft-ietf-wish-whep), which let encoders such as OBS publish to a
// room, and browsers watch one, using a few HTTP requests.
//
// Internally, such a client is an ordinary participant. This package speaks LiveKit's signalling protocol on its
// behalf, as the client end of a signal.Conn (conn.go):
//
//  1. create.go: Handler.create serves a POST with an SDP offer and a token. newOffer validates the offer and converts
//     it to a JoinRequest, with an AddTrackRequest for each media section that the client sends on.
//  2. The host opens the session on the node that serves the participant, as for any client.
//  3. The room's SDP answer, which includes all candidates, is returned as the HTTP response. The Location header
//     identifies this node and the session.
//  4. resource.go: Handler.serveSession serves PATCH (ICE restart) and DELETE (end the session) at that URL. If a load
//     balancer sends them to another node, that node forwards them here. They need no token, which may have expired by
//     then; knowing the URL, with its 130 random bits, is sufficient.
//
// A session ends when the client closes DTLS, when nothing has been received from it for 15 s (RFC 9725 section 4.2,
// consent freshness), or when it has not connected within a minute.
//
// # Watching
//
// A WHEP client sends a single offer, with one audio and one video section. It receives one participant at a time: the
// most recent speaker, or the one named by the participant query parameter. viewer.go makes the selection, and the node
// sends each new track in the same media section with the same SSRC (node/rtc/oneoffer.go), so no renegotiation is
// needed. If nothing is published yet, the client waits.
//
// Audio from encoders that do not send audio levels (RFC 6464), such as OBS, does not count as speech. Such encoders
// are shown when there is no speaker, or when selected by name.
//
// # Ingress
//
// At /w, an encoder authenticates with the stream key of an ingress. Package node/ingress exchanges the key for a token
// and follows the session (ingress.go).
//
// # Identities
//
// A token identifies one participant. As with any client, a second session with the same identity ends the first, so
// each viewer needs its own token. An encoder that was killed can reconnect immediately, and its viewers then switch to
// the new session.
package whip
