package transcribe

import (
	"context"
	"errors"
	"time"

	"maille/node/transcribe/asr"
	"maille/node/transcribe/engine"
)

// The speech engine makes subtitles from short windows. A stored utterance then stays in the queue for a second pass,
// which makes fewer errors and finds the speakers. That pass takes a passage: consecutive utterances of one track. It
// runs in the engine's background lane, like the rest of a transcript's backlog.

// passagePause is the silence that ends a passage. A speaker who looks for a word pauses for less.
const passagePause = 4 * time.Second

// errSecondPass is the outcome of a request that has completed the subtitles of a stored utterance.
var errSecondPass = errors.New("the transcript needs a second pass")

// secondPasser is implemented by engine.Engine.
type secondPasser interface {
	TranscribePassage(context.Context, []asr.Request) ([]asr.Result, error)
}

// nextBackground returns the oldest complete passage of the backlog if the background lane is free, or nil.
func (q *queue) nextBackground(now time.Time) batch {
	if !q.hasBackground || q.backgroundBusy {
		return nil
	}
	growing := make(map[string]bool) // by track
	for i, first := range q.utterances {
		if growing[first.track] || !first.late(now) || !q.ready(&first.ticket, now) {
			continue
		}
		b, complete := passageOf(first, q.utterances[i+1:], now)
		if !complete {
			growing[first.track] = true
			continue
		}
		for _, u := range b {
			u.attempts++
			u.sending, u.live, u.background = true, false, true
		}
		first.lane.lastSent, q.backgroundBusy = now, true
		return b
	}
	return nil
}

// passageOf returns the passage that an utterance starts, and whether no further one can join it.
func passageOf(first *utterance, later []*utterance, now time.Time) (b batch, complete bool) {
	b, length := batch{first}, first.length
	if first.separate {
		return b, true
	}
	for _, u := range later {
		if u.track != first.track || u.lane != first.lane {
			continue
		}
		length += u.length
		switch {
		case length > engine.MaxAudio, !u.stored, u.separate, u.start.Sub(b[len(b)-1].ended) >= passagePause:
			return b, true
		case u.sending || !u.late(now): // its subtitles come first
			return b, false
		case !sameLanguage(first, u):
			return b, true
		}
		b = append(b, u)
	}
	return b, b[len(b)-1].age(now) >= passagePause
}

// sameLanguage is false in doubt, because the engine would translate an utterance into the language of its passage.
func sameLanguage(a, b *utterance) bool {
	if a.subtitled && b.subtitled {
		return a.subtitles.Language == b.subtitles.Language
	}
	return a.language != "" && a.language == b.language
}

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
