//go:build !linux

package loadtest

import (
	"errors"
	"time"
)

type syncGate struct{}

func (*syncGate) install() error      { return errors.ErrUnsupported }
func (*syncGate) pause(time.Duration) {}
func (*syncGate) close()              {}
