// Package egress implements LiveKit's Egress service, which records and streams rooms.
//
// # Life of a recording
//
//  1. Service.StartRecording (start.go) parses the request on the node that the backend called, and asks a node that
//     serves the room to start the recording (Service.begin).
//  2. A job (job.go) on that node joins the room as a hidden participant and passes the requested tracks to package
//     recorder. It writes the recording's record to the store whenever its state changes (publish.go), so that any node
//     can answer ListEgress (list.go).
//  3. Other nodes stop the recording or change its layout by writing a command to the store (control.go).
//  4. Live outputs are encoded in real time and sent by package cast (broadcast.go).
//  5. When the recording ends, the job joins the stored chunks into one file, either by remuxing (package recorder) or
//     with ffmpeg (package compose). It waits until the storage accepts the file, writes the manifest
//     (manifest.go) and deletes the chunks. Leftover chunks are deleted later (purge.go).
//
// # Failover
//
// When package cluster reports that a recording's node is down, the next node that serves the room takes over (watch.go,
// failover.go). If all chunks are on S3, where the new node can read them, the result is a single file. Otherwise the
// new node starts a second file, and the failed node finishes the first one when it comes back (salvage.go).
//
// None of this needs a quorum, so during a partition two nodes can run the same recording. Afterwards, the one that took
// over last continues (conflict.go).
//
// # Containment
//
// A panic fails one recording (fail.go), and a recording that kills its nodes is not handed on forever (crashes.go). A new
// recording must pass validate.go, quota.go and admission.go. Its media stays in its room's regions (regions.go), and its
// files in its room's scope (scope.go). The credentials of the default storage (defaultstorage.go) stay on their node.
package egress
