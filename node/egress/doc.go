// Package egress implements LiveKit's Egress service, which records and streams rooms.
//
// # Life of a recording
//
//  1. dispatch.go: dispatcher.start validates the request (package plan) on the node that the backend called, and offers
//     it to the nodes that serve the room. auto.go makes the requests that a room's settings call for.
//  2. admission.go: admission.begin creates a job, which joins the room as a hidden participant and passes the requested
//     tracks to package recorder. Live outputs are encoded in real time and sent by package cast (broadcast.go).
//  3. run.go: job.run is the job's event loop. Package statemachine defines its states and transitions.
//  4. publish.go: job.publish writes the recording's record to the store, so that any node can answer ListEgress.
//  5. control.go: controller.sendCommand stops or changes the recording from any node, also through the store.
//  6. build.go: job.startBuild selects the media (package footage), remuxes or encodes it (render.go), and waits until
//     the storage accepts the file (finish.go). The job then writes the manifest, and deletes the chunks (retire.go).
//     If that fails, the nodes take turns at it (retry.go).
//  7. salvager.go: salvager.run does the same for chunks that no job has finished (salvage.go). purge.go deletes those
//     that expire.
//
// # Failover
//
// When a recording's node is down, a work.Watcher lets the next node that serves the room take over in a new term
// (watch.go, failover.go). It continues the recording's clock (clock.go) and its file, because the chunks are in a
// bucket, or else package blob has copied them (copies.go). Only if they are on no other node does it start a second
// file, and the failed node finishes the first one when it comes back.
//
// The claim is provisional, so during a partition two nodes can run the same recording. Afterwards, the one that took
// over last continues (conflict.go).
//
// # After a takeover
//
// Each job writes chunks under its own name (work.NewWriter), and each file states up to where it holds each writer's
// media (results.go). A chunk is deleted only when listed files hold it, and the Archive says that those are safe
// (stored.go). Any other media is added to the file if all chunks are in a bucket, and otherwise becomes a further file.
//
//   - The file with the requested name is conditional and reconciled, as package storage describes. The salvager
//     rebuilds it if a late upload has replaced it. Further files are idempotent.
//   - The manifest is reconciled by the salvager of the node that returns.
//   - The list of files and the webhooks are reconciled when one record replaces another (reconcile.go).
//   - Package cast describes streams, playlists and images.
//
// # Containment
//
// A panic ends one recording (fail.go), and a recording that kills its nodes is not handed on forever (crashes.go). A new
// recording must pass plan.Check, quota.go and admission.go. Its media stays in its room's regions (topology.go). Its files
// stay in its room's scope, and the credentials of the default storage on their node (workspace.go).
package egress
