package dsp

import (
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// dialling describes a DTMF signal. Levels are in dBm0, times in milliseconds.
type dialling struct {
	low, high           float64
	lowError, highError float64 // relative frequency errors
	on, off             int
	dropout             int     // length of an interruption in the middle of each tone
	noise               float64 // level of white noise; 0 for none
	echo                bool    // 20 ms later and 10 dB weaker
	fade                float64 // in dB over the length of a tone
}

func amplitude(dBm0 float64) float64 { return math.Pow(10, (dBm0-3.14)/20) } // G.711, table 1

func (s dialling) signal(digits string) []float32 {
	const ms = Rate / 1000
	out := make([]float32, 23*ms)
	for n, digit := range digits {
		i := strings.IndexRune(keypad, digit)
		low, high := dtmfFrequencies[i/keypadColumns]*(1+s.lowError), dtmfFrequencies[keypadRows+i%keypadColumns]*(1+s.highError)
		a, b, tone := amplitude(s.low), amplitude(s.high), make([]float32, (s.on+s.off)*ms+n%5*ms/2) // vary the alignment with the windows
		for k := range s.on * ms {
			at := 2 * math.Pi * float64(k) / Rate
			tone[k] = float32((a*math.Sin(low*at) + b*math.Sin(high*at+1)) * math.Exp(-s.fade/8.686*float64(k)/float64(s.on*ms)))
		}
		clear(tone[s.on*ms/2:][:s.dropout*ms])
		out = append(out, tone...)
	}
	out = append(out, make([]float32, 6*FrameSize-len(out)%FrameSize)...)
	for i := len(out) - 1; s.echo && i >= FrameSize; i-- {
		out[i] += 0.316 * out[i-FrameSize]
	}
	random := rand.New(rand.NewPCG(1, 2))
	for i := 0; s.noise != 0 && i < len(out); i += decimation {
		v := float32(random.NormFloat64() * amplitude(s.noise) / math.Sqrt2)
		for k := range decimation {
			out[i+k] += v
		}
	}
	return out
}

func detect(pcm []float32) (digits string) {
	d := toneDetector{report: func(digit byte, _ int64) { digits += string(digit) }}
	d.write(pcm, 0)
	return digits
}

func TestDTMFLimits(t *testing.T) {
	const digits = keypad + "#1155"
	for name, tc := range map[string]struct {
		dialling
		detected bool
	}{
		"shortest tone and pause":  {dialling{low: -10, high: -10, on: 40, off: 40}, true},
		"too short":                {dialling{low: -10, high: -10, on: 23, off: 40}, false},
		"loud":                     {dialling{low: -3, high: -3, on: 40, off: 40}, true},
		"quiet":                    {dialling{low: -30, high: -30, on: 40, off: 40}, true},
		"too quiet":                {dialling{low: -55, high: -55, on: 60, off: 40}, false},
		"row 8 dB stronger":        {dialling{low: -10, high: -18, on: 40, off: 40}, true},
		"column 6 dB stronger":     {dialling{low: -16, high: -10, on: 40, off: 40}, true},
		"row 12 dB stronger":       {dialling{low: -10, high: -22, on: 60, off: 40}, false},
		"column 10 dB stronger":    {dialling{low: -20, high: -10, on: 60, off: 40}, false},
		"1.5% high":                {dialling{low: -10, high: -10, lowError: 0.015, highError: 0.015, on: 40, off: 40}, true},
		"1.5% low":                 {dialling{low: -10, high: -10, lowError: -0.015, highError: -0.015, on: 40, off: 40}, true},
		"row 3.5% high":            {dialling{low: -10, high: -10, lowError: 0.035, on: 60, off: 40}, false},
		"row 3.5% low":             {dialling{low: -10, high: -10, lowError: -0.035, on: 60, off: 40}, false},
		"column 3.5% high":         {dialling{low: -10, high: -16, highError: 0.035, on: 60, off: 40}, false},
		"column 3.5% low":          {dialling{low: -10, high: -16, highError: -0.035, on: 60, off: 40}, false},
		"interrupted for 10 ms":    {dialling{low: -10, high: -10, on: 110, off: 40, dropout: 10}, true},
		"15 dB above noise":        {dialling{low: -10, high: -10, on: 40, off: 40, noise: -22}, true},
		"with an echo":             {dialling{low: -10, high: -10, on: 60, off: 60, echo: true}, true},
		"fading":                   {dialling{low: -6, high: -6, on: 200, off: 40, fade: 25}, true},
		"several limits at a time": {dialling{low: -17, high: -25, lowError: 0.015, highError: -0.015, on: 40, off: 40, noise: -40}, true},
	} {
		if got := detect(tc.signal(digits)); tc.detected && got != digits || !tc.detected && got != "" {
			t.Errorf("%s: detected %q", name, got)
		}
	}
}

// Digits survive every codec, packet loss, silence suppression and jitter.
func TestDTMFThroughPlayer(t *testing.T) {
	const digits = "1155*0#"
	pcm := dialling{low: -12, high: -10, on: 120, off: 60}.signal(digits)
	for _, c := range Codecs() {
		encoder, err := NewEncoder(c)
		if err != nil {
			t.Fatal(err)
		}
		var payloads [][]byte
		for frame := range slices.Chunk(pcm, FrameSize) {
			payload, err := encoder.Encode(nil, (*Frame)(frame))
			if err != nil {
				t.Fatal(err)
			}
			payloads = append(payloads, payload)
		}
		for _, network := range []string{"perfect", "loss", "silence suppression", "jitter"} {
			p, err := NewPlayer(c)
			if err != nil {
				t.Fatal(err)
			}
			got, seq, reportedIn, audible := "", uint16(0), -1, 0
			p.DetectDTMF(func(digit byte, now int64) { got, reportedIn = got+string(digit), int(now/int64(FrameTime)) })
			for i, payload := range payloads {
				now := int64(i) * int64(FrameTime)
				packet := Packet{Seq: seq, Timestamp: uint32(i) * c.FrameTicks(), Payload: payload, Arrived: now}
				if network == "jitter" {
					packet.Arrived -= int64(i%4) * int64(FrameTime) / 2
				}
				if network != "silence suppression" || power(pcm[i*FrameSize:][:FrameSize]) > 0 {
					if seq++; network != "loss" || i%9 != 4 { // in the middle of each tone
						p.Push(packet)
					}
				}
				var f Frame
				if p.Play(now, &f); reportedIn >= 0 && i < reportedIn+4 && power(f[:]) > 1e-4 { // the rest of the tone
					audible++
				}
			}
			if got != digits || audible > 0 {
				t.Errorf("%v, %s: detected %q, and played %d frames of their tones", c, network, got, audible)
			}
		}
	}
}

// atSpeed returns a recording at another pitch, without the frequencies below 300 Hz, which a phone line removes.
func atSpeed(pcm []float32, speed float64) []float32 {
	out := make([]float32, int(float64(len(pcm))/speed))
	var low [2]float32
	for i := range out {
		v := pcm[int(float64(i)*speed)]
		for k := range low {
			low[k] += (v - low[k]) * 2 * math.Pi * 300 / Rate
			v -= low[k]
		}
		out[i] = v
	}
	return out
}

func TestSpeechIsNotDTMF(t *testing.T) {
	files, err := filepath.Glob("../prompts/*/[cw]*.opus")
	if err != nil || len(files) == 0 {
		t.Fatalf("no recordings: %v", err)
	}
	for _, name := range files {
		file, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		clip, err := ReadClip(file)
		if err != nil {
			t.Fatal(err)
		}
		var pcm []float32
		for f := new(Frame); clip.Frame(len(pcm)/FrameSize, f); {
			pcm = append(pcm, f[:]...)
		}
		for _, speed := range []float64{0.8, 1, 1.2, 1.5} {
			if got := detect(atSpeed(pcm, speed)); got != "" {
				t.Errorf("%s at speed %v: detected %q", name, speed, got)
			}
		}
	}
}

func TestMusicAndCallTonesAreNotDTMF(t *testing.T) {
	chord := func(harmonics int, frequencies ...float64) []float32 {
		pcm := make([]float32, 3*FrameSize)
		for _, hz := range frequencies {
			for h := 1; h <= harmonics; h++ {
				for i := range pcm {
					pcm[i] += float32(0.1 / float64(h) * math.Sin(2*math.Pi*hz*float64(h*i)/Rate))
				}
			}
		}
		return pcm
	}
	note := func(n int) float64 { return 440 * math.Pow(2, float64(n)/12) }
	for low := 7; low <= 14; low++ { // every pair of notes that is near a row and a column
		for high := 17; high <= 22; high++ {
			if got := detect(chord(3, note(low), note(high))); got != "" {
				t.Errorf("%.0f Hz and %.0f Hz: detected %q", note(low), note(high), got)
			}
		}
	}
	for _, tones := range [][]float64{{425}, {350, 440}, {480, 620}, {1100}, {697}, {1336}, {697, 1800}, {697, 770, 1209}, {950, 1400, 1800}} {
		if got := detect(chord(1, tones...)); got != "" {
			t.Errorf("%v Hz: detected %q", tones, got)
		}
	}
}

func BenchmarkToneDetector(b *testing.B) {
	var d toneDetector
	for i := 0; b.Loop(); i++ {
		d.write(speech(i)[:], 0)
	}
}

func TestFourthColumn(t *testing.T) {
	for digit, row := range map[byte]float64{'a': 697, 'b': 770, 'c': 852, 'd': 941} {
		var want, got Frame
		detected := ""
		d := toneDetector{report: func(digit byte, _ int64) { detected += string(digit) }}
		for frame := range 4 {
			for k := range want {
				at := 2 * math.Pi * float64(frame*FrameSize+k) / Rate
				want[k] = float32(0.2*math.Sin(row*at) + 0.2*math.Sin(1633*at))
			}
			d.write(want[:], 0)
		}
		if detected != string(digit) {
			t.Fatalf("detected %q, want %c", detected, digit)
		}
		if DTMFTone(digit, 3, &got); got != want {
			t.Errorf("the tone of %c has other frequencies", digit)
		}
	}
}
