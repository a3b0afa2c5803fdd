package subtitles

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"maille/node/models/endpoint"
	"maille/node/subtitles/asr"
	"maille/node/subtitles/speechqueue"
	"maille/node/util/languages"
	"maille/node/util/redact"
	transcribepb "maille/proto/transcribe"
	"maille/relay/fault"
)

const (
	// DefaultConcurrency is the default of transcribe.concurrency.
	DefaultConcurrency = 16
	// requestTimeout allows for a server without a GPU that has a few long utterances ahead of this one.
	requestTimeout = 90 * time.Second
)

// recognizer sends this node's utterances to one speech server.
type recognizer struct {
	service *Service
	name    string // the redacted URL, or engineName
	client  asr.Client
	engine  secondPasser  // nil for a speech server
	wake    chan struct{} // capacity 1

	mu         sync.Mutex // guards the fields below, with the queue's tickets and rooms
	queue      *speechqueue.Queue
	utterances map[*speechqueue.Ticket]*utterance // of the tickets in queue
}

// batch is the utterances of one request, oldest first. They are of the same track.
type batch []*utterance

func (s *Service) newRecognizer(url string) (*recognizer, error) {
	if url == engineName {
		return s.newEngineRecognizer(), nil
	}
	o := speechOptions(s.deps.Config, url)
	o.Dial = s.dial
	client, err := asr.New(o)
	if err != nil {
		return nil, err
	}
	if s.cfg.Diarize && client.Streaming() {
		s.deps.Log.Warn("transcribe.diarize has no effect, because a streaming speech server does not label speakers")
	}
	return &recognizer{
		service: s, name: redact.URL(url), client: client, wake: make(chan struct{}, 1),
		queue: speechqueue.New(speechqueue.Server{
			Concurrency: int(cmp.Or(s.cfg.Concurrency, DefaultConcurrency)),
			Streaming:   client.Streaming(), Previews: !client.Streaming() && !s.cfg.WholeUtterances,
			Merges: !client.Streaming() && !s.cfg.Diarize, MergePause: asr.JoinPause,
		}),
		utterances: make(map[*speechqueue.Ticket]*utterance),
	}, nil
}

// update changes the queue and wakes run.
func (r *recognizer) update(change func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change()
	wakeUp(r.wake)
}

func (r *recognizer) add(u *utterance, queued speechqueue.Utterance) {
	r.update(func() {
		u.ticket = r.queue.Add(queued)
		r.utterances[u.ticket] = u
	})
}

func (r *recognizer) end(u *utterance) { r.update(func() { u.ticket.End(u.duration(), time.Now()) }) }

func (r *recognizer) revoke(room *speechqueue.Room) { r.update(room.Revoke) }

// showing reports whether an utterance's text can still be shown and, if it has any, whether speech was skipped before
// it.
func (r *recognizer) showing(u *utterance, hasText bool, now time.Time) (awaited, skipped bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	awaited = u.ticket.Awaited(now)
	if !awaited || !hasText {
		return awaited, false
	}
	return true, u.ticket.Room.TakeSkipped()
}

// state also returns the room's last failure.
func (r *recognizer) state(room *speechqueue.Room) (transcribepb.Health_State, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return room.Health(time.Now())
}

// storing reports whether a transcript is waiting for this server.
func (r *recognizer) storing() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for t := range r.utterances {
		if t.Stored {
			return true
		}
	}
	return false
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
	plan := r.queue.Plan(now)
	for _, request := range plan.Requests { // first, so that a panic in retire cannot leak their capacity
		r.start(request)
	}
	for _, t := range plan.Expired {
		r.retire(r.utterances[t], outcomeExpired)
	}
	for _, t := range plan.Evicted {
		r.retire(r.utterances[t], outcomeQueueFull)
	}
	return len(r.utterances) > 0
}

// start sends a request in the background. The caller holds mu.
func (r *recognizer) start(request *speechqueue.Request) {
	var b batch
	for _, t := range request.Tickets {
		b = append(b, r.utterances[t])
	}
	r.service.unit.Go(&r.service.workers, func() {
		if request.Kind == speechqueue.Preview {
			r.preview(request, b[0])
		} else {
			r.attempt(request, b)
		}
	})
}

// retire takes an utterance that has left the queue. The caller holds mu.
func (r *recognizer) retire(u *utterance, outcome string) {
	delete(r.utterances, u.ticket)
	if u.subtitled() && outcome != outcomeTranscribed { // the second pass has failed
		u.record(transcribepb.Utterance_TRANSCRIBED, u.subtitles, nil)
	}
	r.service.metrics.utterances.WithLabelValues(outcome).Inc()
	u.journal.Release()
}

