package robustness

import (
	"path"
	"slices"
	"strings"
	"sync"

	"maille/bench/robustness/readback"
	"maille/node/files"
)

const unfinishedDir = "/.unfinished/"

func isChunk(name string) bool {
	return strings.Contains(name, unfinishedDir) && path.Ext(name) == ".mkv" && !strings.HasPrefix(path.Base(name), ".")
}

func isHidden(name string) bool { return strings.Contains("/"+name, "/.") }

// isFinished reports whether a path is that of a finished recording.
func isFinished(name string) bool {
	return !isHidden(name) && slices.Contains([]string{".webm", ".ogg", ".mkv", ".mp4"}, path.Ext(name))
}

func isTranscript(name string) bool {
	return strings.Contains(name, "/"+files.Dir(mainRoom)+"/") && path.Ext(name) == ".json" && !isHidden(name)
}

// storedMedia remembers everything that the disks and the bucket have held.
type storedMedia struct {
	logf func(format string, args ...any)

	mu       sync.Mutex // guards the fields below
	versions map[string][]readback.Media
	// These are the Stored and Versions of a readback.Transcript.
	words       map[int]string
	transcripts map[string][]int
}

func newStoredMedia(logf func(format string, args ...any)) *storedMedia {
	return &storedMedia{
		logf: logf, versions: make(map[string][]readback.Media),
		words: make(map[int]string), transcripts: make(map[string][]int),
	}
}

// addWords notes the words in a journal or a transcript.
func (s *storedMedia) addWords(name string, content []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	words := readback.Words(content)
	for _, word := range words {
		s.words[word] = name
	}
	if isTranscript(name) {
		s.logf("stored %s: words %v", name, words)
		s.transcripts[name] = append(s.transcripts[name], len(words))
	}
}

// add notes the new content of a path.
func (s *storedMedia) add(name string, content []byte) {
	if isTranscript(name) {
		s.addWords(name, content)
	}
	if !isChunk(name) && !isFinished(name) {
		return
	}
	m := readback.Parse(content)
	if n := len(m.Samples); n > 0 {
		s.logf("stored %s: %d frames sent at %v-%v", name, n, m.Samples[0].Sent, m.Samples[n-1].Sent)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.versions[name] = append(s.versions[name], m)
}

// describe sets a recording's Chunks and Versions. Its files are in a directory that has its name.
func (s *storedMedia) describe(r *readback.Recording) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r.Chunks, r.Versions = make(map[readback.Counter]string), make(map[string][]readback.Media)
	for name, versions := range s.versions {
		switch {
		case isFinished(name) && strings.Contains(name, "/"+r.Name+"/"):
			r.Versions[name] = slices.Clone(versions)
		case strings.Contains(name, unfinishedDir+r.Info.EgressId):
			for _, v := range versions {
				for _, sample := range v.Samples {
					r.Chunks[sample.Counter] = name
				}
			}
		}
	}
}
