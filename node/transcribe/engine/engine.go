package engine

import (
	"context"
	"log/slog"
	"path/filepath"
	"sync"
	"time"

	"maille/relay/fault"
)

// The delay before a restart doubles between these limits, until the worker has answered again.
const minRestartDelay, maxRestartDelay = time.Second, time.Minute

// Engine supervises the worker, and passes it one utterance at a time. It is safe for concurrent use.
type Engine struct {
	dir    string
	log    *slog.Logger
	jobs   chan job
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

type job struct {
	pcm      []byte
	language string
	done     chan answer // capacity 1
}

type answer struct {
	words []Word
	err   error
}

// Start runs the engine that is installed in dir, until Close.
func Start(dir string, log *slog.Logger) *Engine {
	e := &Engine{dir: filepath.Join(dir, currentDir), log: log, jobs: make(chan job)}
	e.ctx, e.cancel = context.WithCancel(context.Background())
	fault.Critical(&e.wg, e.supervise)
	return e
}

// Close ends the worker.
func (e *Engine) Close() {
	e.cancel()
	e.wg.Wait()
}

// Transcribe takes little-endian samples at 16 kHz, and an ISO 639 code or "".
func (e *Engine) Transcribe(ctx context.Context, pcm []byte, language string) ([]Word, error) {
	j := job{pcm, language, make(chan answer, 1)}
	select {
	case e.jobs <- j:
		a := <-j.done
		return a.words, a.err
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-e.ctx.Done():
		return nil, e.ctx.Err()
	}
}

func (e *Engine) supervise() {
	for delay := minRestartDelay; ; delay = min(2*delay, maxRestartDelay) {
		answered, err := e.work()
		if e.ctx.Err() != nil {
			return
		}
		if answered {
			delay = minRestartDelay
		}
		e.log.Error("subtitles are interrupted", "err", err, "restart_in", delay)
		e.refuse(err, delay)
	}
}

// work runs one worker until it fails.
func (e *Engine) work() (answered bool, err error) {
	w, err := startWorker(e.ctx, e.dir)
	for err == nil {
		select {
		case <-e.ctx.Done():
			w.stop()
			return answered, e.ctx.Err()
		case j := <-e.jobs:
			var words []Word
			words, err = w.transcribe(j.pcm, j.language)
			answered = answered || err == nil
			j.done <- answer{words, err}
		}
	}
	return answered, err
}

// refuse fails all jobs for a while, so that participants learn that subtitles are down.
func (e *Engine) refuse(err error, delay time.Duration) {
	for end := time.After(delay); ; {
		select {
		case j := <-e.jobs:
			j.done <- answer{err: err}
		case <-end:
			return
		case <-e.ctx.Done():
			return
		}
	}
}
