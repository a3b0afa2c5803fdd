package feed

import (
	"context"
	"fmt"
	"slices"

	"maille/node/ffmpeg"
	"maille/node/ingress/av"
	"maille/relay/fault"
)

// The containers that ffmpeg may read. None of them can refer to another file or to an address, unlike playlists.
const (
	segmentFormats = "mpegts,mov,aac,mp3,ac3,eac3"
	fileFormats    = segmentFormats + ",matroska,ogg,flac,wav,flv,live_flv,avi,mpeg"
)

// pipeInput returns the arguments for the input that feeder i writes.
func pipeInput(i int, formats string, options ...string) []string {
	return input(pipeNames[i], "pipe", formats, options...)
}

// input returns the arguments for an input that may use only the given protocols and containers.
func input(name, protocols, formats string, options ...string) []string {
	return slices.Concat(ffmpeg.DecoderArgs(), options, []string{"-fflags", "+genpts", "-protocol_whitelist", protocols, "-format_whitelist", formats, "-i", name})
}

// copyArgs returns the arguments that output the first video stream, unless it is cover art, and the first audio stream
// of the given input, without decoding them.
func copyArgs(audioInput int) []string {
	return []string{"-map", "0:V:0?", "-map", fmt.Sprintf("%d:a:0?", audioInput), "-c", "copy", "-map_metadata", "-1", "-map_chapters", "-1"}
}

// demux has ffmpeg take a container apart.
func demux(ctx context.Context, unit *fault.Unit, args []string, feeders []feeder, emit func(av.Frame) error) error {
	return runFFmpeg(ctx, unit, args, feeders, func(_ int, f av.Frame) error { return emit(f) })
}
