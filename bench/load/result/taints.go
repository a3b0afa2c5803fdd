package result

import (
	"fmt"
	"slices"
	"strings"
)

// The phrases by which a reason in Result.Tainted is recognised. Load agents on other machines use them too.
const (
	MachineOverloaded = "the machine was overloaded"
	StealTime         = "(steal time)"
	SentLate          = "were sent late"
	ReadLate          = "to be read"
	BufferFull        = "a socket buffer was full"
	WANEmulation      = "the WAN emulation"
	NoTransportCC     = "does not use transport-cc, and simulated participants send no REMB"
)

// taints holds those that a user can accept, by name. A crashed node or an interrupted run has none.
var taints = map[string]string{
	"busy-machine": MachineOverloaded, "steal-time": StealTime, "late-sends": SentLate, "late-reads": ReadLate,
	"full-buffers": BufferFull, "slow-wan": WANEmulation, "no-transport-cc": NoTransportCC,
}

// TaintNames lists the names.
func TaintNames() string { return names(taints) }

// TaintName returns the name of a reason in Result.Tainted, or "" if it cannot be accepted.
func TaintName(reason string) string {
	for name, phrase := range taints {
		if strings.Contains(reason, phrase) {
			return name
		}
	}
	return ""
}

// CheckTaintNames returns an error for an unknown name.
func CheckTaintNames(list []string) error {
	for _, name := range list {
		if taints[name] == "" {
			return fmt.Errorf("unknown taint %q; use one of %s", name, TaintNames())
		}
	}
	return nil
}

// Accept moves the named taints from Tainted to Accepted.
func (r *Result) Accept(list []string) {
	var remaining []string
	for _, reason := range r.Tainted {
		if slices.Contains(list, TaintName(reason)) {
			r.Accepted = append(r.Accepted, reason)
		} else {
			remaining = append(remaining, reason)
		}
	}
	r.Tainted = remaining
}
