package history

import (
	"slices"
	"strings"
)

const (
	// diagnosisTime is how long the status may take to name a fault.
	diagnosisTime = 30 * Second
	// firstAudioTime is how long a new page or track may take to be heard, in addition to a fault's Bound.
	firstAudioTime = 3 * Second
	// poorCalls is the kind of problem that reports what a node's participants experience, wherever the cause is.
	poorCalls = "poor_calls"
)

// Problem is one entry of the status.
type Problem struct {
	Kind string `json:"kind,omitempty"`
	// Blames is a node, the two ends of a link in order, or empty.
	Blames string `json:"blames,omitempty"`
	Text   string `json:"text"`
}

func (c *checker) checkDegradations() {
	for _, fault := range c.events[Degraded] {
		c.checkConnected(fault)
		c.checkCallsFollow(fault)
		c.checkDiagnosis(fault)
		during := func(e Event) bool { return fault.At <= e.At && e.At <= fault.Until }
		if moved := c.first(Interrupted, during); fault.Node == "" && moved.At != Forever {
			c.violated(Connected, "%s reconnected at %d without a fault: %s", moved.Page, moved.At, moved.Reason)
		}
	}
}

// checkConnected checks that no page misses a live microphone for longer than the fault's Bound.
func (c *checker) checkConnected(fault Event) {
	samples := make(map[Time][]Event)
	for _, s := range c.events[Sampled] {
		samples[s.At] = append(samples[s.At], s)
	}
	due := make(map[[2]string]Time) // when the listening page must next hear the speaking one
	for _, listener := range c.events[Sampled] {
		if listener.At < fault.At || listener.At > fault.Until {
			continue
		}
		for _, speaker := range samples[listener.At] {
			pair := [2]string{listener.Page, speaker.Page}
			switch deadline, known := due[pair]; {
			case speaker.Page == listener.Page || !speaker.self().live():
				delete(due, pair)
			case slices.Contains(listener.Hears, speaker.Identity):
				due[pair] = listener.At + fault.Bound
				c.checked(Connected)
			case !known:
				due[pair] = listener.At + fault.Bound + firstAudioTime
			case listener.At >= deadline:
				c.violated(Connected, "%s on %s did not hear %s on %s by %d, after %s at %d",
					listener.Page, listener.Node, speaker.Page, speaker.Node, deadline, fault.Reason, fault.At)
				return
			}
		}
	}
}

// checkCallsFollow checks that the server API works across a broken path as soon as audio must.
func (c *checker) checkCallsFollow(fault Event) {
	for _, call := range c.events[Call] {
		if fault.Peer != "" && call.Since >= fault.At+fault.Bound && call.At <= fault.Until && call.Error != "" {
			c.violated(Connected, "%s failed at %d, after %s at %d: %s",
				call.Name, call.At, fault.Reason, fault.At, call.Error)
		}
	}
}

// checkDiagnosis checks that the status names the fault in time, and never blames anything else.
func (c *checker) checkDiagnosis(fault Event) {
	culprit := strings.TrimSpace(fault.Node + " " + fault.Peer)
	named := culprit == "" || fault.Until-fault.At < diagnosisTime
	for _, status := range c.events[Diagnosed] {
		if status.At < fault.At || status.At > fault.Until {
			continue
		}
		c.checked(Diagnosis)
		for _, p := range status.Problems {
			named = named || p.Blames == culprit && p.Kind == fault.Key && status.At <= fault.At+diagnosisTime
			healthy := p.Blames != culprit && p.Blames != "" && p.Kind != poorCalls
			if healthy || culprit == "" || strings.Contains(p.Text, "cluster recover") {
				c.violated(Diagnosis, "after %s on %q, %s says at %d: %s %s",
					fault.Reason, culprit, status.Node, status.At, p.Blames, p.Text)
			}
		}
	}
	if !named {
		c.violated(Diagnosis, "no status named %s on %s", fault.Reason, culprit)
	}
}
