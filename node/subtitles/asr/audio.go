package asr

import (
	"context"
	"sync"
	"time"
)

// Audio is a mono utterance that can be transcribed while it grows, and again after a failure. Its writer never waits
// for a server, and must limit its length. The zero value is ready to use.
type Audio struct {
	mu      sync.Mutex // guards pcm, closed and changed
	pcm     []int16
	closed  bool
	changed chan struct{} // nil unless a reader waits
}

// Whole returns closed audio. It does not copy the samples.
func Whole(pcm []int16) *Audio { return &Audio{pcm: pcm, closed: true} }

// Append copies samples to the end. It must not be called after Close.
func (a *Audio) Append(pcm []int16) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.pcm = append(a.pcm, pcm...)
	a.wake()
}

// Close marks the end of the utterance.
func (a *Audio) Close() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.closed = true
	a.wake()
}

// Len returns the number of samples so far.
func (a *Audio) Len() int { return len(a.Samples()) }

// Samples returns the samples so far. The caller must not modify them.
func (a *Audio) Samples() []int16 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.pcm
}

func (a *Audio) duration(rate int) time.Duration {
	return time.Duration(a.Len()) * time.Second / time.Duration(rate)
}

func (a *Audio) wake() {
	if a.changed != nil {
		close(a.changed)
		a.changed = nil
	}
}

// read waits for n samples at offset. It returns fewer only at the end of the utterance.
func (a *Audio) read(ctx context.Context, offset, n int) ([]int16, error) {
	for {
		pcm, changed := a.poll(offset, n)
		if changed == nil {
			return pcm, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (a *Audio) poll(offset, n int) (pcm []int16, changed <-chan struct{}) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if pcm = a.pcm[offset:]; a.closed || len(pcm) >= n {
		return pcm[:min(n, len(pcm))], nil
	}
	if a.changed == nil {
		a.changed = make(chan struct{})
	}
	return nil, a.changed
}
