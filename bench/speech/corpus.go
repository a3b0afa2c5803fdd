package main

import (
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"

	"maille/node/sip/dsp"
)

// Asterisk's prompts, recorded by Allison Smith (English) and June Wallack (French), are licensed under CC BY-SA 3.0.
const (
	textsPath = "/usr/share/doc/asterisk-core-sounds-%[1]s/core-sounds-%[1]s.txt.gz"
	soundPath = "/usr/share/asterisk/sounds/%s/%s.g722"
	// speechRate is the sample rate of G.722 and of Whisper, in Hz.
	speechRate = 16000
	// A sentence has at least minWords, and its file at most maxSoundSize bytes (6 s).
	minWords     = 8
	maxSoundSize = 48000
)

type sentence struct {
	file, text string
	pcm        []int16 // at speechRate
	packets    []packet
}

// packet is 20 ms of Opus. With DTX, its payload is empty.
type packet struct {
	payload []byte
	level   uint8 // -dBov
}

// loadSentences returns n prompts, evenly spread over those without digits or annotations.
func loadSentences(language string, n int) ([]sentence, error) {
	texts, err := exec.Command("zcat", fmt.Sprintf(textsPath, language)).Output()
	var all []sentence
	for line := range strings.Lines(string(texts)) {
		name, text, _ := strings.Cut(strings.TrimSpace(line), ": ")
		file := fmt.Sprintf(soundPath, language, name)
		if info, err := os.Stat(file); err == nil && info.Size() <= maxSoundSize && len(words(text)) >= minWords && !strings.ContainsAny(text, "0123456789[(<") {
			all = append(all, sentence{file: file, text: text})
		}
	}
	if err != nil || len(all) < n {
		return nil, fmt.Errorf("found %d of %d sentences; install Debian's asterisk-core-sounds-%[3]s and asterisk-core-sounds-%[3]s-g722", len(all), n, language)
	}
	chosen := make([]sentence, n)
	for i := range chosen {
		s := all[i*len(all)/n]
		if s.pcm, err = render(speechRate, "-i", s.file); err != nil {
			return nil, err
		}
		if s.packets, err = encode("-i", s.file); err != nil {
			return nil, err
		}
		chosen[i] = s
	}
	return chosen, nil
}

// render returns the samples of an ffmpeg input.
func render(rate int, input ...string) ([]int16, error) {
	data, err := exec.Command("ffmpeg", slices.Concat(input, []string{"-ac", "1", "-ar", strconv.Itoa(rate), "-f", "s16le", "-"})...).Output()
	if err != nil {
		return nil, fmt.Errorf("ffmpeg %s: %w", input, err)
	}
	pcm := make([]int16, len(data)/2)
	_, err = binary.Decode(data, binary.LittleEndian, pcm)
	return pcm, err
}

// encode returns the packets of an ffmpeg input.
func encode(input ...string) ([]packet, error) {
	pcm, err := render(dsp.Rate, input...)
	if err != nil {
		return nil, err
	}
	return encodePCM(pcm)
}

func encodePCM(pcm []int16) (packets []packet, err error) {
	encoder, err := dsp.NewEncoder(dsp.Opus)
	var detector dsp.Detector
	for frame := new(dsp.Frame); err == nil && dsp.Clip(pcm).Frame(len(packets), frame); {
		var p packet
		p.level, _ = detector.Measure(frame)
		p.payload, err = encoder.Encode(nil, frame)
		packets = append(packets, p)
	}
	return packets, err
}
