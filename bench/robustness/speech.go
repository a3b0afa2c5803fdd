package robustness

import (
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"

	"maille/bench/robustness/readback"
	"maille/node/sip/dsp"
)

// A speaker's audio has to survive Opus, so its counter is a pitch: word n is a tone of lowestPitch + n*pitchStep Hz.
const (
	lowestPitch, pitchStep = 300, 20
	// wordLimit keeps the pitch in the octaves in which the nodes look for vowels.
	wordLimit = 100
	// wordFrames makes a word as long as a syllable (240 ms).
	wordFrames = 12

	speechURL = "http://backend:81/v1"
	// The nodes upload 16-bit WAV files at 16 kHz.
	wavHeaderSize, wavRate = 44, 16000
)

// speak returns the Opus packets of the word that ends at the given time, if there is one.
func speak(now time.Duration) (packets [][]byte) {
	word := int(now / readback.WordInterval)
	if now%readback.WordInterval >= readback.FrameInterval || word >= wordLimit {
		return nil
	}
	encoder := must(dsp.NewEncoder(dsp.Opus))
	for i := range wordFrames {
		var frame dsp.Frame
		for j := range frame {
			sample := float64(i*dsp.FrameSize + j)
			volume := 0.3 * math.Sin(math.Pi*sample/(wordFrames*dsp.FrameSize))
			frame[j] = float32(volume * math.Sin(2*math.Pi*float64(lowestPitch+word*pitchStep)*sample/dsp.Rate))
		}
		packets = append(packets, must(encoder.Encode(nil, &frame)))
	}
	return packets
}

// recognize returns the words in 16 kHz audio. It measures the pitch of each run of loud, regular periods.
func recognize(pcm []int16) (words []string) {
	const (
		minAmplitude = math.MaxInt16 / 10
		minPeriods   = 30 // 100 ms of the lowest pitch
	)
	var crossings []float64 // upward, in samples
	flush := func() {
		if periods := len(crossings) - 1; periods >= minPeriods {
			word := (float64(periods)*wavRate/(crossings[periods]-crossings[0]) - lowestPitch) / pitchStep
			if nearest := math.Round(word); math.Abs(word-nearest) < 0.2 {
				words = append(words, readback.Word(int(nearest)))
			}
		}
		crossings = nil
	}
	for i, start := 1, 0; i < len(pcm); i++ {
		if before, after := float64(pcm[i-1]), float64(pcm[i]); before < 0 && after >= 0 {
			if slices.Max(pcm[start:i]) < minAmplitude || i-start > 2*wavRate/lowestPitch {
				flush()
			}
			crossings, start = append(crossings, float64(i)-after/(after-before)), i
		}
	}
	flush()
	return slices.Compact(words)
}

// serveSpeech is a speech server with OpenAI's API.
func serveSpeech(w http.ResponseWriter, req *http.Request) {
	var wav []byte
	file, _, err := req.FormFile("file")
	if err == nil {
		wav, err = io.ReadAll(file)
	}
	if err != nil || len(wav) < wavHeaderSize {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	pcm := make([]int16, (len(wav)-wavHeaderSize)/2)
	must(binary.Decode(wav[wavHeaderSize:], binary.LittleEndian, pcm))
	fmt.Fprintf(w, `{"text":%q}`, strings.Join(recognize(pcm), " "))
}
