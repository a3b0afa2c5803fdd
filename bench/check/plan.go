package main

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"text/tabwriter"
)

// gateMinutes is the time limit that .ci/run states.
const gateMinutes = 20

// plan holds the checks of a change, besides the gate.
type plan struct {
	groups   []group             // in the order of .ci/acceptance
	packages []string            // whose slow tests run
	reasons  map[string][]string // the paths that select a group, or packageCheck
}

// newPlan fails for a path that exists and has no rule. A deleted path may have taken its rule with it.
func newPlan(rules []rule, groups []group, changed []string, exists func(path string) bool) (plan, error) {
	p := plan{reasons: make(map[string][]string)}
	for _, file := range changed {
		i := ruleOf(rules, file)
		if i < 0 {
			if exists(file) {
				return plan{}, fmt.Errorf("%s belongs to no group; add it to %s", file, rulesFile)
			}
			continue
		}
		for _, check := range slices.Compact(slices.Sorted(slices.Values(rules[i].checks))) {
			if check == packageCheck {
				if !exists(file) {
					continue
				}
				dir, _, _ := strings.Cut(path.Dir(file), "/testdata")
				p.packages = append(p.packages, "./"+dir)
			}
			p.reasons[check] = append(p.reasons[check], file)
		}
	}
	p.packages = slices.Compact(slices.Sorted(slices.Values(p.packages)))
	p.groups = slices.DeleteFunc(slices.Clone(groups), func(g group) bool { return p.reasons[g.name] == nil })
	return p, nil
}

// commands returns what to run, in order.
func (p plan) commands() [][]string {
	commands := [][]string{{".ci/run"}}
	if len(p.packages) > 0 {
		commands = append(commands, append([]string{"env", "FULL_TESTS=1", "go", "test", "-timeout", "1h"}, p.packages...))
	}
	if len(p.groups) > 0 {
		command := []string{".ci/acceptance"}
		for _, g := range p.groups {
			command = append(command, g.name)
		}
		commands = append(commands, command)
	}
	return commands
}

func (p plan) String() string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "CHECK\tMINUTES\tSELECTED BY\n%s\t%d\tevery change\n", gateCheck, gateMinutes)
	if len(p.packages) > 0 {
		fmt.Fprintf(w, "slow tests of %s\t\t%s\n", firstOf(p.packages), firstOf(p.reasons[packageCheck]))
	}
	total := gateMinutes
	for _, g := range p.groups {
		fmt.Fprintf(w, "%s\t%d\t%s\n", g.name, g.minutes, firstOf(p.reasons[g.name]))
		total += g.minutes
	}
	_ = w.Flush() // a strings.Builder cannot fail
	fmt.Fprintf(&b, "\nThe gate and the groups take about %d minutes on 2 cores, once their tools are installed.\n", total)
	return b.String()
}

func firstOf(list []string) string {
	if len(list) == 1 {
		return list[0]
	}
	return fmt.Sprintf("%s and %d more", list[0], len(list)-1)
}
