// Package pause provides a sleep that ends with its context.
package pause

import (
	"context"
	"time"
)

// For waits for d, or until ctx is done. It reports whether ctx is still active.
func For(ctx context.Context, d time.Duration) bool {
	if d > 0 {
		timer := time.NewTimer(d)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-ctx.Done():
		}
	}
	return ctx.Err() == nil
}
