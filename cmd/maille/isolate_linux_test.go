package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

const (
	// isolationEnv tells a child process how far its isolation is. Nodes reject unknown variables that start with MAILLE_.
	isolationEnv       = "TEST_MAILLE_NAMESPACES"
	unshared, isolated = "unshared", "isolated"
	// exitNotIsolated is the exit code of a child that could not set up its namespaces. Tests exit with 0, 1 or 2.
	exitNotIsolated = 77
)

// isolate restarts the tests in their own mount and network namespaces, in which an installed node's files, its admin
// port and systemd are out of reach. It returns nil only in the isolated process.
func isolate() error {
	switch os.Getenv(isolationEnv) {
	case isolated:
		return nil
	case unshared:
		if err := errors.Join(hideInstalledNode(), enableLoopback()); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(exitNotIsolated)
		}
		return os.Setenv(isolationEnv, isolated)
	}
	cmd := exec.Command(os.Args[0], os.Args[1:]...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), isolationEnv+"="+unshared), os.Stdout, os.Stderr
	attr := &syscall.SysProcAttr{Cloneflags: unix.CLONE_NEWNS | unix.CLONE_NEWNET, Pdeathsig: unix.SIGKILL}
	if uid, gid := os.Geteuid(), os.Getegid(); uid != 0 {
		attr.Cloneflags |= unix.CLONE_NEWUSER
		attr.UidMappings = []syscall.SysProcIDMap{{ContainerID: uid, HostID: uid, Size: 1}}
		attr.GidMappings = []syscall.SysProcIDMap{{ContainerID: gid, HostID: gid, Size: 1}}
		attr.AmbientCaps = []uintptr{unix.CAP_SYS_ADMIN, unix.CAP_NET_ADMIN}
	}
	cmd.SysProcAttr = attr
	runtime.LockOSThread() // Pdeathsig fires when the parent thread exits
	defer runtime.UnlockOSThread()
	err := cmd.Run()
	if state := cmd.ProcessState; state != nil && state.ExitCode() != exitNotIsolated {
		os.Exit(state.ExitCode())
	}
	return fmt.Errorf("%w: %w", errNoIsolation, err)
}

// hideInstalledNode makes installedDirs empty if they exist, and keeps them from being created or written.
func hideInstalledNode() error {
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return fmt.Errorf("making mounts private: %w", err)
	}
	for _, dir := range installedDirs {
		parent := filepath.Dir(dir)
		err := unix.Mount(parent, parent, "", unix.MS_BIND|unix.MS_REC, "")
		if err == nil {
			err = unix.MountSetattr(unix.AT_FDCWD, parent, 0, &unix.MountAttr{Attr_set: unix.MOUNT_ATTR_RDONLY})
		}
		if err != nil {
			return fmt.Errorf("making %s read-only: %w", parent, err)
		}
	}
	for _, dir := range existing(append([]string{filepath.Dir(systemdMarker)}, installedDirs...)) {
		if err := unix.Mount("tmpfs", dir, "tmpfs", unix.MS_RDONLY, ""); err != nil {
			return fmt.Errorf("hiding %s: %w", dir, err)
		}
	}
	return nil
}

func enableLoopback() error {
	request, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	request.SetUint16(unix.IFF_UP)
	return os.NewSyscallError("enabling loopback", unix.IoctlIfreq(fd, unix.SIOCSIFFLAGS, request))
}
