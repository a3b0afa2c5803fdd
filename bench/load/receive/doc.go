// Package receive computes statistics for the media that one participant receives. It uses no socket and no clock: the
// caller passes each packet with its arrival time in Unix nanoseconds.
//
// A stream is one SSRC. Its sequence numbers show which packets are lost, duplicated or due for a NACK. A track is
// one microphone or camera, regardless of the SSRC it arrives on. Its stamps reveal gaps, freezes and layer switches. A
// Subscriber holds all streams and tracks of a participant, and generates the RTCP that a browser would send.
package receive
