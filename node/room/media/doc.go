// Package media manages the audio and video tracks of a room on one node.
//
// A Publisher holds the tracks that one participant publishes, a Subscriber holds the tracks that it receives, and
// Tracks holds the tracks published on other nodes. This node pulls each remote track only once, from the node chosen
// by package route, and shares it among its clients and other nodes. Packets flow directly between relay tracks, peer
// connections and links, not through this package. Unless documented otherwise, all functions must be called from the
// room's loop.
//
// # Codec fallback
//
// A subscriber gets a video's backup codec in these cases (subscription.go):
//
//   - It rejects the primary codec in SDP.
//   - The primary codec is AV1, and the subscriber is Safari or any browser on iOS, or lacks the dependency descriptor.
//     Firefox needs that only for SVC.
//   - It keeps requesting keyframes although it has acknowledged whole ones (package decoding). This needs a browser or
//     a libwebrtc SDK with transport-cc, and does not apply to end-to-end encrypted tracks.
//   - The built-in page reports that it has received frames for 1.4 s and decoded none.
//
// The last two only judge the start of a subscription, and affect no other track. Unless the publisher's backup policy
// is SIMULCAST, the other subscribers follow, so that it encodes one codec. Each keeps the old stream until the new one
// has a keyframe. A recording that is stored as published stays on the primary codec, so the publisher then encodes
// both.
package media
