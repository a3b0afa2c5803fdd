package main

import (
	"encoding/binary"
	"encoding/json"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"maille/node/subtitles/asr"
)

// instantServer stands in for a speech server that takes no time, which a real model on the browsers' CPUs cannot be. It
// answers with the words that were said during a request's audio, and keeps the utterances for the real server.
type instantServer struct {
	said timedText

	mu         sync.Mutex // guards the fields below
	origin     time.Time  // of the clip
	utterances [][]int16
	previews   []time.Duration
}

const (
	wavHeaderSize = 44
	// unstableTime is the end of a preview whose words are still wrong, as they often are with a real model.
	unstableTime = 400 * time.Millisecond
	// closingTime is how much later than its last sample an utterance is sent: the pause, less the tail.
	closingTime = 260 * time.Millisecond
)

func duration(pcm []int16) time.Duration { return time.Duration(len(pcm)) * time.Second / speechRate }

func (s *instantServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ms, err := strconv.ParseInt(r.URL.Query().Get("started"), 10, 64); err == nil {
		s.origin = time.UnixMilli(ms).Add(leadIn * time.Second)
		return
	}
	wav, file, err := r.FormFile("file")
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	pcm := make([]int16, (file.Size-wavHeaderSize)/2)
	_ = binary.Read(io.NewSectionReader(wav, wavHeaderSize, file.Size), binary.LittleEndian, pcm) // the file is in memory
	end, unstable := time.Since(s.origin), time.Duration(0)
	start := end - duration(pcm)
	if file.Filename == asr.PreviewFile {
		s.previews, unstable = append(s.previews, duration(pcm)), unstableTime
	} else {
		s.utterances, start = append(s.utterances, pcm), start-closingTime
	}
	var text []string
	for i, at := range s.said.times {
		if at > start && at <= end-unstable {
			text = append(text, s.said.words[i])
		} else if at > start && at <= end {
			text = append(text, "x"+s.said.words[i])
		}
	}
	_ = json.NewEncoder(w).Encode(map[string]string{"text": strings.Join(text, " ")})
}
