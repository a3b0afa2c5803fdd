package subtitles

import (
	"context"
	"time"

	"maille/node/subtitles/speechqueue"
	"maille/relay/fault"
)

// A server that does not stream gets previews: requests for the part of an utterance that has been spoken so far. They only
// feed subtitles, and only use spare capacity. The transcript gets the text of the whole utterance, and any sentence
// that only the subtitles have.

func (r *recognizer) grown(u *utterance) { r.update(func() { u.ticket.Grow(u.duration()) }) }

func (r *recognizer) preview(request *speechqueue.Request, u *utterance) {
	err := fault.ErrPanic
	defer r.update(func() { r.queue.Done(request, resultOf(err, ""), time.Now()) })
	err = r.sendPreview(u)
}

func (r *recognizer) sendPreview(u *utterance) error {
	pcm, length := u.ownSpeech(), u.duration()
	if pcm == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(r.service.ctx, r.queue.SpareTime(length))
	defer cancel()
	request := u.request(pcm, length)
	request.Preview = true
	r.service.metrics.previews.Add(length.Seconds())
	result, err := r.client.Transcribe(ctx, request)
	switch {
	case err != nil:
	case result.Progress != nil:
		u.progress = result.Progress
		u.show(u.phrases.Commit(result.Text()), result.Language)
	default:
		u.show(u.phrases.Propose(result.Text()), result.Language)
	}
	return err
}
