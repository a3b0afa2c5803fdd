//go:build !linux

package main

import "time"

// notify does nothing, because systemd only exists on Linux.
func notify(...string) error { return nil }

func extend(time.Duration) string { return "" }
