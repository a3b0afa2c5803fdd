//go:build !linux

package loadtest

import "os/exec"

func onSmallDisk(*exec.Cmd, string) {} // never called, because WAN emulation requires Linux
