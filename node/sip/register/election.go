package register

import "time"

const (
	// claimTTL frees a line whose holder is alive but no longer renews its claim, for example after a restart without the
	// trunk. It allows for two lost renewals.
	claimTTL      = 90 * time.Second
	renewInterval = 30 * time.Second
	// turnInterval is the time that each node leaves to the one before it to claim a vacant line. It is also the time
	// between a claim and the first REGISTER, in which a concurrent claim arrives. It exceeds the latency between regions.
	turnInterval = 500 * time.Millisecond
	// maxTurns limits the takeover time in a large cluster whose first nodes do not have the trunk. The remaining nodes
	// claim concurrently, and the store keeps the last claim.
	maxTurns = 8
)

// situation is what a node knows about a line.
type situation struct {
	holder  string // the node with the claim; empty if there is none or it is not alive
	willing bool   // whether this node is able to hold the line
	turn    int    // this node's position in the order of succession, from 0
}

// decision is what a node must do about a line.
type decision struct {
	register bool // keep the line registered
	claim    bool // write or renew the claim
	release  bool // unregister, and then delete the claim
}

// election decides whether one node holds a line. A holder keeps the line for as long as it is willing, so a node that
// joins or returns causes no handover.
type election struct {
	self                            string
	vacantSince, heldSince, renewed time.Time
}

func (e *election) decide(s situation, now time.Time) decision {
	switch {
	case !s.willing || s.holder != "" && s.holder != e.self:
		*e = election{self: e.self}
		return decision{release: s.holder == e.self}
	case s.holder == "":
		if e.vacantSince.IsZero() {
			*e = election{self: e.self, vacantSince: now}
		}
		if now.Sub(e.vacantSince) < time.Duration(min(s.turn, maxTurns))*turnInterval {
			return decision{}
		}
		e.heldSince, e.renewed = now, now
		return decision{claim: true}
	}
	e.vacantSince = time.Time{}
	if e.heldSince.IsZero() { // the claim dates from before a restart
		e.heldSince = now
	}
	d := decision{register: now.Sub(e.heldSince) >= turnInterval, claim: now.Sub(e.renewed) >= renewInterval}
	if d.claim {
		e.renewed = now
	}
	return d
}
