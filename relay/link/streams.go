package link

import (
	"maps"
	"slices"
	"sync"
)

// streams maps handles to the streams of one direction. The receiving node assigns the handles.
type streams[S comparable] struct {
	mu       sync.RWMutex // guards the fields below
	byHandle map[uint16]S
	ended    error // why the session ended; no streams are added after that
}

// get returns the zero S if there is no stream with this handle.
func (t *streams[S]) get(handle uint32) (s S) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if handle <= 0xffff {
		s = t.byHandle[uint16(handle)]
	}
	return s
}

func (t *streams[S]) count() int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return len(t.byHandle)
}

func (t *streams[S]) all() []S {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return slices.Collect(maps.Values(t.byHandle))
}

// remove removes the stream. It returns false if the stream was already removed.
func (t *streams[S]) remove(handle uint16, s S) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byHandle[handle] != s {
		return false
	}
	delete(t.byHandle, handle)
	return true
}

// end prevents new streams from being added and returns the existing ones, which the caller must close.
func (t *streams[S]) end(err error) []S {
	t.mu.Lock()
	t.ended = err
	t.mu.Unlock()
	return t.all()
}
