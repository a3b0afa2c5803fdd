package store

import (
	"context"
	"sync"

	"google.golang.org/grpc/status"
)

// KeyLock is a set of mutexes, by key, that serializes the reads and commits of an entry on one node. The
// zero value is ready to use.
type KeyLock struct {
	mu   sync.Mutex               // guards held
	held map[string]chan struct{} // closed on unlock
}

// Lock waits until key is free. It returns a gRPC status error if ctx ends first.
func (l *KeyLock) Lock(ctx context.Context, key string) (unlock func(), err error) {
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

func (l *KeyLock) tryLock(key string) (released chan struct{}, acquired bool) {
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
