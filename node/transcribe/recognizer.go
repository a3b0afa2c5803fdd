package transcribe

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"maille/node/transcribe/asr"
	"maille/node/util/redact"
	transcribepb "maille/proto/transcribe"
	"maille/relay/fault"
)

const (
	defaultConcurrency = 16
	// requestTimeout allows for a server without a GPU that has a few long utterances ahead of this one.
	requestTimeout = 90 * time.Second
)

// recognizer sends this node's utterances to one speech server.
type recognizer struct {
	service *Service
	name    string // the redacted URL
	client  asr.Client
	wake    chan struct{} // capacity 1

	mu    sync.Mutex // guards queue, with its tickets and lanes
	queue queue
}

func (s *Service) newRecognizer(url string) (*recognizer, error) {
	o := speechOptions(s.deps.Config, url)
	o.Dial = s.dial
	client, err := asr.New(o)
	if err != nil {
		return nil, err
	}
	return &recognizer{
		service: s, name: redact.URL(url), client: client, wake: make(chan struct{}, 1),
		queue: queue{
			concurrency: int(cmp.Or(s.cfg.Concurrency, defaultConcurrency)),
			streaming:   client.Streaming(), previews: !client.Streaming() && !s.cfg.WholeUtterances,
		},
	}, nil
}

// update changes the queue and wakes run.
func (r *recognizer) update(change func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change()
	wakeUp(r.wake)
}

func (r *recognizer) add(u *utterance) {
	r.update(func() { r.queue.utterances = append(r.queue.utterances, u) })
}

func (r *recognizer) end(u *utterance) {
	r.update(func() { u.ended, u.length = time.Now(), u.duration() })
}

func (r *recognizer) revoke(l *lane) { r.update(func() { l.revoked = true }) }

func (r *recognizer) late(u *utterance, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return u.late(now)
}

// state also returns the room's last failure.
func (r *recognizer) state(l *lane) (transcribepb.Health_State, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return l.state(time.Now()), l.err
}

// storing reports whether a transcript is waiting for this server.
func (r *recognizer) storing() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.queue.utterances, func(u *utterance) bool { return u.stored })
}

func (r *recognizer) run() {
	for {
		var timeouts <-chan time.Time
		if r.dispatch(time.Now()) {
			timeouts = time.After(reconcileInterval)
		}
		select {
		case <-r.service.ctx.Done():
			return
		case <-r.wake:
		case <-timeouts:
		}
	}
}

// dispatch starts the requests that are due, and reports whether utterances remain.
func (r *recognizer) dispatch(now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, u := range r.queue.expire(now) {
		r.retire(u, outcomeExpired)
	}
	for u := r.queue.evict(); u != nil; u = r.queue.evict() {
		r.retire(u, outcomeQueueFull)
	}
	for u := r.queue.next(now); u != nil; u = r.queue.next(now) {
		r.service.unit.Go(&r.service.workers, func() { r.attempt(u) })
	}
	for u := r.queue.nextPreview(now); u != nil; u = r.queue.nextPreview(now) {
		r.service.unit.Go(&r.service.workers, func() { r.preview(u) })
	}
	return len(r.queue.utterances) > 0
}

func (r *recognizer) retire(u *utterance, outcome string) {
	r.service.metrics.utterances.WithLabelValues(outcome).Inc()
	u.replica.release()
}

func (r *recognizer) attempt(u *utterance) {
	metrics := r.service.metrics
	outcome, err := outcomeRejected, fault.ErrPanic // until transcribe returns
	defer r.update(func() {
		now := time.Now()
		if err == nil {
			metrics.latency.Observe(u.age(now).Seconds())
		}
		if !r.queue.done(u, err, now) {
			r.retire(u, outcome)
		}
	})

	ctx, cancel := context.WithTimeout(r.service.ctx, requestTimeout)
	defer cancel()
	result, err := r.transcribe(ctx, u)
	switch {
	case errors.Is(err, errCrosstalk):
		outcome = outcomeCrosstalk
		u.record(transcribepb.Utterance_TRANSCRIBED, asr.Result{}, nil)
	case err != nil:
		metrics.failures.Inc()
	default:
		metrics.audio.Add(u.duration().Seconds())
		u.speaker.learn(result, u.duration())
		if outcome = outcomeLate; u.show(u.phrases.Commit(textOf(result)), result.Language) {
			outcome = outcomeTranscribed
		}
		u.record(transcribepb.Utterance_TRANSCRIBED, result, r.identifyVoices(ctx, u, result))
	}
}

var errCrosstalk = errors.New("another microphone has the same speech")

func (r *recognizer) transcribe(ctx context.Context, u *utterance) (asr.Result, error) {
	if r.client.Streaming() { // it gets the audio before crosstalk can be recognised, and always detects the language
		language := u.speaker.language(u.language, detectionDuration)
		result, err := r.client.Transcribe(ctx, asr.Request{Audio: &u.audio, Language: language, Unit: r.service.unit, Partial: u.showStreamed})
		if err == nil && u.ownSpeech() == nil {
			err = errCrosstalk
		}
		return result, err
	}
	pcm := u.ownSpeech()
	if pcm == nil {
		return asr.Result{}, errCrosstalk
	}
	return r.client.Transcribe(ctx, asr.Request{Audio: asr.Whole(pcm), Language: u.speaker.language(u.language, u.duration())})
}

// identifyVoices is not retried, because the text is worth more than its labels.
func (r *recognizer) identifyVoices(ctx context.Context, u *utterance, result asr.Result) map[string]string {
	if !r.service.cfg.Diarize || !u.stored {
		return nil
	}
	ids, err := u.speaker.identify(u.audio.Samples(), result.Segments, func(pcm []int16) ([]asr.Segment, error) {
		compared, err := r.client.Transcribe(ctx, asr.Request{Audio: asr.Whole(pcm), Language: result.Language})
		return compared.Segments, err
	})
	if err != nil {
		r.service.metrics.failures.Inc()
	}
	return ids
}
