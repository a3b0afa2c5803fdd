// Package filespb defines the index of a room's recordings, transcripts and minutes.
package filespb
