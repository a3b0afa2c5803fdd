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
//
// The nodes of a recording that keeps killing them still build its file, unless two more die of that. Drains and
// shutdowns do not count.
//
// # Edge cases
//
//   - A start tries the room's nodes, and then up to three others in its regions. It gives up after four fifths of the
//     call's timeout. If it fails or its caller hangs up, a recording that has already started is aborted without a
//     file.
//   - The file's name changes if later tracks need another container, or if another recording takes it on disk.
//   - A composite or live output with video holds an encoder while it runs. A transcode after the meeting waits for
//     one. StopEgress also succeeds while a build is retried.
//   - A transcoded recording follows the subscribers to a backup codec. Without an AV1 decoder, a recording asks
//     publishers for it. Neither applies if the request names a video track.
//   - A composite is refused as unrecordable only if every participant publishes only encrypted or unsupported tracks.
//   - One automatic recording follows a participant through a failover, a duplicate identity or an absence of up to 20
//     s. The API refuses both forms of one automatic field. In a token or a preset, the newer form applies.
//   - Chunks that a failed node had not passed on are added if it returns before the end. If its uploads were known to
//     lag, it has until 10 minutes after egress_ended, and the file is then replaced unless it has been removed.
//   - The file combines both sides of a partition, up to the stop request, for which a composite is encoded again. On
//     disks, each side can also store its own file. The nodes' clocks need not agree.
//   - The manifest lists a late file only if that file's node can read it, and omits the images of earlier nodes.
//   - Muted tracks are not gaps, nor is the absence of a participant who left. That of one who lost the connection is.
package egress
