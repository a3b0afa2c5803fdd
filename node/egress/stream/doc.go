// Package stream assembles the frames of one relay track for a recording. It reorders packets, requests retransmission
// of lost ones, selects among simulcast encodings, and requests keyframes.
//
// A Tap receives packets on the packet path and only keeps references to them. A Reader does the actual work in the
// recording's goroutine. Together they play the role that a subscriber plays for a client.
package stream
