// Package compose uses ffmpeg, which the operator installs, to combine several participants into one file, mixing their
// audio and tiling their video. For a single participant, it transcodes from the codecs that the browser published.
//
// It works on the chunks that package recorder has stored, so an ffmpeg failure loses no recording and any node can do
// the work. Names reach ffmpeg only as images.
//
// A Stage turns the notes of a recording into tiles. The compositor collects frames and scenes, during which the tiles do
// not change, and renders them in clips of whole keyframe intervals, each with one filter graph.
//
// A composite subscribes only to the cameras that it shows, at the lowest simulcast layer that fills each tile with at
// most 10% upscaling.
//
// If not everyone fits, tiles go to the speaker, screen shares, the two previous speakers and cameras, in that order.
// Video that ffmpeg cannot decode is replaced by the participant's name.
//
// ffmpeg runs at niceness 10, so that meetings have priority. Under CPU pressure, a live encoder lowers the quality
// first, and then repeats every other frame.
package compose
