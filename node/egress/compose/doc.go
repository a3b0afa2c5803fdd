// Package compose uses ffmpeg, which the operator installs, to combine several participants into one file, mixing their
// audio and tiling their video. For a single participant, it transcodes from the codecs that the browser published.
//
// It works on the chunks that package recorder has stored, so an ffmpeg failure loses no recording and any node can do
// the work. User-supplied text is passed to ffmpeg in files, never in arguments.
package compose
