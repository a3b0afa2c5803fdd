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
)

// expectText fails unless got, such as an error, contains want. An empty want stands for nil.
func expectText(t *testing.T, what string, got any, want string) {
	t.Helper()
	if (got == nil) != (want == "") || !strings.Contains(fmt.Sprint(got), want) {
		t.Errorf("%s: got %v, want %q", what, got, want)
	}
}

func TestCheckCPU(t *testing.T) {
	expectText(t, "QEMU", checkCPU([]cpuFeature{{"SSE3", true}, {"SSSE3", false}, {"POPCNT", false}}),
		"lacks SSSE3, POPCNT;")
	expectText(t, "complete", checkCPU([]cpuFeature{{"SSE3", true}}), "")
}

func TestMemoryWarnings(t *testing.T) {
	for limit, want := range map[uint64]int{0: 0, installedSize: 1, comfortableMemory: 0} {
		if got := memoryWarnings(limit); len(got) != want {
			t.Errorf("%d bytes: %q", limit, got)
		}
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
	private, copied := python("3.12", "/srv", glibc), python("3.12", "/home/ann", glibc)
	copied.path = "/opt/python"
	mac := interpreter{platform: "darwin/arm64", version: "3.12", path: "/opt/python"}
	service := parseSandbox("", true)
	service.succeedsAs = func(_ context.Context, _ string, line ...string) bool { return line[0] != private.path }
	for name, c := range map[string]struct {
		all                    []interpreter
		path, unreachable, err string
	}{
		"none":             {err: "needs Python 3.11 to 3.14; install it"},
		"too old":          {all: []interpreter{old}, err: "/usr/python is version 3.9"},
		"reachable second": {all: []interpreter{old, pyenv, system}, path: system.path},
		"only hidden":      {all: []interpreter{pyenv, copied}, path: pyenv.path, unreachable: "hides /root"},
		"hidden library":   {all: []interpreter{copied}, path: copied.path, unreachable: "hides /home"},
		"similar name":     {all: []interpreter{python("3.12", "/homebrew", glibc)}, path: "/homebrew/python"},
		"no permission":    {all: []interpreter{private}, path: private.path, unreachable: "user maille"},
		"musl":             {all: []interpreter{old, musl}, err: "musl"},
		"musl, then glibc": {all: []interpreter{musl, system}, path: system.path},
		"old glibc":        {all: []interpreter{python("3.12", "/usr", "glibc 2.9")}, err: "uses glibc 2.9"},
		"macOS":            {all: []interpreter{mac}, path: mac.path},
	} {
		got, err := choosePython(slices.Values(c.all), service.checkPython(t.Context()))
		expectText(t, name, err, c.err)
		expectText(t, name, got.unreachable, c.unreachable)
		if got.path != c.path {
			t.Errorf("%s: chose %q, want %q", name, got.path, c.path)
		}
	}
}

func TestLibcVersionComesFromWheels(t *testing.T) {
	pins := []pin{{url: "a-manylinux_2_27_x86_64.manylinux_2_28_x86_64.whl"}, {url: "b-manylinux_2_17_x86_64.whl"}}
	for libc, want := range map[string]string{"glibc 2.26": "needs glibc 2.27", "glibc 2.27": "", "glibc 3.0": ""} {
		expectText(t, libc, checkLibc(interpreter{libc: libc}, pins), want)
	}
}

// Only an installation that would break a service in use is refused.
func TestServiceVerdict(t *testing.T) {
	const loaded = "LoadState=loaded\n" + packagedUnit
	const running = loaded + "ActiveState=active\n"
	pyenv := interpreter{path: "/home/ann/.pyenv/python", prefix: "/home/ann/.pyenv"}
	system := interpreter{path: "/usr/bin/python3", prefix: "/usr"}
	for name, c := range map[string]struct {
		shown             string
		root              bool
		python            interpreter
		dir, warning, err string
	}{
		"packaged":           {running, true, system, systemDir, "", ""},
		"running, pyenv":     {running, true, pyenv, systemDir, "", "cannot run /home/ann/.pyenv/python"},
		"enabled, pyenv":     {loaded + "UnitFileState=enabled\n", true, pyenv, systemDir, "", "cannot run"},
		"disabled, pyenv":    {loaded, true, pyenv, systemDir, "cannot run", ""},
		"no unit, pyenv":     {"LoadState=not-found\nProtectHome=no\n", true, pyenv, systemDir, "cannot run", ""},
		"overridden":         {running + "ProtectHome=read-only\n", true, pyenv, systemDir, "", ""},
		"root's test":        {running, true, pyenv, "/root/speech", "cannot read /root/speech", ""},
		"temporary":          {running, true, system, "/var/tmp/speech", "PrivateTmp", ""},
		"developer":          {"", false, pyenv, "/home/ann/.cache/maille/speech", "", ""},
		"user forgot sudo":   {running, false, system, "/home/ann/.cache/maille/speech", "as root", ""},
		"developer, package": {loaded, false, pyenv, "/home/ann/.cache/maille/speech", "", ""},
	} {
		s := parseSandbox(c.shown, c.root)
		s.succeedsAs = func(context.Context, string, ...string) bool { return true }
		warnings, err := s.judge(s.checkPython(t.Context())(c.python), s.checkDir(t.Context(), c.dir))
		expectText(t, name, err, c.err)
		if got := strings.Join(warnings, "\n"); (got == "") != (c.warning == "") || !strings.Contains(got, c.warning) {
			t.Errorf("%s: warned %q, want %q", name, got, c.warning)
		}
	}
}

func TestServiceFollowsLinksAndPermissions(t *testing.T) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	hidden, private := filepath.Join(dir, "hidden"), filepath.Join(dir, "private")
	if err := errors.Join(err, os.Mkdir(hidden, 0o755), os.Mkdir(private, 0o700),
		os.Symlink(hidden, filepath.Join(dir, "link"))); err != nil {
		t.Fatal(err)
	}
	s := sandbox{user: "maille", hiddenBy: map[string]string{hidden: "ProtectHome"}}
	s.succeedsAs = func(_ context.Context, _ string, line ...string) bool { return !slices.Contains(line, private) }
	for path, want := range map[string]string{"link/new": "hides", "private/new/new": "may not enter", "private": ""} {
		expectText(t, path, s.checkDir(t.Context(), filepath.Join(dir, path)), want)
	}
}

func TestPackagedUnitMatchesTheUnitFile(t *testing.T) {
	unit, err := os.ReadFile("../../../deploy/maille.service")
	for setting := range strings.Lines(packagedUnit) {
		if !strings.Contains(string(unit), "\n"+setting) {
			t.Errorf("the unit lacks %q: %v", setting, err)
		}
	}
}
