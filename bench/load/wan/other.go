//go:build !linux

package wan

import (
	"context"
	"fmt"
	"os/exec"
	"runtime"
)

type loop struct{}

func startLoop(*router, []*Region) (*loop, error) { return new(loop), nil }
func (*loop) close()                              {}
func (*loop) load() Load                          { return Load{} }

func enter(*Region) (int, error) {
	return -1, fmt.Errorf("%w: it requires Linux, not %s; test running nodes with --target", ErrUnavailable, runtime.GOOS)
}

func onMainThread() bool { return false }
func closeFile(int)      {}

// DieWithParent does nothing: this system cannot kill a process when its parent dies.
func DieWithParent(*exec.Cmd) {}

// Elevate does nothing, because Open fails on this system for every user.
func Elevate(context.Context) (code int, ran bool, err error) { return 0, false, nil }
