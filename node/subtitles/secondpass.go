package subtitles

import (
	"context"
	"errors"

	"maille/node/subtitles/asr"
)

// The speech engine makes subtitles from short windows. A stored utterance then stays in the queue for a second pass,
// which makes fewer errors and finds the speakers. That pass takes a passage: consecutive utterances of one track. It
// runs in the engine's background lane, like the rest of a transcript's backlog.

// errSecondPass is the outcome of a request that has completed the subtitles of a stored utterance.
var errSecondPass = errors.New("the transcript needs a second pass")

// secondPasser is implemented by engine.Engine.
type secondPasser interface {
	TranscribePassage(context.Context, []asr.Request) ([]asr.Result, error)
}

// subtitled reports whether the first pass is complete.
func (u *utterance) subtitled() bool { return u.subtitles.Progress != nil }

// secondPass takes the audio of each utterance.
func (r *recognizer) secondPass(ctx context.Context, b batch, clips [][]int16) (map[*utterance]asr.Result, error) {
	requests := make([]asr.Request, len(b))
	for i, u := range b {
		requests[i] = u.request(clips[i], u.duration())
		requests[i].VoicePrints = u.shared || r.service.cfg.Diarize
	}
	parts, err := r.engine.TranscribePassage(ctx, requests)
	results := make(map[*utterance]asr.Result)
	for i, part := range parts {
		results[b[i]] = part
	}
	return results, err
}
