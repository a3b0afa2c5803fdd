// Command check runs the checks that a change needs (make check). Run it from the repository root.
//
// It looks up each changed path in .ci/paths.txt, prints the acceptance groups that they select, with the reason and
// the duration of each, and then runs the gate and these groups.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
)

func main() {
	base := flag.String("base", "main", "compare the working tree with the last commit that it shares with this one")
	dryRun := flag.Bool("n", false, "print the checks without running them")
	flag.Parse()
	if err := run(*base, *dryRun); err != nil {
		fmt.Fprintln(os.Stderr, "check:", err)
		os.Exit(1)
	}
}

func run(base string, dryRun bool) error {
	rules, groups, err := load(".")
	if err != nil {
		return err
	}
	changed, err := changedPaths(".", base)
	if err != nil {
		return err
	}
	if len(changed) == 0 {
		return fmt.Errorf("nothing differs from %s; name an earlier commit, as in make check BASE=origin/main", base)
	}
	p, err := newPlan(rules, groups, changed, func(path string) bool {
		_, err := os.Lstat(path)
		return err == nil
	})
	if err != nil {
		return err
	}
	fmt.Printf("Changed paths since %s: %d\n\n%s", base, len(changed), p)
	if dryRun {
		return nil
	}
	for _, args := range p.commands() {
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
		if err := cmd.Run(); err != nil {
			return fmt.Errorf("%s: %w", strings.Join(args, " "), err)
		}
	}
	return nil
}

// load reads the rules and the acceptance groups of the checkout in dir.
func load(dir string) ([]rule, []group, error) {
	text, err := os.ReadFile(dir + "/" + rulesFile)
	if err != nil {
		return nil, nil, err
	}
	list, err := output(dir, ".ci/acceptance", "--list")
	if err != nil {
		return nil, nil, err
	}
	groups, err := parseGroups(list)
	if err != nil {
		return nil, nil, err
	}
	rules, err := parseRules(string(text), groups)
	return rules, groups, err
}

// changedPaths includes uncommitted and untracked files, and both names of a renamed one.
func changedPaths(dir, base string) ([]string, error) {
	tracked, err := output(dir, "git", "diff", "-z", "--name-only", "--no-renames", "--merge-base", base, "--")
	if err != nil {
		return nil, err
	}
	untracked, err := output(dir, "git", "ls-files", "-z", "--others", "--exclude-standard")
	return slices.Sorted(slices.Values(splitPaths(tracked + untracked))), err
}

func splitPaths(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == 0 })
}

func output(dir, name string, args ...string) (string, error) {
	cmd := exec.Command(name, args...)
	cmd.Dir = dir
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return "", fmt.Errorf("%s: %s", cmd, strings.TrimSpace(string(exit.Stderr)))
	}
	return string(out), err
}
