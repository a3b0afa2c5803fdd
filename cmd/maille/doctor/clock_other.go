//go:build !linux

package doctor

import "errors"

// ClockSynchronised is implemented only on Linux.
func ClockSynchronised() (bool, error) { return false, errors.ErrUnsupported }
