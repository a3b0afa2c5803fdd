package rooms

import (
	"testing"
	"time"
)

// Batches are as small as possible, provided that all clients move within the limit.
func TestBatchSize(t *testing.T) {
	for _, tt := range []struct{ limitS, clients, want int }{{25, 0, 1}, {25, 30, 1}, {25, 150, 5}, {25, 1000, 32}, {5, 150, 25}, {1, 10, 10}} {
		if got := batchSize(tt.clients, time.Duration(tt.limitS)*time.Second); got != tt.want {
			t.Errorf("%d clients in %d s: batches of %d, want %d", tt.clients, tt.limitS, got, tt.want)
		}
	}
}
