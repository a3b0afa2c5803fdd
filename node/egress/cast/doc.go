// Package cast delivers a recording live: to streaming servers over RTMP and SRT, as HLS segments and playlists, and as
// still images.
//
// Package compose hands a Cast short H.264 clips and an AAC stream as soon as they are encoded. These
// are interleaved by time into a single audio/video program (program.go). Segments and images are stored immediately
// (hls.go, images.go, files.go), and the playlists continue those of the previous node (index.go, playlist.go).
//
// Streams are paced in real time (realtime.go), as servers expect from a live source, and run a few seconds behind the
// room. Each stream has its own goroutine (stream.go), so that a slow server does not block the others.
//
// # After a takeover
//
// The previous node may be paused or cut off, and go on writing.
//
//   - Segments and images cannot collide: a successor adds a random tag to their names (names.go). An image output
//     without a suffix has one name, which the next image corrects.
//   - Playlists are conditional. They name their writer, and a node leaves those of its successor alone. They are also
//     reconciled, for storage without conditional writes (repair.go). Both need permission to read the storage.
//   - Streams are reconciled. The successor reconnects whenever the previous node displaces it, and waits up to
//     takeoverTimeout for a server that admits only one of them.
//
// The successor continues both playlists behind an EXT-X-DISCONTINUITY, and keeps a copy named *.takeover-N.m3u8, from
// which it undoes a late write. If it cannot read the playlist, it starts a second one, such as demo-2.m3u8. The first
// then gets no end tag, and the recording completes with an error that says so.
//
// # Outputs
//
// The RTMP key, after the path's last slash, is sent as written, including any %2F, ? or =. UpdateStream removes a
// stream by its full URL, or by its redacted URL if no other stream shares that. If an image output sets only one side,
// the other follows the aspect ratio.
package cast
