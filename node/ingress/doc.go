// Package ingress implements LiveKit's Ingress service. An ingress is a stored invitation for an encoder: a stream key,
// a room and a participant. A stream is one connection of that encoder, or the one download of a URL input.
//
//   - api.go, create.go, validate.go: the API methods, which commit ingresses to the store.
//   - push.go: Service.serveEncoder admits an RTMP or SRT encoder by its stream key, on any node.
//   - whip.go: Service.AdmitWHIP does the same for package whip, which runs the session.
//   - publish.go: stream.publish joins the room on this node as a room.Caller, with the tracks of package feed.
//   - stream.go: Service.begin starts a stream, which writes its state to the store and sends the webhooks.
//   - state.go: Service.describe derives the state of an ingress from its streams, on any node.
//   - orphans.go: Service.endOrphans ends the streams of failed nodes.
//   - restore.go: stream.restore corrects that if the node was only cut off or paused.
//
// Nodes send each other no commands. Each stream watches the store, and stops when its ingress is updated or deleted,
// or when a newer stream has started. The newest stream always wins, as in LiveKit, so an encoder whose node has failed
// can reconnect elsewhere before that failure is detected. State needs no quorum, so neither do encoders.
//
// A drain disconnects encoders, which can reconnect elsewhere. A URL input cannot move, so it runs until its node stops.
// The video.source of a WHIP ingress overrides the source in its URL.
//
// # After a takeover
//
// State and webhooks are reconciled. A node that sends ingress_ended notes that in the store. A running stream that
// finds a new notice, or finds its ingress inactive, writes its state again and sends another ingress_started, with a
// new started_at. Only a newer active stream disconnects its encoder.
package ingress
