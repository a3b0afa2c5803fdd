// Package readback opens what the recordings of a simulated run have stored, and compares it with what their publishers
// sent and with what ListEgress reports. It does no I/O and does not read the clock.
//
//   - counter.go defines the counter that publishers put in each frame.
//   - matroska.go and ogg.go parse files. They share no code with the muxers that wrote them.
//   - check.go checks that nothing stored is lost, and result.go that the result describes its files.
package readback