func (r *recognizer) attempt(request *speechqueue.Request, b batch) {
	metrics := r.service.metrics
	outcomes, err := slices.Repeat([]string{outcomeRejected}, len(b)), fault.ErrPanic // until transcribe returns
	defer r.update(func() {
		now := time.Now()
		if errors.Is(err, errSecondPass) {
			metrics.latency.Observe(b[0].ticket.Age(now).Seconds())
		}
		removed := r.queue.Done(request, resultOf(err, b[0].subtitles.Language), now)
		if !removed {
			return
		}
		for i, u := range b {
			if !u.subtitled() && (outcomes[i] == outcomeTranscribed || outcomes[i] == outcomeLate) {
				metrics.latency.Observe(u.ticket.Age(now).Seconds())
			}
			r.retire(u, outcomes[i])
		}
	})

	ctx, cancel := context.WithTimeout(r.service.ctx, requestTimeout)
	defer cancel()
	results, err := r.transcribe(ctx, request.Kind, b)
	if err != nil && !errors.Is(err, errCrosstalk) {
		metrics.failures.Inc()
		return
	}
	for i, u := range b {
		result, own := results[u]
		if !own {
			outcomes[i] = outcomeCrosstalk
			u.record(transcribepb.Utterance_TRANSCRIBED, result, nil)
			continue
		}
		if result.Progress != nil && u.stored() { // such a client gets no merged requests
			u.progress, u.subtitles, err = result.Progress, result, errSecondPass
			u.show(u.phrases.Commit(result.Text()), result.Language)
			u.record(transcribepb.Utterance_ENDED, result, nil) // in case this node fails before the second pass
			return
		}
		metrics.audio.Add(u.duration().Seconds())
		result, outcomes[i] = u.withShown(result), outcomeLate
		inTime := u.show(u.phrases.Commit(result.Text()), result.Language)
		if inTime || u.subtitled() {
			outcomes[i] = outcomeTranscribed
		}
		u.record(transcribepb.Utterance_TRANSCRIBED, result, r.identifyVoices(ctx, u, result))
	}
}

// resultOf translates the error of a request for the queue. language is that of a first pass.
func resultOf(err error, language string) speechqueue.Result {
	switch {
	case err == nil:
		return speechqueue.Result{Outcome: speechqueue.Answered}
	case errors.Is(err, errSecondPass):
		return speechqueue.Result{Outcome: speechqueue.FirstPass, Language: language}
	case errors.Is(err, errCrosstalk):
		return speechqueue.Result{Outcome: speechqueue.Discarded}
	case errors.Is(err, asr.ErrRejected):
		return speechqueue.Result{Outcome: speechqueue.Rejected, Err: err, RetryAfter: endpoint.RetryAfter(err)}
	}
	return speechqueue.Result{Outcome: speechqueue.Failed, Err: err, RetryAfter: endpoint.RetryAfter(err)}
}

// request asks for the text of audio that ends with this utterance, and contains speech of the given length.
func (u *utterance) request(pcm []int16, length time.Duration) asr.Request {
	return asr.Request{
		Audio: asr.Whole(pcm), Prompt: u.prompt, Language: u.speaker.language(u.language, length, time.Now()),
		Assumed: u.speaker.fixedLanguage(u.language) == "", Progress: u.progress,
	}
}

var errCrosstalk = errors.New("another microphone has the same speech")

// transcribe returns the results of the utterances that are not crosstalk, or errCrosstalk if all are.
func (r *recognizer) transcribe(
	ctx context.Context, kind speechqueue.Kind, b batch,
) (map[*utterance]asr.Result, error) {
	if r.client.Streaming() {
		return r.stream(ctx, b[0])
	}
	var own batch
	var clips [][]int16
	var length time.Duration
	for _, u := range b {
		if pcm := u.ownSpeech(); pcm != nil {
			own, clips, length = append(own, u), append(clips, pcm), length+u.duration()
		}
	}
	if own == nil {
		return nil, errCrosstalk
	}
	if kind == speechqueue.Passage {
		return r.secondPass(ctx, own, clips)
	}
	last, joined := own[len(own)-1], asr.Join(clips, r.client.SampleRate())
	request := last.request(joined.PCM, length)
	result, err := r.client.Transcribe(ctx, request)
	if err != nil {
		return nil, err
	}
	last.speaker.learn(result, result.Language != languages.Code(request.Language), length, time.Now())
	// Some servers do not say what they have detected, and the transcript needs a language for its headings.
	result.Language = cmp.Or(result.Language, languages.Code(last.speaker.language(last.language, 0, time.Now())))
	results := make(map[*utterance]asr.Result)
	for i, part := range joined.Split(result) {
		results[own[i]], own[i].spoken = part, own[max(i-1, 0)].start // words can slip into the next utterance
	}
	return results, nil
}

// stream sends the audio before crosstalk can be recognised. A streaming server always detects the language.
func (r *recognizer) stream(ctx context.Context, u *utterance) (map[*utterance]asr.Result, error) {
	result, err := r.client.Transcribe(ctx, asr.Request{
		Audio: &u.audio, Language: u.speaker.fixedLanguage(u.language), Unit: r.service.unit, Partial: u.showStreamed,
	})
	if err != nil {
		return nil, err
	}
	if u.ownSpeech() == nil {
		return nil, errCrosstalk
	}
	u.speaker.learn(result, false, u.duration(), time.Now())
	return map[*utterance]asr.Result{u: result}, nil
}

// identifyVoices is not retried, because the text is worth more than its labels.
func (r *recognizer) identifyVoices(ctx context.Context, u *utterance, result asr.Result) map[string]string {
	if !r.service.cfg.Diarize || !u.stored() || r.name == engineName {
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
