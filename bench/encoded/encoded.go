// Package encoded generates real encoded audio and video with ffmpeg, plays the media into relay tracks as a client
// would, and measures the timing of the media in recorded files. Tests that use this package are skipped if ffmpeg is
// not installed.
package encoded

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/at-wat/ebml-go"
	"github.com/at-wat/ebml-go/webm"
	"github.com/pion/rtp"
	"github.com/pion/rtp/codecs"
)

// Packet is an RTP packet with its capture time.
type Packet struct {
	At time.Duration
	*rtp.Packet
}

// Flash is the duration of the white flash and the tone at the start of every second.
const Flash = 200 * time.Millisecond

// Need skips the test if ffmpeg is not installed.
func Need(t testing.TB) {
	t.Helper()
	if _, err := exec.LookPath("ffmpeg"); err != nil {
		t.Skip("ffmpeg is not installed: apt-get install ffmpeg")
	}
}

// encoders maps each codec to its ffmpeg arguments. Video has one keyframe per second.
var encoders = map[string]string{
	"audio/opus": "-c:a libopus -b:a 32k -application voip",
	"video/VP8":  "-c:v libvpx -threads 1 -deadline realtime -cpu-used -16 -b:v 300k -g 25 -lag-in-frames 0 -auto-alt-ref 0",
	"video/VP9":  "-c:v libvpx-vp9 -threads 1 -deadline realtime -cpu-used 8 -b:v 300k -g 25 -lag-in-frames 0",
	"video/AV1":  "-c:v libsvtav1 -preset 12 -b:v 300k -g 25 -svtav1-params pred-struct=1:lookahead=0",
	"video/H264": "-c:v libx264 -preset ultrafast -tune zerolatency -bf 0 -b:v 300k -g 25 -x264-params repeat-headers=1:scenecut=0",
	"video/H265": "-c:v libx265 -preset ultrafast -tune zerolatency -b:v 300k -g 25 -x265-params repeat-headers=1:scenecut=0:log-level=error:bframes=0",
}

// ffmpeg lavfi sources that generate the flashes and the tones.
const (
	flashSource = "color=black:s=320x240:r=25,drawbox=enable='lt(mod(t,1),0.199)':color=white:t=fill,format=yuv420p"
	toneSource  = "aevalsrc='if(lt(mod(t,1),0.2),0.5*sin(2*PI*1000*t),0)':s=48000"
)

// Make encodes flashes (for a video codec) or tones (for an audio codec) of the given duration.
func Make(t testing.TB, mime string, length time.Duration) []Packet {
	t.Helper()
	if strings.HasPrefix(mime, "audio/") {
		return encode(t, mime, length, toneSource)
	}
	return encode(t, mime, length, flashSource)
}

// MakeSize encodes a moving test pattern with the given resolution, such as 1280x720, and bitrate, such as 1500k.
func MakeSize(t testing.TB, mime string, length time.Duration, size, bitrate string) []Packet {
	t.Helper()
	return encode(t, mime, length, "testsrc2=r=30:s="+size, "-b:v", bitrate)
}

func encode(t testing.TB, mime string, length time.Duration, source string, more ...string) []Packet {
	t.Helper()
	p := packetizer(mime)
	var packets []Packet
	last := time.Duration(0)
	for _, f := range Frames(t, mime, source, append([]string{"-t", fmt.Sprint(length.Seconds())}, more...)...) {
		p.SkipSamples(uint32(int64(f.At-last) * int64(rate(mime)) / int64(time.Second)))
		last = f.At
		for _, r := range p.Packetize(payload(mime, f.Data), 0) {
			packets = append(packets, Packet{f.At, r})
		}
	}
	return packets
}

// Frame is an encoded video frame or one packet's worth of audio. NAL units are length-prefixed.
type Frame struct {
	At   time.Duration
	Data []byte
}

// Frames encodes an ffmpeg lavfi source. more holds extra ffmpeg arguments, which are appended to the codec's
// arguments.
func Frames(t testing.TB, mime, source string, more ...string) []Frame {
	t.Helper()
	Need(t)
	args := append([]string{"-v", "error", "-f", "lavfi", "-i", source}, strings.Fields(encoders[mime])...)
	args = append(append(args, more...), "-f", "matroska", "-live", "1", "-")
	out, err := exec.CommandContext(t.Context(), "ffmpeg", args...).Output()
	if err != nil {
		t.Fatalf("ffmpeg %s: %v", strings.Join(args, " "), err)
	}
	var file struct {
		Segment struct {
			Tracks  webm.Tracks    `ebml:"Tracks"`
			Cluster []webm.Cluster `ebml:"Cluster"`
		} `ebml:"Segment"`
	}
	if err := ebml.Unmarshal(bytes.NewReader(out), &file, ebml.WithIgnoreUnknown(true)); err != nil {
		t.Fatal(err)
	}
	var frames []Frame
	for _, c := range file.Segment.Cluster {
		for _, b := range c.SimpleBlock {
			at := time.Duration(int64(c.Timecode)+int64(b.Timecode)) * time.Millisecond
			frames = append(frames, Frame{at, slices.Concat(b.Data...)})
		}
	}
	return frames
}

func rate(mime string) uint32 {
	if strings.HasPrefix(mime, "audio/") {
		return 48000
	}
	return 90000
}

func packetizer(mime string) rtp.Packetizer {
	payloaders := map[string]rtp.Payloader{
		"audio/opus": new(codecs.OpusPayloader), "video/VP8": &codecs.VP8Payloader{EnablePictureID: true},
		"video/VP9": new(codecs.VP9Payloader), "video/AV1": new(codecs.AV1Payloader),
		"video/H264": new(codecs.H264Payloader), "video/H265": new(codecs.H265Payloader),
	}
	const mtu, payloadType, ssrc = 1200, 96, 7
	return rtp.NewPacketizer(mtu, payloadType, ssrc, payloaders[mime], rtp.NewFixedSequencer(65_500), rate(mime))
}

// payload converts a sample to the format that payloaders expect, in which H.264 and H.265 NAL units are prefixed with
// start codes.
func payload(mime string, b []byte) []byte {
	if mime != "video/H264" && mime != "video/H265" {
		return b
	}
	for i := 0; i+4 < len(b); {
		n := int(binary.BigEndian.Uint32(b[i:]))
		binary.BigEndian.PutUint32(b[i:], 1)
		i += 4 + n
	}
	return b
}
