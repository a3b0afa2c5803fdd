//go:build !linux

package plan

import "os/exec"

func onSmallDisk(*exec.Cmd, string) {} // never called, because WAN emulation requires Linux
