package dsp

import (
	"encoding/binary"
	"math"
	"strings"
	"testing"
	"time"
)

// wavTone returns a WAV file with 100 ms of a sine wave at half of full scale.
func wavTone(tag, bits, channels, rate int, extensible bool, hz float64) []byte {
	le := binary.LittleEndian
	format := le.AppendUint16(nil, uint16(tag))
	format = le.AppendUint32(le.AppendUint16(format, uint16(channels)), uint32(rate))
	format = le.AppendUint16(append(format, make([]byte, 6)...), uint16(bits))
	if extensible {
		le.PutUint16(format, wavExtensible)
		format = append(le.AppendUint16(append(format, make([]byte, 8)...), uint16(tag)), make([]byte, 14)...)
	}
	file := append(le.AppendUint32([]byte("RIFF\xff\xff\xff\xffWAVEfmt "), uint32(len(format))), format...)
	file = append(file, "LIST\x03\x00\x00\x00odd\x00data\xff\xff\xff\xff"...)
	for i := range rate / 10 * channels {
		switch v := math.Sin(2*math.Pi*hz*float64(i/channels)/float64(rate)) / 2; {
		case tag == wavALaw:
			file = append(file, toALaw(int(v*32768)))
		case tag == wavULaw:
			file = append(file, toULaw(int(v*32768)))
		case tag == wavFloat && bits == 32:
			file = le.AppendUint32(file, math.Float32bits(float32(v)))
		case tag == wavFloat:
			file = le.AppendUint64(file, math.Float64bits(v))
		case bits == 8:
			file = append(file, byte(math.Round(128+v*128)))
		default:
			file = append(file, le.AppendUint32(nil, uint32(int32(v*(1<<31))))[4-(bits+7)/8:]...)
		}
	}
	return file
}

// errorAgainstTone returns the largest difference between the middle of a clip and a sine wave.
func errorAgainstTone(c Clip, hz, amplitude float64) (worst float64) {
	for i := len(c) / 4; i < len(c)*3/4; i++ {
		worst = max(worst, math.Abs(float64(c[i])/32768-amplitude*math.Sin(2*math.Pi*hz*float64(i)/Rate)))
	}
	return worst
}

func TestWAVEncodings(t *testing.T) {
	for name, file := range map[string][]byte{
		"8 bits":            wavTone(wavPCM, 8, 1, 11000, false, 1400),
		"16 bits in stereo": wavTone(wavPCM, 16, 2, 44100, false, 1400),
		"24 bits":           wavTone(wavPCM, 24, 1, 48000, false, 1400),
		"24 bits at 96 kHz": wavTone(wavPCM, 24, 2, 96000, true, 1400),
		"32 bits":           wavTone(wavPCM, 32, 1, 88200, true, 1400),
		"float":             wavTone(wavFloat, 32, 2, 44100, true, 1400),
		"double at 192 kHz": wavTone(wavFloat, 64, 1, 192000, false, 1400),
		"A-law":             wavTone(wavALaw, 8, 1, 8000, false, 1400),
		"µ-law":             wavTone(wavULaw, 8, 1, 8000, false, 1400),
	} {
		c, err := ReadClip(file)
		if err != nil || c.Duration() != 100*time.Millisecond || errorAgainstTone(c, 1400, .5) > .02 {
			t.Errorf("%s: lasts %v, differs from the tone by %.3f, error %v", name, c.Duration(), errorAgainstTone(c, 1400, .5), err)
		}
	}
}

func TestDownsamplingDoesNotAlias(t *testing.T) {
	c, err := ReadClip(wavTone(wavPCM, 16, 1, 96000, false, 47000))
	if level := errorAgainstTone(c, 0, 0); err != nil || level > .001 {
		t.Errorf("a tone at 47 kHz leaves a peak of %.4f, error %v", level, err)
	}
}

func TestUnreadableClipNamesTheCause(t *testing.T) {
	for want, file := range map[string][]byte{
		"not a WAV or Ogg Opus":  []byte("ID3\x04 and the rest of an MP3 file"),
		"does not contain Opus":  []byte("OggS\x00"),
		"format 0x31":            wavTone(0x31, 8, 1, 8000, false, 1400),
		"9 channels":             wavTone(wavPCM, 16, 9, 8000, false, 1400),
		"sample rate of 4000 Hz": wavTone(wavPCM, 16, 1, 4000, false, 1400),
		"ends before its audio":  wavTone(wavPCM, 16, 1, 8000, false, 1400)[:30],
		"longer than 3m0s":       append(wavTone(wavULaw, 8, 1, 8000, false, 1400), make([]byte, 180*8000)...),
	} {
		if _, err := ReadClip(file); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error is %v, want one with %q", err, want)
		}
	}
}
