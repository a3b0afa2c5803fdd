//go:build !linux

package load

import (
	"context"
	"errors"
	"time"

	"maille/bench/load/result"
)

var errNotLinux = errors.New("simulating participants requires Linux, which provides kernel timestamps for received packets")

// Run is supported only on Linux.
func Run(context.Context, Plan, Hooks) (*result.Result, error) {
	return nil, errNotLinux
}

// Meetings is supported only on Linux.
type Meetings struct{}

func StartMeetings(Plan) (*Meetings, error) { return nil, errNotLinux }

func (*Meetings) Grow(context.Context, int, time.Duration) error { return errNotLinux }

func (*Meetings) Measure(context.Context, time.Duration) (*result.Window, error) {
	return nil, errNotLinux
}

func (*Meetings) Close() {}
