package loadtest

import (
	"encoding/json"
	"fmt"
	"time"
)

const (
	// agentVersion rises when an agent learns a part of a scenario that the previous version would ignore.
	agentVersion = 2
	clockPings   = 8
)

// cue is what an agent reads while it is ready. Any cue but a ping starts the run.
type cue struct {
	Ping bool `json:"ping,omitempty"`
	// Clocks holds by how much the clock of each region's agent is ahead of the coordinator's.
	Clocks map[string]time.Duration `json:"clocks,omitempty"`
}

// awaitStart is the agent's side. It returns cue.Clocks.
func awaitStart(in *json.Decoder, out *json.Encoder, now func() time.Time) (map[string]time.Duration, error) {
	for m := (message{Ready: true, Version: agentVersion}); ; m = (message{Clock: now().UnixNano()}) {
		_ = out.Encode(m) // if the parent has exited, in is closed too
		var c cue
		if err := in.Decode(&c); err != nil {
			return nil, fmt.Errorf("waiting for the start: %w", err)
		}
		if !c.Ping {
			return c.Clocks, nil
		}
	}
}

// clockOffset trusts the fastest of several pings, as NTP does. Its error is at most half of that round trip.
func (a *agent) clockOffset() (offset time.Duration, _ error) {
	fastest := prepareTimeout
	for range clockPings {
		sent := time.Now()
		if err := json.NewEncoder(a.in).Encode(cue{Ping: true}); err != nil {
			return 0, a.failure(err)
		}
		m, err := a.next()
		if err != nil {
			return 0, err
		}
		if rtt := time.Since(sent); rtt < fastest {
			fastest, offset = rtt, time.Unix(0, m.Clock).Sub(sent)-rtt/2
		}
	}
	return offset, nil
}
