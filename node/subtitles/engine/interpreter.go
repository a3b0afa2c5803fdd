package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"maille/node/models/installer"
)

const installPython = "Debian: apt-get install python3; RHEL 9: dnf install python3.12"

// describeTimeout skips an interpreter that hangs, for example on a dead network file system.
const describeTimeout = 30 * time.Second

// interpreter is a Python on this machine.
type interpreter struct {
	platform, version string
	// path is the executable, and prefix the root of the standard library. Both are free of symbolic links.
	path, prefix string
	// libc is "glibc 2.36", for example, or empty for another C library.
	libc string
	// unreachable says why the service cannot run it, if so.
	unreachable error
}

const describeScript = `
import os, sys
try:
    libc = os.confstr("CS_GNU_LIBC_VERSION") or ""
except (OSError, ValueError):
    libc = ""
print("%d.%d" % sys.version_info[:2], os.path.realpath(sys.executable), os.path.realpath(sys.base_prefix), libc,
      sep="\n")
`

// findPythons yields the machine's interpreters, the distribution's default first.
func findPythons(ctx context.Context) iter.Seq[interpreter] {
	names := []string{"/usr/bin/python3"}
	for _, dir := range []string{"", "/usr/bin/", "/usr/local/bin/"} { // pyenv's shims can hide these in PATH
		for _, version := range []string{"3", "3.14", "3.13", "3.12", "3.11"} {
			names = append(names, dir+"python"+version)
		}
	}
	return func(yield func(interpreter) bool) {
		for _, name := range names {
			python, ok := describePython(ctx, name)
			if ok && !yield(python) {
				return
			}
		}
	}
}

func describePython(ctx context.Context, name string) (interpreter, bool) {
	ctx, cancel := context.WithTimeout(ctx, describeTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, name, "-I", "-c", describeScript)
	cmd.WaitDelay = time.Second
	text, err := cmd.Output()
	lines := strings.Split(string(text), "\n")
	if err != nil || len(lines) < 4 || lines[0] == "" {
		return interpreter{}, false
	}
	return interpreter{
		platform: installer.Platform, version: lines[0], path: lines[1], prefix: lines[2], libc: lines[3],
	}, true
}

// choosePython returns the first interpreter that can load the wheels, and prefers one that checkReach accepts.
func choosePython(all iter.Seq[interpreter], checkReach func(interpreter) error) (interpreter, error) {
	var fallback *interpreter
	var libcErr error
	var found string
	for python := range all {
		pins, err := pinsFor(python.platform, python.version)
		if err != nil {
			found = cmp.Or(found, fmt.Sprintf(", and %s is version %s", python.path, python.version))
			continue
		}
		if err := checkLibc(python, pins); err != nil {
			libcErr = cmp.Or(libcErr, err)
			continue
		}
		python.unreachable = checkReach(python)
		if python.unreachable == nil {
			return python, nil
		}
		fallback = cmp.Or(fallback, &python)
	}
	if fallback != nil {
		return *fallback, nil
	}
	return interpreter{}, cmp.Or(libcErr, fmt.Errorf("the speech engine needs Python 3.11 to 3.14%s; "+
		"install it (%s), and run this command again", found, installPython))
}

// manylinuxTag names a version of glibc with which a wheel works (PEP 600). The oldest comes first in a file name.
var manylinuxTag = regexp.MustCompile(`manylinux_2_(\d+)_`)

func checkLibc(python interpreter, pins []installer.Pin) error {
	needed := 0
	for _, p := range pins {
		if tag := manylinuxTag.FindStringSubmatch(p.Name()); tag != nil {
			minor, _ := strconv.Atoi(tag[1]) // the pattern matched digits
			needed = max(needed, minor)
		}
	}
	var major, minor int
	_, _ = fmt.Sscanf(python.libc, "glibc %d.%d", &major, &minor) // another library counts as version 0.0
	if needed == 0 || slices.Compare([]int{major, minor}, []int{2, needed}) >= 0 {
		return nil
	}
	return fmt.Errorf("the speech engine needs glibc 2.%d or later, and %s uses %s; use maille's container image or "+
		"another distribution, or set transcribe.url to a speech server", needed, python.path,
		cmp.Or(python.libc, "another C library, such as Alpine's musl"))
}

// checkPython returns a function that says why the systemd service cannot run an interpreter. check is
// installer.Sandbox.CheckCommand.
func checkPython(ctx context.Context, check func(context.Context, string, ...string) error) func(interpreter) error {
	return func(python interpreter) error {
		if err := check(ctx, python.prefix, python.path, "-I", "-S", "-c", "import os"); err != nil {
			return fmt.Errorf("the systemd service cannot run %s, because %w; install your distribution's Python "+
				"(%s), and run this command again", python.path, err, installPython)
		}
		return nil
	}
}

// testLibraries finds what no check before it can see, such as a missing libstdc++, an incomplete standard library or a
// noexec mount. It runs Python as the worker does.
func testLibraries(ctx context.Context, python string, pins []installer.Pin, from, to string) error {
	const script, imports = "imports.py", "import json, unicodedata, numpy, onnx, onnxruntime\n"
	library := filepath.Join(to, libraryDir)
	if err := os.MkdirAll(library, 0o755); err != nil {
		return err
	}
	err := errors.Join(os.Symlink(python, filepath.Join(to, pythonLink)),
		os.WriteFile(filepath.Join(library, script), []byte(imports), 0o644))
	for _, p := range wheels(pins) {
		err = errors.Join(err, unzip(filepath.Join(from, p.Name()), library))
	}
	if err != nil {
		return err
	}
	output, err := command(ctx, to, script).CombinedOutput()
	if err != nil {
		reason := cmp.Or(installer.FinalLine(string(output)), err.Error())
		return fmt.Errorf("%s cannot load the engine's libraries (%s); %s", python, reason,
			libraryAdvice(runtime.GOOS, string(output)))
	}
	return nil
}

func libraryAdvice(system, output string) string {
	switch {
	case strings.Contains(output, "failed to map segment"):
		return "choose a directory on a file system without the noexec option with --dir"
	case strings.Contains(output, "libstdc++"):
		return "install the C++ library (Debian: apt-get install libstdc++6; RHEL: dnf install libstdc++)"
	case system != "linux":
		return "upgrade the system and Python, or set transcribe.url to a speech server"
	}
	return "install your distribution's complete Python (" + installPython + ")"
}
