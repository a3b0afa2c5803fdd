package loadtest

import (
	"fmt"
	"os/exec"
	"syscall"
)

// onSmallDisk makes cmd run with a small private tmpfs mounted at dir. The mount disappears when the command exits.
func onSmallDisk(cmd *exec.Cmd, dir string) {
	const script = `mkdir -p "$0" && mount -t tmpfs -o size=%dm none "$0" && exec "$@"`
	cmd.Args = append([]string{"sh", "-c", fmt.Sprintf(script, smallDiskSize), dir, cmd.Path}, cmd.Args[1:]...)
	cmd.Path = "/bin/sh"
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS} // also makes all mounts private
}
