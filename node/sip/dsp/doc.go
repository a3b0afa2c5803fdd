// Package dsp processes the audio of phone calls. It provides the telephony codecs, a jitter buffer for each stream
// (Player) that can also detect DTMF tones, a mixer for the streams that a phone hears (Mixer), and the audio level and
// voice activity detection that rooms use to find the loudest speakers (Detector).
//
// Audio is mono, in 20 ms frames at 48 kHz. That is the native rate of Opus and an integer multiple of the telephony
// rates (8 and 16 kHz). Samples are float32, because sums may exceed full scale before the mixer limits them, and
// because the Opus codec works in float32.
//
// The current time is always passed as an argument, in nanoseconds on the node's monotonic clock, as in relay.Packet.
// No type in this package is safe for concurrent use.
//
//	phone to room: RTP -> Player.Push ... Player.Play -> Detector.Measure, Encoder.Encode (Opus) -> room
//	room to phone: room -> one Player per stream ... Mixer.Add, Mixer.Mix -> Encoder.Encode -> RTP
//
// Opus is implemented by gopus. In a test with 400,000 corrupt packets, each one produced an error or noise and none
// caused a panic. It needs no C code, and on 26 s of English speech at 24 to 64 kbit/s its wideband PESQ is within 0.01
// of libopus 1.3.1, for 30% more CPU time to encode. The RFC 8251 test vectors have not been run.
package dsp
