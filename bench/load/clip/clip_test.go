package clip

import (
	"bytes"
	"encoding/binary"
	"io"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/pion/rtp"
	"github.com/pion/rtp/codecs"
	"github.com/pion/webrtc/v4/pkg/media/oggwriter"

	"maille/bench/encoded"
	"maille/bench/load/stamp"
	"maille/relay/codec"
)

// A real decoder plays each codec without warnings, including across the loop point and a requested keyframe.
func TestDecodersPlayTheClips(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	encoded.Need(t)
	const frames, requested, thumbnail = loop + 30, loop + 15, 16 * 9
	for name, fourcc := range map[string]string{"vp8": "VP80", "h264": ""} {
		t.Run(name, func(t *testing.T) {
			for encoding := range Sizes {
				v, err := NewVideo(name, uint8(encoding), 1, 0)
				if err != nil {
					t.Fatal(err)
				}
				var file bytes.Buffer
				args := []string{"-f", name}
				if fourcc != "" {
					args[1] = "ivf"
					file.Write(ivf(fourcc, Sizes[encoding]))
				}
				for n := range frames {
					frame := assemble(t, name, v, uint32(n), n == 0 || n == requested)
					if fourcc != "" {
						file.Write(ivfFrameHeader(len(frame), n))
					}
					file.Write(frame)
				}
				out := decode(t, &file, append(args, "-i", "-", "-fps_mode", "passthrough", "-s", "16x9", "-pix_fmt", "gray", "-f", "rawvideo", "-")...)
				if got := len(out) / thumbnail; got != frames {
					t.Errorf("encoding %d: %d of %d frames", encoding, got, frames)
				}
			}
		})
	}
}

// assemble returns the next frame of one encoding, depacketised as a receiver would do it.
func assemble(t *testing.T, name string, v *Video, number uint32, key bool) (frame []byte) {
	t.Helper()
	const size = 3000
	depacketizer := map[string]rtp.Depacketizer{"vp8": new(codecs.VP8Packet), "h264": new(codecs.H264Packet)}[name]
	count := v.Next(number, key, size)
	for i := range count {
		payload, last := v.Packet(make([]byte, MaxPayload), time.Unix(5, 0))
		if len(payload) > MaxPayload || last != (i == count-1) {
			t.Fatalf("%d bytes, last %t", len(payload), last)
		}
		var s stamp.Stamp
		if found, intact := Stamp(&s, payload); !found || !intact || s.Number != number || s.Key != key || int(s.Part) != i || int(s.Parts) != count {
			t.Fatalf("stamp %+v %t %t", s, found, intact)
		}
		part, err := depacketizer.Unmarshal(payload)
		if err != nil {
			t.Fatal(err)
		}
		frame = append(frame, part...)
	}
	return frame
}

func ivf(fourcc string, size [2]int) []byte {
	h := append([]byte("DKIF\x00\x00\x20\x00"), fourcc...)
	h = binary.LittleEndian.AppendUint16(h, uint16(size[0]))
	h = binary.LittleEndian.AppendUint16(h, uint16(size[1]))
	h = binary.LittleEndian.AppendUint32(h, 30)
	h = binary.LittleEndian.AppendUint32(h, 1)
	return append(h, make([]byte, 8)...)
}

func ivfFrameHeader(size, number int) []byte {
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint32(nil, uint32(size)), uint64(number))
}

func decode(t *testing.T, in io.Reader, args ...string) []byte {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "ffmpeg", append([]string{"-v", "warning"}, args...)...)
	var warnings strings.Builder
	cmd.Stdin, cmd.Stderr = in, &warnings
	out, err := cmd.Output()
	if err != nil || warnings.Len() > 0 {
		t.Errorf("%s: %v: %.500s", cmd, err, warnings.String())
	}
	return out
}

// Stamps do not change the decoded audio.
func TestDecoderPlaysAudio(t *testing.T) {
	encoded.Need(t)
	s, err := NewSound(1, 0)
	if err != nil {
		t.Fatal(err)
	}
	const packets, speech = 250, 180
	var stamped, plain [][]byte
	for n := range packets {
		voice := n < speech
		payload := s.Packet(make([]byte, MaxPayload), uint32(min(n, speech)), voice, time.Unix(5, 0))
		var got stamp.Stamp
		if found, intact := Stamp(&got, payload); !found || !intact || got.Voice != voice {
			t.Fatalf("stamp %+v %t %t", got, found, intact)
		}
		if stamped = append(stamped, payload); voice {
			plain = append(plain, s.clip[n][0])
		}
	}
	want, got := decodeOpus(t, plain), decodeOpus(t, stamped)
	loudest := 0
	for i := 0; i+1 < len(want); i += 2 {
		loudest = max(loudest, int(int16(binary.LittleEndian.Uint16(want[i:]))))
	}
	if loudest < 2000 || len(got) <= len(want) || !bytes.Equal(got[:len(want)], want) {
		t.Errorf("decoded %d bytes without stamps and %d with stamps, peak %d; want identical audible audio", len(want), len(got), loudest)
	}
}

// decodeOpus decodes Opus packets to PCM.
func decodeOpus(t *testing.T, payloads [][]byte) []byte {
	t.Helper()
	name := filepath.Join(t.TempDir(), "sound.ogg")
	w, err := oggwriter.New(name, 48000, 2)
	if err != nil {
		t.Fatal(err)
	}
	for n, payload := range payloads {
		if err := w.WriteRTP(&rtp.Packet{Header: rtp.Header{Timestamp: uint32(960 * n)}, Payload: payload}); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return decode(t, nil, "-i", name, "-ac", "1", "-f", "s16le", "-")
}

// The payload descriptors must be valid, because servers use them to select layers.
func TestServersReadTheDescriptors(t *testing.T) {
	v, _ := NewVideo("vp8", 2, 1, 0)
	var layers []uint8
	for n := range 5 {
		v.Next(uint32(n), n == 0, 100)
		b, _ := v.Packet(make([]byte, MaxPayload), time.Unix(5, 0))
		d, ok := codec.ParseVP8(b)
		if !ok || !d.First() || d.Keyframe(b) != (n == 0) || int(d.Picture) != n+1 || d.Sync != (n == 1 || n == 2) {
			t.Fatalf("frame %d: %+v", n, d)
		}
		layers = append(layers, d.Temporal)
	}
	if !bytes.Equal(layers, []uint8{0, 2, 1, 2, 0}) {
		t.Errorf("temporal layers %d", layers)
	}
	if _, err := NewVideo("av1", 0, 1, 0); err == nil || !strings.Contains(err.Error(), "vp8, vp9, h264") {
		t.Errorf("the error for an unknown codec does not list the valid ones: %v", err)
	}
}

func TestTruncatedClipsAreRefused(t *testing.T) {
	b := pack([]clip{{{[]byte("one"), []byte("two")}, {[]byte("three")}}})
	if c, err := unpack(b); err != nil || string(c[0][1][0]) != "three" {
		t.Errorf("%q %v", c, err)
	}
	for n := range b {
		if _, err := unpack(b[:n]); err == nil {
			t.Errorf("%d of %d bytes were accepted", n, len(b))
		}
	}
}
