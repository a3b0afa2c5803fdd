package store

import (
	"time"

	"maille/node/cluster"
)

// renewalsPerLife allows for two lost renewals.
const renewalsPerLife = 3

// situation is what a node knows about a lease.
type situation struct {
	holder  string // the node with the claim; empty if there is none or it is not alive
	willing bool   // whether this node is able to hold the lease
	turn    int    // this node's position in the order of succession, from 0
}

// decision is what a node must do about a lease.
type decision struct {
	run     bool // keep the job running
	claim   bool // write or renew the claim
	release bool // stop the job, and then delete the claim
}

// election decides whether one node holds a lease. A holder keeps the lease for as long as it is willing, so a node
// that joins or returns causes no handover.
type election struct {
	self          string
	takeover      cluster.Takeover
	renewInterval time.Duration
	// These times are zero while the node is unwilling, or another is the holder.
	vacantSince, heldSince, renewed time.Time
}

func (e *election) decide(s situation, now time.Time) decision {
	switch {
	case !s.willing || s.holder != "" && s.holder != e.self:
		e.vacantSince, e.heldSince, e.renewed = time.Time{}, time.Time{}, time.Time{}
		return decision{release: s.holder == e.self}
	case s.holder == "":
		if e.vacantSince.IsZero() {
			e.vacantSince, e.heldSince, e.renewed = now, time.Time{}, time.Time{}
		}
		if now.Sub(e.vacantSince) < e.takeover.Wait(s.turn) {
			return decision{}
		}
		e.heldSince, e.renewed = now, now
		return decision{claim: true}
	}
	e.vacantSince = time.Time{}
	if e.heldSince.IsZero() { // the claim dates from before a restart
		e.heldSince = now
	}
	undisputed := now.Sub(e.heldSince) >= e.takeover.Stagger // a concurrent claim would have arrived by now
	d := decision{run: undisputed, claim: now.Sub(e.renewed) >= e.renewInterval}
	if d.claim {
		e.renewed = now
	}
	return d
}
