package engine

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"maille/node/models/installer"
)

// expectText fails unless got, such as an error, contains want. An empty want stands for nil.
func expectText(t *testing.T, what string, got any, want string) {
	t.Helper()
	if (got == nil) != (want == "") || !strings.Contains(fmt.Sprint(got), want) {
		t.Errorf("%s: got %v, want %q", what, got, want)
	}
}

func TestChoosePython(t *testing.T) {
	python := func(version, prefix, libc string) interpreter {
		return interpreter{
			platform: "linux/amd64", version: version, path: prefix + "/python", prefix: prefix, libc: libc,
		}
	}
	const glibc = "glibc 2.36"
	system, old := python("3.12", "/usr", glibc), python("3.9", "/usr", glibc)
	pyenv, musl := python("3.13", "/root/.pyenv", glibc), python("3.12", "/opt", "")
	copied := python("3.12", "/home/ann", glibc)
	copied.path = "/opt/python"
	mac := interpreter{platform: "darwin/arm64", version: "3.12", path: "/opt/python"}
	service := func(_ context.Context, dir string, line ...string) error {
		if strings.HasPrefix(line[0], "/root/") || strings.HasPrefix(dir, "/home/") {
			return errors.New("it hides " + dir)
		}
		return nil
	}
	for name, c := range map[string]struct {
		all                    []interpreter
		path, unreachable, err string
	}{
		"none":             {err: "needs Python 3.11 to 3.14; install it"},
		"too old":          {all: []interpreter{old}, err: "/usr/python is version 3.9"},
		"reachable second": {all: []interpreter{old, pyenv, system}, path: system.path},
		"only hidden":      {all: []interpreter{pyenv, copied}, path: pyenv.path, unreachable: "hides /root"},
		"hidden library":   {all: []interpreter{copied}, path: copied.path, unreachable: "hides /home"},
		"musl":             {all: []interpreter{old, musl}, err: "musl"},
		"musl, then glibc": {all: []interpreter{musl, system}, path: system.path},
		"old glibc":        {all: []interpreter{python("3.12", "/usr", "glibc 2.9")}, err: "uses glibc 2.9"},
		"macOS":            {all: []interpreter{mac}, path: mac.path},
	} {
		got, err := choosePython(slices.Values(c.all), checkPython(t.Context(), service))
		expectText(t, name, err, c.err)
		expectText(t, name, got.unreachable, c.unreachable)
		if got.path != c.path {
			t.Errorf("%s: chose %q, want %q", name, got.path, c.path)
		}
	}
}

func TestLibcVersionComesFromWheels(t *testing.T) {
	pins := []installer.Pin{
		{URL: "a-manylinux_2_27_x86_64.manylinux_2_28_x86_64.whl"}, {URL: "b-manylinux_2_17_x86_64.whl"},
	}
	for libc, want := range map[string]string{"glibc 2.26": "needs glibc 2.27", "glibc 2.27": "", "glibc 3.0": ""} {
		expectText(t, libc, checkLibc(interpreter{libc: libc}, pins), want)
	}
}

func TestLibraryFailureHasAdvice(t *testing.T) {
	python := filepath.Join(t.TempDir(), "python")
	const script = "#!/bin/sh\nprintf 'Traceback\\nImportError: libstdc++.so.6: no such file\\n'; exit 1\n"
	if err := os.WriteFile(python, []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	expectText(t, "error", testLibraries(t.Context(), python, nil, "", t.TempDir()),
		"(ImportError: libstdc++.so.6: no such file); install the C++ library")
}
