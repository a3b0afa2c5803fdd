// Package egress implements LiveKit's Egress service, which records and streams rooms.
//
// # Life of a recording
//
//  1. Service.Start (start.go) parses the request on the node that the backend called, and asks a node that serves the
//     room to start the recording (Service.Begin).
//  2. That node publishes the recording's state in the shared store, so that any node can answer ListEgress. A job
//     (job.go) joins the room as a hidden participant and passes the requested tracks to package recorder.
//  3. Other nodes stop the recording or change its layout by writing a separate shared entry (control.go).
//  4. Live outputs are encoded in real time and sent by package cast (broadcast.go).
//  5. When the recording ends, the job joins the stored chunks into one file, either by remuxing (package recorder) or
//     with ffmpeg (package compose). It waits until the storage accepts the file, then deletes the chunks. Leftover
//     chunks are deleted later (purge.go).
//
// # Failover
//
// Every node monitors the recordings of the other nodes (failover.go). When a recording's node stops sending
// heartbeats, the next node that serves the room takes over. If all chunks are on S3, where the new node can read them,
// the result is a single file. Otherwise the new node starts a second file, and the failed node finishes the first one
// when it comes back (salvage.go).
package egress
