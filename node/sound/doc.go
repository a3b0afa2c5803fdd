// Package sound is the sound of phone calls: the codecs of phones, a jitter buffer for each voice
// (Player), the sum of voices that a phone hears (Mixer), and the level and activity of a voice
// that rooms need to know the loudest (Detector).
//
// Sound is mono in frames of 20 ms at 48 kHz, the rate of Opus, to which the rates of phones
// (8 and 16 kHz) are divisors. Samples are float32, because sums may exceed full scale before the
// mixer limits them, and because the Opus codec calculates in them.
//
// Time is an argument everywhere, in nanoseconds of the node's monotonic clock, as in relay.Packet.
// Each value belongs to one goroutine at a time.
//
//	voice of a phone:  RTP -> Player.Push ... Player.Play -> Detector.Measure, Encoder.Encode (Opus) -> room
//	what a phone hears: room -> a Player for each voice ... Mixer.Add, Mixer.Mix -> Encoder.Encode -> RTP
//
// Opus is gopus: of 400,000 damaged packets each was an error or noise, none a panic. docs/phones.md
// has the delays, and compares it to libopus.
package sound
