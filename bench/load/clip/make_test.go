package clip

import (
	"encoding/binary"
	"flag"
	"fmt"
	"os"
	"testing"

	"maille/bench/encoded"
)

var makeClips = flag.Bool("make", false, "regenerate data/*.bin with ffmpeg and Chromium")

// loop is the number of frames after which a clip repeats. It is a multiple of both the four-frame VP8 layer pattern
// and the 16 frame numbers of H264. Each clip has one additional frame.
const loop = 144

// With -make, TestMake writes the clips that the package embeds, except for VP9.
func TestMake(t *testing.T) {
	if !*makeClips {
		t.Skip("only with -make")
	}
	arguments := map[string][]string{
		"vp8": {
			"-deadline", "good", "-cpu-used", "0", "-qmin", "40", "-b:v", "60k", "-g", "9999", "-error-resilient", "1",
			"-ts-parameters", "ts_number_layers=3:ts_target_bitrate=20,40,60:ts_rate_decimator=4,2,1:ts_periodicity=4:ts_layer_id=0,2,1,2:ts_layering_mode=3",
		},
		"h264": {
			"-profile:v", "baseline", "-threads", "1", "-qp", "36", "-g", "9999",
			"-x264-params", fmt.Sprintf("repeat-headers=1:scenecut=0:sliced-threads=0:slice-max-size=%d", maxPart),
		},
	}
	for codec, mime := range map[string]string{"vp8": "video/VP8", "h264": "video/H264"} {
		var clips []clip
		for _, size := range Sizes {
			w, h := size[0], size[1]
			source := fmt.Sprintf("color=0x405070:s=%dx%d:r=30,drawbox=x='%d*mod(t/4.8\\,1)':y=%d:w=%d:h=%d:color=0xf0c040:t=fill,format=yuv420p",
				w, h, w, h/3, w/10, h/3)
			var c clip
			for _, f := range encoded.Frames(t, mime, source, append([]string{"-frames:v", fmt.Sprint(loop + 1)}, arguments[codec]...)...) {
				if codec == "h264" {
					c = append(c, aggregate(f.Data))
				} else {
					c = append(c, [][]byte{f.Data})
				}
			}
			clips = append(clips, c)
		}
		write(t, codec, clips)
	}
	var audio clip
	for _, f := range encoded.Frames(t, "audio/opus", "aevalsrc='0.4*sin(2*PI*150*t)*(1+sin(2*PI*450*t))*max(0,sin(2*PI*2.5*t))':s=48000",
		"-t", "4", "-b:a", "16k", "-vbr", "off") {
		audio = append(audio, [][]byte{f.Data})
	}
	write(t, "opus", []clip{audio})
}

func write(t *testing.T, codec string, clips []clip) {
	t.Helper()
	for i, c := range clips {
		for n, frame := range c {
			for _, part := range frame {
				if len(part) > maxPart+100 {
					t.Errorf("%s, encoding %d, frame %d: %d bytes do not fit into a packet", codec, i, n, len(part))
				}
			}
		}
	}
	if err := os.WriteFile("data/"+codec+".bin", pack(clips), 0o644); err != nil {
		t.Fatal(err)
	}
}

// aggregate packs the NAL units of a frame into as few parts as possible, each unit prefixed with its length as in a
// STAP-A packet (RFC 6184 section 5.7.1). It omits SEI units, which only identify the encoder.
func aggregate(b []byte) (parts [][]byte) {
	const sei = 6
	var part []byte
	for len(b) > 4 {
		n := int(binary.BigEndian.Uint32(b))
		unit := b[4:][:n]
		b = b[4+n:]
		if unit[0]&0x1f == sei {
			continue
		}
		if len(part)+len(unit) > maxPart {
			parts, part = append(parts, part), nil
		}
		part = append(binary.BigEndian.AppendUint16(part, uint16(n)), unit...)
	}
	return append(parts, part)
}
