package wan

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"
)

// Elevate lets unprivileged users open a Network. It re-executes the current command as root in a new user namespace
// and returns its exit code. If the process is already root, it returns immediately with ran set to false.
func Elevate(ctx context.Context) (code int, ran bool, err error) {
	if os.Geteuid() == 0 {
		return 0, false, nil
	}
	runtime.LockOSThread() // the child is killed when the thread that started it exits
	defer runtime.UnlockOSThread()
	cmd := exec.Command("/proc/self/exe", os.Args[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWUSER,
		UidMappings: []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getgid(), Size: 1}},
	}
	DieWithParent(cmd)
	if err := cmd.Start(); err != nil {
		return 0, false, fmt.Errorf("%w: this user cannot create a user namespace (%w); run as root, or test running nodes with --target", ErrUnavailable, err)
	}
	exited := make(chan struct{})
	defer close(exited)
	go func() { // returns when the child exits
		select {
		case <-ctx.Done(): // Ctrl-C reaches both processes, but kill(1) reaches only this one
			_ = cmd.Process.Signal(syscall.SIGTERM)
		case <-exited:
		}
	}()
	err = cmd.Wait()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return max(exit.ExitCode(), 1), true, nil
	}
	return 0, true, err
}
