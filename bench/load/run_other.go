//go:build !linux

package load

import (
	"context"
	"errors"

	"maille/bench/load/result"
)

// Run is supported only on Linux.
func Run(context.Context, Plan, func(result.Snapshot)) (*result.Result, error) {
	return nil, errors.New("simulating participants requires Linux, which provides kernel timestamps for received packets")
}
