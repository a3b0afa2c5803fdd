// Package cast delivers a recording live: to streaming servers over RTMP and SRT, as HLS segments and playlists, and as
// still images.
//
// Package compose hands a Cast short H.264 clips and an AAC stream as soon as they are encoded. These
// are interleaved by time into a single audio/video program (program.go). Segments and images are stored immediately
// (hls.go, images.go, files.go), and the playlists continue those of the previous node (index.go, playlist.go).
//
// Streams are paced in real time (realtime.go), as servers expect from a live source, and run a few seconds behind the
// room. Each stream has its own goroutine (stream.go), so that a slow server does not block the others.
package cast
