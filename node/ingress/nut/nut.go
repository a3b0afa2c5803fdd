// Package nut reads and writes NUT (https://ffmpeg.org/nut.html), in which an ingress exchanges frames with ffmpeg.
// Unlike other containers, NUT carries any codec with exact timestamps, and neither side has to buffer.
//
// The package uses version 4 in pipe mode. Otherwise ffmpeg keeps an index entry for every audio packet, and its memory
// grows for as long as the stream lasts.
package nut

const fileID = "nut/multimedia container\x00"

// Start codes of the packets between frames. All begin with 'N', which is not a valid frame code.
const (
	mainCode      = 0x4e4d7a561f5f04ad
	streamCode    = 0x4e5311405bf2f9db
	syncpointCode = 0x4e4be4adeeca4569
	infoCode      = 0x4e49ab68b596ba78
)

// Frame flags.
const (
	flagKey       = 1
	flagCodedPTS  = 8
	flagStreamID  = 16
	flagSizeMSB   = 32
	flagChecksum  = 64
	flagReserved  = 128
	flagSideData  = 256
	flagHeaderIdx = 1024
	flagMatchTime = 2048
	flagCoded     = 4096
	flagInvalid   = 8192
)

const (
	classVideo = 0
	classAudio = 1

	checksumSize = 4
	// longPacketSize is the size above which a packet's header has its own checksum, and a frame has no elided header.
	longPacketSize = 4096
)

// OutputArgs returns the arguments that make ffmpeg write to stdout what a Reader expects.
func OutputArgs() []string {
	return []string{"-f", "nut", "-strict", "experimental", "-syncpoints", "none", "-write_index", "0", "-flush_packets", "1", "pipe:1"}
}

// InputArgs returns the arguments that make ffmpeg read a Writer's output from stdin, without delay and without
// changing its timestamps.
func InputArgs() []string {
	return []string{"-copyts", "-protocol_whitelist", "pipe", "-probesize", "32", "-fpsprobesize", "0", "-f", "nut", "-i", "pipe:0"}
}
