package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

const rulesFile = ".ci/paths.txt"

// These names can stand in a rule besides those of the acceptance groups.
const (
	gateCheck    = "gate"    // selects nothing more, because the gate always runs
	packageCheck = "package" // the slow tests of the file's own Go package
	allChecks    = "all"     // every acceptance group
)

// group is an acceptance group.
type group struct {
	name    string
	minutes int
}

// parseGroups reads the output of .ci/acceptance --list.
func parseGroups(list string) (groups []group, _ error) {
	for line := range strings.Lines(list) {
		var g group
		if _, err := fmt.Sscanf(line, "%s %d min:", &g.name, &g.minutes); err != nil {
			return nil, fmt.Errorf("the description of a group in .ci/acceptance must start with its duration, such as \"5 min:\", in %q", line)
		}
		groups = append(groups, g)
	}
	return groups, nil
}

// rule names the checks of the paths that match a pattern.
type rule struct {
	pattern string
	matches *regexp.Regexp
	checks  []string
}

// parseRules reads the format that the start of rulesFile describes.
func parseRules(text string, groups []group) (rules []rule, _ error) {
	known := map[string][]string{gateCheck: nil, packageCheck: {packageCheck}}
	for _, g := range groups {
		known[g.name], known[allChecks] = []string{g.name}, append(known[allChecks], g.name)
	}
	for i, line := range strings.Split(text, "\n") {
		line, _, _ = strings.Cut(line, "#")
		if strings.TrimSpace(line) == "" {
			continue
		}
		patterns, names, _ := strings.Cut(line, ":")
		if strings.TrimSpace(names) == "" {
			return nil, fmt.Errorf("%s:%d: want patterns, a colon and checks", rulesFile, i+1)
		}
		var checks []string
		for name := range strings.FieldsSeq(names) {
			more, ok := known[name]
			if !ok {
				return nil, fmt.Errorf("%s:%d: there is no group %q", rulesFile, i+1, name)
			}
			checks = append(checks, more...)
		}
		for pattern := range strings.FieldsSeq(patterns) {
			if strings.HasPrefix(pattern, "@") {
				known[pattern] = checks
				continue
			}
			rules = append(rules, rule{pattern, compile(pattern), checks})
		}
	}
	return rules, nil
}

func compile(pattern string) *regexp.Regexp {
	expr := strings.NewReplacer(`\*\*`, `.*`, `\*`, `[^/]*`).Replace(regexp.QuoteMeta(pattern))
	if !strings.HasSuffix(pattern, "/") {
		expr += "$"
	}
	return regexp.MustCompile("^" + expr)
}

// ruleOf returns the index of the first rule that matches a path, or -1.
func ruleOf(rules []rule, path string) int {
	return slices.IndexFunc(rules, func(r rule) bool { return r.matches.MatchString(path) })
}
