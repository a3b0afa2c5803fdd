package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var sampleGroups = []group{{"phones", 6}, {"full", 30}, {"upgrade", 9}}

const sampleRules = `
@server: full   # a comment
**_test.go **/testdata/: package
**.md: gate
node/sip/: @server phones full
node/*.go go.mod: all
`

func samplePlan(t *testing.T, changed string) (plan, error) {
	t.Helper()
	rules, err := parseRules(sampleRules, sampleGroups)
	if err != nil {
		t.Fatal(err)
	}
	return newPlan(rules, sampleGroups, strings.Fields(changed), func(path string) bool { return !strings.Contains(path, "deleted") })
}

func TestPlanCommands(t *testing.T) {
	for changed, want := range map[string]string{
		"README.md docs/phones.md":                      "[[.ci/run]]",
		"node/sip/dsp/a.go":                             "[[.ci/run] [.ci/acceptance phones full]]",
		"node/sip/deleted.go":                           "[[.ci/run] [.ci/acceptance phones full]]",
		"node/build.go":                                 "[[.ci/run] [.ci/acceptance phones full upgrade]]",
		"node/sip/a_test.go node/sip/testdata/b/c.json": "[[.ci/run] [env FULL_TESTS=1 go test -timeout 1h ./node/sip]]",
		"node/deleted/a.go node/deleted/a_test.go":      "[[.ci/run]]",
		"node/new/a.go":                                 "node/new/a.go belongs to no group; add it to .ci/paths.txt",
		"deploy/go.mod":                                 "deploy/go.mod belongs to no group; add it to .ci/paths.txt",
	} {
		p, err := samplePlan(t, changed)
		got := fmt.Sprint(p.commands())
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", changed, got, want)
		}
	}
}

func TestPlanExplainsItself(t *testing.T) {
	p, _ := samplePlan(t, "README.md node/sip/a.go node/sip/b.go")
	const want = `CHECK   MINUTES  SELECTED BY
gate    20       every change
phones  6        node/sip/a.go and 1 more
full    30       node/sip/a.go and 1 more

The gate and the groups take about 56 minutes on 2 cores, once their tools are installed.
`
	if p.String() != want {
		t.Errorf("got\n%s\nwant\n%s", p, want)
	}
}

func TestInvalidRules(t *testing.T) {
	for text, want := range map[string]string{"\na/: phone": `:2: there is no group "phone"`, "a/ phones": ":1: want patterns", "a/:": ":1: want patterns"} {
		if _, err := parseRules(text, sampleGroups); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}

func TestChangedPaths(t *testing.T) {
	dir := t.TempDir()
	git := func(args string) {
		t.Helper()
		if _, err := output(dir, "git", strings.Fields("-c user.name=test -c user.email=test@example.org -c commit.gpgsign=false "+args)...); err != nil {
			t.Fatal(err)
		}
	}
	write := func(text string, names ...string) {
		t.Helper()
		for _, name := range names {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(name+text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	git("init -b main")
	write("", "edited", "old", "same", "theirs")
	git("add .")
	git("commit -m first")
	git("branch work")
	write("more", "theirs")
	git("commit -am theirs")
	git("checkout work")
	git("mv old renamed")
	git("commit -m ours")
	write("more", "edited", "not added é")
	got, err := changedPaths(dir, "main")
	if want := []string{"edited", "not added é", "old", "renamed"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
}
