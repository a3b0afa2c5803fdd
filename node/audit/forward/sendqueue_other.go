//go:build !linux && !darwin

package forward

// sendQueueSize returns 0, because the system does not report it. A successful write is then the only confirmation.
func sendQueueSize(uintptr) (int, error) { return 0, nil }
