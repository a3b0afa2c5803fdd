package version

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"
)

func TestRecordedByGo(t *testing.T) {
	const commit = "0123456789abcdef0123456789abcdef01234567"
	for _, c := range []struct {
		module, version, modified string
		want                      Build
	}{
		{"maille", Release, "false", Build{Release, commit}},
		{"maille", "v0.0.0-20260102030405-0123456789ab", "false", Build{Release + "+20260102030405.01234567", commit}},
		{"maille", Release + "+dirty", "true", Build{Release + "+20260102030405.01234567.dirty", commit}},
		{"example.org/app", "v3.0.0", "false", Build{Release, ""}},
	} {
		info := &debug.BuildInfo{Main: debug.Module{Path: c.module, Version: c.version}, Settings: []debug.BuildSetting{
			{Key: "vcs.revision", Value: commit}, {Key: "vcs.time", Value: "2026-01-02T03:04:05Z"}, {Key: "vcs.modified", Value: c.modified},
		}}
		if got := recorded(info).Build(); got != c.want {
			t.Errorf("%s %s: got %v, want %v", c.module, c.version, got, c.want)
		}
	}
}

func TestFromGit(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("git is not installed")
	}
	dir := t.TempDir()
	git := func(args ...string) string {
		t.Helper()
		cmd := exec.Command("git", append([]string{"-C", dir, "-c", "user.name=test", "-c", "user.email=test@example.org"}, args...)...)
		cmd.Env = []string{"GIT_CONFIG_NOSYSTEM=1", "GIT_COMMITTER_DATE=2026-01-02T05:04:05+02:00"}
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return strings.TrimSpace(string(out))
	}
	git("init")
	git("commit", "--allow-empty", "-m", "first")
	commit := git("rev-parse", "HEAD")
	expect := func(version string) {
		t.Helper()
		if c, err := FromGit(dir); err != nil || c.Build() != (Build{version, commit}) {
			t.Errorf("got %v, %v, want %s", c.Build(), err, version)
		}
	}
	untagged := Release + "+20260102030405." + commit[:8]
	git("tag", "other")
	expect(untagged)
	git("tag", Release)
	expect(Release)

	nested := filepath.Join(dir, "nested")
	if err := os.CopyFS(nested, os.DirFS(".")); err != nil {
		t.Fatal(err)
	}
	expect(untagged + ".dirty")
	if c, err := FromGit(nested); err == nil {
		t.Errorf("a copy inside another repository has the commit %s", c.Commit)
	}
}
