package store

import (
	"context"
	"sync"

	"google.golang.org/grpc/status"
)

// keyLock is a set of mutexes, by key, that serializes one node's transactions. The zero value is ready to use.
type keyLock struct {
	mu   sync.Mutex               // guards held
	held map[string]chan struct{} // closed on unlock
}

// lock waits until key is free. It returns a gRPC status error if ctx ends first.
func (l *keyLock) lock(ctx context.Context, key string) (unlock func(), err error) {
	for {
		released, acquired := l.tryLock(key)
		if acquired {
			return func() {
				l.mu.Lock()
				defer l.mu.Unlock()
				delete(l.held, key)
				close(released)
			}, nil
		}
		select {
		case <-released:
		case <-ctx.Done():
			return nil, status.FromContextError(ctx.Err()).Err()
		}
	}
}

func (l *keyLock) tryLock(key string) (released chan struct{}, acquired bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if released := l.held[key]; released != nil {
		return released, false
	}
	if l.held == nil {
		l.held = make(map[string]chan struct{})
	}
	l.held[key] = make(chan struct{})
	return l.held[key], true
}
