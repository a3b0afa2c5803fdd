package installer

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
	expectText(t, "QEMU", product.checkCPU([]cpuFeature{{"SSE3", true}, {"SSSE3", false}, {"POPCNT", false}}),
		"lacks SSSE3, POPCNT;")
	expectText(t, "complete", product.checkCPU([]cpuFeature{{"SSE3", true}}), "")
}

func TestMemoryWarnings(t *testing.T) {
	for limit, want := range map[uint64]int{0: 0, installedSize: 1, 1.5 * installedSize: 0} {
		if got := product.memoryWarnings(limit); len(got) != want {
			t.Errorf("%d bytes: %q", limit, got)
		}
	}
}

// Only an installation that would break a service in use is refused.
func TestServiceVerdict(t *testing.T) {
	const loaded = "LoadState=loaded\n" + packagedUnit
	const running = loaded + "ActiveState=active\n"
	const pyenv, system = "/home/ann/.pyenv/python", "/usr/bin/python3"
	systemDir := product.systemDir()
	for name, c := range map[string]struct {
		shown             string
		root              bool
		python            string
		dir, warning, err string
	}{
		"packaged":           {running, true, system, systemDir, "", ""},
		"running, pyenv":     {running, true, pyenv, systemDir, "", "hides /home"},
		"enabled, pyenv":     {loaded + "UnitFileState=enabled\n", true, pyenv, systemDir, "", "hides /home"},
		"disabled, pyenv":    {loaded, true, pyenv, systemDir, "hides /home", ""},
		"no unit, pyenv":     {"LoadState=not-found\nProtectHome=no\n", true, pyenv, systemDir, "hides /home", ""},
		"overridden":         {running + "ProtectHome=read-only\n", true, pyenv, systemDir, "", ""},
		"root's test":        {running, true, pyenv, "/root/speech", "cannot read /root/speech", ""},
		"temporary":          {running, true, system, "/var/tmp/speech", "PrivateTmp", ""},
		"developer":          {"", false, pyenv, "/home/ann/.cache/maille/speech", "", ""},
		"user forgot sudo":   {running, false, system, "/home/ann/.cache/maille/speech", "as root", ""},
		"developer, package": {loaded, false, pyenv, "/home/ann/.cache/maille/speech", "", ""},
	} {
		s := parseSandbox(c.shown, c.root)
		s.succeedsAs = func(context.Context, string, ...string) bool { return true }
		warnings, err := s.Judge(s.CheckCommand(t.Context(), "/usr", c.python), s.CheckDir(t.Context(), product, c.dir))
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
	s := Sandbox{user: "maille", hiddenBy: map[string]string{hidden: "ProtectHome"}}
	s.succeedsAs = func(_ context.Context, _ string, line ...string) bool { return !slices.Contains(line, private) }
	for path, want := range map[string]string{"link/new": "hides", "private/new/new": "may not enter", "private": ""} {
		expectText(t, path, s.CheckDir(t.Context(), product, filepath.Join(dir, path)), want)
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

func TestServiceRunsACommand(t *testing.T) {
	s := parseSandbox("", true)
	s.succeedsAs = func(_ context.Context, _ string, line ...string) bool { return line[0] != "/srv/python" }
	for _, c := range []struct{ dir, command, want string }{
		{"/home/ann", "/opt/python", "hides /home"},
		{"/homebrew", "/homebrew/python", ""},
		{"/srv", "/srv/python", "user maille"},
	} {
		expectText(t, c.command, s.CheckCommand(t.Context(), c.dir, c.command), c.want)
	}
}
