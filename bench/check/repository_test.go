package main

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const root = "../.."

func read(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(root + "/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func TestEveryPathHasARule(t *testing.T) {
	if _, err := os.Stat(root + "/.git"); err != nil {
		t.Skip("this is not a git checkout")
	}
	rules, groups, err := load(root)
	if err != nil {
		t.Fatal(err)
	}
	files, err := output(root, "git", "ls-files", "-z")
	if err != nil {
		t.Fatal(err)
	}
	used := make(map[int]bool)
	for _, file := range splitPaths(files) {
		i := ruleOf(rules, file)
		if used[i] = true; i < 0 {
			t.Errorf("%s belongs to no group; add it to %s", file, rulesFile)
		}
	}
	for i, r := range rules {
		if !used[i] {
			t.Errorf("%s: no file is left for the pattern %s", rulesFile, r.pattern)
		}
	}
	for _, g := range groups {
		if !slices.ContainsFunc(rules, func(r rule) bool { return len(r.checks) < len(groups) && slices.Contains(r.checks, g.name) }) {
			t.Errorf("%s: no path selects the group %s, except with all others", rulesFile, g.name)
		}
	}
}

// Each guarantee and each figure of the README names the jobs that check it, in a comment at the end of its row.
func TestEveryClaimHasAJob(t *testing.T) {
	_, groups, err := load(root)
	if err != nil {
		t.Fatal(err)
	}
	jobs := map[string]bool{gateCheck: true}
	for _, g := range groups {
		jobs[g.name] = true
	}
	for _, m := range regexp.MustCompile(`- target: (\S+)`).FindAllStringSubmatch(read(t, ".github/workflows/ci.yml"), -1) {
		jobs[m[1]] = true
	}
	checkedBy := regexp.MustCompile(` <!-- checked by ([a-z -]+)(?:: [a-z-]+)? --> \|$`)
	for page, header := range map[string]string{"README.md": "| Measurement | Result |", "docs/guarantees.md": "| Subject | Guarantee |"} {
		tables := strings.Split(read(t, page), header+"\n|---|---|\n")[1:]
		if len(tables) == 0 {
			t.Errorf("%s has no table that starts with %s", page, header)
		}
		for _, table := range tables {
			table, _, _ = strings.Cut(table, "\n\n")
			for row := range strings.SplitSeq(table, "\n") {
				m := checkedBy.FindStringSubmatch(row)
				switch {
				case strings.HasSuffix(row, "| |"): // a subheading
				case m == nil:
					t.Errorf("%s: end this row with <!-- checked by JOB -->: %.60s", page, row)
				case slices.ContainsFunc(strings.Fields(m[1]), func(job string) bool { return !jobs[job] }):
					t.Errorf("%s: CI does not run all of %q, which check this row: %.60s", page, m[1], row)
				}
			}
		}
	}
}
