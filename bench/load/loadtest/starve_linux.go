package loadtest

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"

	"golang.org/x/sys/unix"
)

// busyLoop uses only shell builtins, and ends if this process is killed.
const busyLoop = `while kill -0 $PPID; do :; done`

// shareCore confines a process to the first of its cores, and starts busy loops on that core. release undoes both.
func shareCore(pid, loops int) (release func(), err error) {
	var all, one unix.CPUSet
	if err := unix.SchedGetaffinity(pid, &all); err != nil {
		return nil, fmt.Errorf("reading the node's CPU affinity: %w", err)
	}
	core := 0
	for !all.IsSet(core) {
		core++
	}
	one.Set(core)
	var running []*exec.Cmd
	release = func() {
		for _, cmd := range running {
			_ = cmd.Process.Kill()
		}
		_ = setAffinity(pid, &all) // another fault may have ended the node
		for _, cmd := range running {
			_ = cmd.Wait()
		}
	}
	for err = setAffinity(pid, &one); err == nil && len(running) < loops; {
		cmd := exec.Command("sh", "-c", busyLoop)
		if err = cmd.Start(); err == nil {
			running = append(running, cmd)
			err = setAffinity(cmd.Process.Pid, &one)
		}
	}
	if err != nil {
		release()
		return nil, err
	}
	return release, nil
}

// setAffinity sets the cores of all threads of a process. New threads inherit them.
func setAffinity(pid int, cores *unix.CPUSet) error {
	threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
	if err != nil {
		return err
	}
	for _, thread := range threads {
		id, _ := strconv.Atoi(thread.Name()) // the kernel lists only numbers
		if err := unix.SchedSetaffinity(id, cores); err != nil && !errors.Is(err, unix.ESRCH) {
			return fmt.Errorf("setting the CPU affinity: %w", err)
		}
	}
	return nil
}
