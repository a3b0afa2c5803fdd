package recorder

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/egress/storage"
)

type failingStore struct {
	storage.Store
	err error
}

func (s failingStore) Put(context.Context, string, []byte) error { return s.err }

func TestFullDiskEndsTheRecordingQuickly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for cause, want := range map[error]time.Duration{storage.ErrFull: 3 * time.Second, storage.ErrUnavailable: storeTimeout} {
			w, start := &chunkWriter{store: failingStore{err: cause}, ctx: t.Context()}, time.Now()
			if err := w.putWithRetry(chunk{}); !errors.Is(err, cause) || time.Since(start) != want {
				t.Errorf("gave up after %v, want %v: %v", time.Since(start), want, err)
			}
		}
	})
}
