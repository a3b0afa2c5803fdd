// Package asr has the clients for automatic speech recognition servers. Each call transcribes one utterance. Queues,
// deadlines and retries are up to the caller.
package asr

import (
	"context"
	"fmt"
	"strings"
	"time"

	"maille/node/models/endpoint"
	"maille/relay/fault"
)

// The supported APIs.
const (
	OpenAI   = "openai"   // POST audio/transcriptions
	Kyutai   = "kyutai"   // moshi-server's streaming WebSocket
	Realtime = "realtime" // vLLM's streaming WebSocket
)

// ErrRejected matches the errors of requests that would fail again if they were retried.
var ErrRejected = endpoint.ErrRejected

// Options describes a server.
type Options struct {
	// API defaults to OpenAI.
	API string
	// URL is the API's base, such as http://localhost:8080/v1 or ws://localhost:8080.
	URL, Key, Model string
	// Diarize asks an OpenAI-compatible server to label the speakers.
	Diarize bool
	Dial    endpoint.Dialer
	Proxy   string // the setting outbound_proxy
}

// Client is safe for concurrent use.
type Client interface {
	// SampleRate is the rate that the audio must have, in Hz.
	SampleRate() int
	// Streaming reports whether Transcribe makes progress before the audio is closed.
	Streaming() bool
	// Transcribe returns when the audio is closed and the server has processed it, or on the first error.
	Transcribe(ctx context.Context, r Request) (Result, error)
	// Close closes the idle connections.
	Close()
}

// Request is an utterance to transcribe.
type Request struct {
	Audio *Audio
	// Language is a BCP 47 tag, or empty to let the server detect it. Streaming servers always detect it.
	Language string
	// Assumed means that nobody has chosen Language. A client that detects the language at no cost may overrule it.
	Assumed bool
	// VoicePrints asks the speech engine for Segment.Print. Other clients ignore it.
	VoicePrints bool
	// Prompt lists words whose spelling the server should prefer, separated by commas. Only some servers use it.
	Prompt string
	// Preview marks the start of an unfinished utterance, which needs no speaker labels.
	Preview bool
	// Progress is that of the utterance's previous result.
	Progress any
	// Partial, unless nil, receives the whole text so far from a streaming client, on the caller's goroutine.
	Partial func(text string)
	// Unit owns the goroutine that a streaming client runs during the call. If it is nil, a panic ends the process.
	Unit *fault.Unit
}

// Result is the text of an utterance.
type Result struct {
	// Language is an ISO 639 code, or empty if it is unknown.
	Language string
	// Segments has one element for each speaker turn, and none if the audio contained no speech.
	Segments []Segment
	// Progress is nil unless the client works incrementally. The text then only grows from one result to the next, and
	// is good enough for subtitles. A second pass gives a better one.
	Progress any

	marks []mark // in order; empty without timestamps
}

// Text returns the text of all segments.
func (r Result) Text() string {
	var parts []string
	for _, s := range r.Segments {
		if !s.Missing {
			parts = append(parts, s.Text)
		}
	}
	return strings.Join(parts, " ")
}

// Segment is what one speaker said. Its strings have passed through document.Line.
type Segment struct {
	// Start and End are offsets in the audio.
	Start, End time.Duration
	// Speaker is the server's label, which only holds within this result.
	Speaker, Text string
	// Missing marks speech that was detected, but not understood. It has no text.
	Missing bool
	Print   *VoicePrint // nil unless it was asked for
}

// VoicePrint describes the voice of a segment. It is personal data.
type VoicePrint struct {
	// Embedding is a direction, with 4 bits for each dimension. It is empty if the segment is too short.
	Embedding []byte
	// Duration is the speech from which it was computed.
	Duration time.Duration
	// Speaker is the same for the segments of one result that seem to have the same speaker.
	Speaker uint32
}

// New returns a client. It does not connect.
func New(o Options) (Client, error) {
	switch o.API {
	case OpenAI, "":
		return newOpenAI(o)
	case Kyutai:
		return newKyutai(o)
	case Realtime:
		return newRealtime(o)
	}
	return nil, fmt.Errorf("unknown speech API %q; use %s, %s or %s", o.API, OpenAI, Kyutai, Realtime)
}
