package store

import (
	"slices"
	"time"

	"maille/node/cluster"
)

const (
	// renewalsPerLife allows for two lost renewals.
	renewalsPerLife = 3
	// relinkTimeout is how long a node that has started, resumed or reconnected may need to open its links. Until then
	// it cannot tell whether the holder is alive.
	relinkTimeout = 10 * time.Second
	// pauseLimit is the delay of a poll from which the process counts as having been paused. It exceeds the time that
	// Keep takes to stop a job or to write a claim.
	pauseLimit = 5 * time.Second
)

// situation is what a node knows about a lease.
type situation struct {
	claim   claim
	holder  string // the node with the claim, even an expired one; empty if there is none or it is not alive
	stopped claim  // names the last node that has stopped the job
	willing bool   // whether this node is able to hold the lease
	turn    int    // this node's position in the order of succession, from 0
	quorum  bool
	peers   []string // sorted
}

// decision is what a node must do about a lease.
type decision struct {
	run       bool // keep the job running
	claim     bool // write or renew the claim
	release   bool // stop the job, and then delete the claim
	reconcile bool // call Job.Reconcile
}

// election decides whether one node holds a lease. A holder keeps the lease for as long as it is willing, so a node
// that joins or returns causes no handover.
type election struct {
	self          string
	takeover      cluster.Takeover
	renewInterval time.Duration
	committed     bool // whether Raft has accepted the last claim; set by the caller

	previous  situation
	polled    time.Time // when previous was observed
	resumed   time.Time // when the process last resumed from a pause
	learned   time.Time // when the claim arrived
	confirmed bool      // whether the claim's node has been seen alive since
	// These times are zero while the node is unwilling, or another is the holder.
	vacantSince, heldSince, renewed time.Time
}

func (e *election) decide(s situation, now time.Time) decision {
	if !e.polled.IsZero() && now.Sub(e.polled) >= e.takeover.Stagger+pauseLimit {
		e.resumed = now
	}
	if s.claim.version != e.previous.claim.version {
		e.learned, e.confirmed = now, false
	}
	e.confirmed = e.confirmed || s.holder != ""
	// A wrong clock makes a fresh claim look expired, so it must also have gone without a renewal for its whole life.
	if s.claim.expired && now.Sub(e.learned) >= renewalsPerLife*e.renewInterval {
		s.holder = ""
	}
	relinked := !slices.Equal(s.peers, e.previous.peers)
	if relinked { // a node that is now cut off may claim the lease, and only a later commit outweighs that
		e.committed = false
	}
	d := e.compete(s, now)
	isNew := func(peer string) bool { return !slices.Contains(e.previous.peers, peer) }
	rivalStopped := s.stopped.version != e.previous.stopped.version &&
		s.stopped.node != "" && s.stopped.node != e.self
	// A node that loses its peers and the quorum leaves the outside world to their side.
	d.reconcile = rivalStopped || relinked && (s.quorum || slices.ContainsFunc(s.peers, isNew))
	e.previous, e.polled = s, now
	return d
}

func (e *election) compete(s situation, now time.Time) decision {
	switch {
	case !s.willing || s.holder != "" && s.holder != e.self:
		e.vacantSince, e.heldSince, e.renewed = time.Time{}, time.Time{}, time.Time{}
		return decision{release: s.holder == e.self}
	case s.holder == "":
		if e.vacantSince.IsZero() || e.relinking(s, now) {
			e.vacantSince, e.heldSince, e.renewed = now, time.Time{}, time.Time{}
		}
		if e.relinking(s, now) || now.Sub(e.vacantSince) < e.takeover.Wait(s.turn) {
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
	d := decision{run: undisputed, claim: now.Sub(e.renewed) >= e.renewInterval || s.quorum && !e.committed}
	if d.claim {
		e.renewed = now
	}
	return d
}

// relinking reports whether the lease may only seem vacant, because this node has been away.
func (e *election) relinking(s situation, now time.Time) bool {
	unconfirmed := s.claim.node != "" && !e.confirmed
	return now.Sub(e.resumed) < relinkTimeout || unconfirmed && now.Sub(e.learned) < relinkTimeout
}
