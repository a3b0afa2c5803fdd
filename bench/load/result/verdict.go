package result

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"
)

// Check is a goal together with its measured value.
type Check struct {
	Goal string `json:"goal"`
	// Value is in milliseconds, a fraction or a count. Measured is the same value in human-readable form.
	Value    float64 `json:"value"`
	Measured string  `json:"measured"`
	Met      bool    `json:"met"`
}

// Verdict says whether a run met its goals, and what limited it.
type Verdict struct {
	// Passed is true if all goals were met and the run is not tainted.
	Passed bool    `json:"passed"`
	Checks []Check `json:"checks"`
	// Cause says whether the generator or the servers gave way. It is empty if the goals were met.
	Cause string `json:"cause,omitempty"`
	// Symptoms say what the missed goals mean for participants, in plain words.
	Symptoms []string `json:"symptoms,omitempty"`
	// Findings describe the bottlenecks of the run in full sentences.
	Findings []string `json:"findings"`
}

// Verdict checks the goals, and then the default goals for what should have arrived.
func (r *Result) Verdict(goals []Goal) Verdict {
	v := Verdict{Checks: []Check{}}
	var missed []Goal
	for _, g := range r.withDefaults(goals) {
		c := g.check(r)
		v.Checks = append(v.Checks, c)
		if !c.Met {
			missed = append(missed, g)
		}
	}
	v.Passed = len(r.Tainted) == 0 && len(missed) == 0
	v.Findings = append(r.findings(), r.deliveryFindings(missed)...)
	if len(missed) > 0 {
		v.Cause, v.Symptoms = r.cause(), r.symptoms(missed)
	}
	return v
}

func (r *Result) cause() string {
	switch {
	case r.GeneratorBehind:
		return "The load generator gave way, so this run does not show the servers' limit."
	case len(r.Tainted) > 0:
		return "The load generator kept up, but the run was disturbed, so the servers may not be at fault."
	}
	return "The servers or the network gave way. The load generator kept up after the ramp."
}

// Share is one consumer's share of the CPU time of all machines.
type Share struct {
	Who  string
	Time time.Duration
	Part float64
}

// hasLocalServers reports whether the CPU time of Machines includes that of a measured server.
func (r *Result) hasLocalServers() bool {
	return slices.ContainsFunc(r.Servers, func(s Server) bool { return !s.Remote })
}

// Shares breaks down the CPU time of the load generator's machines after the ramp by consumer.
func (r *Result) Shares() []Share {
	var all, idle, stolen, generator, servers time.Duration
	for _, m := range r.Machines {
		all, idle, stolen, generator = all+m.All, idle+m.Idle, stolen+m.Stolen, generator+m.Generator
	}
	for _, s := range r.Servers {
		if !s.Remote {
			servers += s.CPU
		}
	}
	if all <= 0 {
		return nil
	}
	generator += r.Emulation
	others := max(all-idle-stolen-generator-servers, 0)
	rest := "other processes"
	if len(r.Servers) == 0 {
		rest = "servers and other processes"
	}
	var out []Share
	for _, s := range []Share{
		{Who: "participants", Time: generator},
		{Who: "servers", Time: servers},
		{Who: rest, Time: others},
		{Who: "other virtual machines", Time: stolen},
		{Who: "idle", Time: idle},
	} {
		s.Part = float64(s.Time) / float64(all)
		out = append(out, s)
	}
	return out
}

const (
	// saturatedLoad is the CPU utilisation above which processes have to wait for a core.
	saturatedLoad = .9
	// targetLoad is the CPU utilisation that a run should aim for, so that no process has to wait.
	targetLoad = .7
	// maxGeneratorShare is the largest acceptable share of CPU time for the simulated participants, relative to the
	// total used by the participants and the servers.
	maxGeneratorShare = 1. / 3
	// maxOtherShare is the largest acceptable share of the machine's CPU time for other processes.
	maxOtherShare = .1
	// maxExtraRTT is how much the RTT under load may exceed that of the idle path.
	maxExtraRTT = 50 * time.Millisecond
)

// findings describes the bottlenecks of the run, and estimates how many participants the machine can handle.
func (r *Result) findings() []string {
	out := append([]string{}, r.cpuFindings()...)
	for _, l := range r.Links {
		if l.RTT > 2*l.Delay+maxExtraRTT {
			out = append(out, fmt.Sprintf("The RTT from %s to %s was %s, compared with %s when idle. The nodes or the link were overloaded.",
				l.From, l.To, l.RTT.Round(time.Millisecond), (2*l.Delay).Round(time.Millisecond)))
		}
	}
	if late := r.People.Planned - r.People.Joined; late > 0 {
		out = append(out, fmt.Sprintf("%d of %d participants failed to join.", late, r.People.Planned))
	}
	for _, p := range r.Probes {
		if p.Error != "" {
			out = append(out, fmt.Sprintf("%s has failed: %s.", p.Name, p.Error))
		}
	}
	out = append(out, listReasons("Still joining at the end", r.People.Pending)...)
	out = append(out, listReasons("Served by another region", r.People.Elsewhere)...)
	out = append(out, listReasons("Failed join attempts", r.People.Errors)...)
	return append(out, listReasons("Disconnections", r.People.Disconnections)...)
}

// listReasons starts with the most frequent one.
func listReasons(what string, counts map[string]int) (out []string) {
	for _, why := range slices.SortedFunc(maps.Keys(counts), func(a, b string) int { return cmp.Or(counts[b]-counts[a], cmp.Compare(a, b)) }) {
		out = append(out, fmt.Sprintf("%s (%d): %q.", what, counts[why], why))
	}
	return out
}

// cpuFindings describes the CPU usage if it was a bottleneck.
func (r *Result) cpuFindings() (out []string) {
	shares := r.Shares()
	if shares == nil {
		return nil
	}
	generator, servers, others, idle := shares[0], shares[1], shares[2], shares[4]
	full := 1-idle.Part > saturatedLoad
	if !r.hasLocalServers() {
		if full {
			out = append(out, fmt.Sprintf("The simulated participants used %.0f%% of the CPU, and %s %.0f%%.", 100*generator.Part, others.Who, 100*others.Part))
		}
		return out
	}
	own := generator.Part + servers.Part
	if full {
		out = append(out, fmt.Sprintf("The simulated participants used %.0f%% of the CPU, servers %.0f%% and other processes %.0f%%.",
			100*generator.Part, 100*servers.Part, 100*others.Part))
		// The media load is roughly proportional to the number of subscribers.
		if fits := int(float64(r.People.Joined) * targetLoad / max(own+others.Part, .01)); others.Part <= maxOtherShare && fits > 0 {
			out = append(out, fmt.Sprintf("This machine can handle about %d participants. For more, use --agents to simulate them on other machines.", fits))
		}
	}
	if len(r.Probes) > 0 {
		out = append(out, fmt.Sprintf("The probes and other processes used %.0f%% of the CPU.", 100*others.Part))
	} else if others.Part > maxOtherShare && len(r.Starved) == 0 {
		out = append(out, fmt.Sprintf("Other processes used %.0f%% of the CPU. Stop them and repeat the run.", 100*others.Part))
	}
	if generator.Part > maxGeneratorShare*own {
		out = append(out, fmt.Sprintf("The simulated participants used %.0f%% of the run's CPU time. "+
			"To find the servers' limit, generate the load on another machine.", 100*generator.Part/own))
	}
	return out
}
