package webapi

import (
	"cmp"
	"fmt"
	"time"

	"maille/node/meet/rights"
	meetpb "maille/proto/meet"
	"maille/relay/leaky"
)

// Rate limits of one node, in requests per second. Each class has one for a caller, and one for the guests of a meeting
// at one address; see Call.Budgets.
const (
	// The burst of an address is a show of hands behind one NAT.
	actionRate, actionBurst             = 20, 200
	sharedActionRate, sharedActionBurst = 40, 400
	// An audience behind one NAT reads a new poll within seconds.
	lookupRate, lookupBurst             = 100, 500
	sharedLookupRate, sharedLookupBurst = 2000, 10_000
	// A voter can hold 200 proxies, and a ministry behind one NAT answers a poll within seconds.
	ballotRate, ballotBurst             = 20, 200
	sharedBallotRate, sharedBallotBurst = 500, 2000
	// A page transfers up to 30 chunks per second for each file.
	chunkRate, chunkBurst             = 100, 200
	sharedChunkRate, sharedChunkBurst = 400, 800
	// Writes go through Raft, and are limited per owner. The other hosts of one meeting can use delegatedShare of that.
	writeRate, WriteBurst = 1, 20
	delegatedShare        = 0.5
	// LimiterSize is the number of clients that a limiter tracks.
	LimiterSize = 50_000
)

// Limits is safe for concurrent use. Its methods return an error if the request must be refused.
type Limits struct {
	classes                        [classes]struct{ own, shared *leaky.Keyed }
	writes, delegatedWrites, tests *leaky.Keyed
	now                            func() time.Time
	metrics                        *Metrics
}

// NewLimits returns limits that nobody has used yet.
func NewLimits(now func() time.Time, metrics *Metrics) *Limits {
	limit := func(rate, burst float64) *leaky.Keyed {
		return &leaky.Keyed{Rate: rate, Burst: burst, MaxKeys: LimiterSize}
	}
	return &Limits{
		classes: [classes]struct{ own, shared *leaky.Keyed }{
			action: {limit(actionRate, actionBurst), limit(sharedActionRate, sharedActionBurst)},
			lookup: {limit(lookupRate, lookupBurst), limit(sharedLookupRate, sharedLookupBurst)},
			ballot: {limit(ballotRate, ballotBurst), limit(sharedBallotRate, sharedBallotBurst)},
			chunk:  {limit(chunkRate, chunkBurst), limit(sharedChunkRate, sharedChunkBurst)},
		},
		writes: limit(writeRate, WriteBurst), delegatedWrites: limit(delegatedShare*writeRate, delegatedShare*WriteBurst),
		tests: limit(writeRate, WriteBurst),
		now:   now, metrics: metrics,
	}
}

// Budgets names the caller, and the group that they cannot leave by taking a new identity. An account has no such
// group, and the reader of a shared link no identity: their names are "". A stranger has neither, because any budget
// that they could exhaust would be that of everyone behind the same proxy.
//
// Guests can drop their cookies, so their group is the meeting and the address. Those who are outside, those who are
// admitted and the moderators are separate groups, so that nobody can use up the budget of someone with more rights.
func (c *Call) Budgets() (own, shared string) {
	switch {
	case c.Proved == rights.Applications:
		return "", "key " + c.Key
	case c.account != "", c.Room == "":
		return c.account, ""
	case c.Identity != "":
		own = c.Room + " " + cmp.Or(string(c.Pass.Attendee), c.Identity)
	}
	return own, fmt.Sprint(c.Room, " ", c.Source(), " ", c.Proved, c.Proof.AdmittedMs != 0, c.Role().Moderates())
}

// take does nothing for an empty key.
func (l *Limits) take(from *leaky.Keyed, key string) error {
	if key == "" || from.Take(key, l.now()) {
		return nil
	}
	l.metrics.Count(EventRateLimited)
	return ErrRateLimited
}

// charge counts a request against its group only if the caller's own budget allows it, so that one caller cannot use up
// that of the group.
func (l *Limits) charge(c *Call, k class) error {
	own, shared := c.Budgets()
	if err := l.take(l.classes[k].own, own); err != nil {
		return err
	}
	return l.take(l.classes[k].shared, shared)
}

// Action counts the rare request to a polled route that costs as much as an action.
func (l *Limits) Action(c *Call) error { return l.charge(c, action) }

// Write counts a change of the request's meeting.
func (l *Limits) Write(c *Call) error { return l.WriteTo(c, c.Meeting) }

// WriteTo counts a write through Raft against a meeting's owner, or against a meeting that has none. Others depend on
// that budget, so the router refunds a request that turns out to be invalid.
func (l *Limits) WriteTo(c *Call, m *meetpb.Meeting) error {
	if c.Proved == rights.Invitees && !c.Standing.Owner {
		if err := l.takeRefundable(c, l.delegatedWrites, m.Id); err != nil {
			return err
		}
	}
	return l.takeRefundable(c, l.writes, cmp.Or(m.Owner, m.Id))
}

func (l *Limits) takeRefundable(c *Call, from *leaky.Keyed, key string) error {
	err := l.take(from, key)
	if err == nil {
		c.refunds = append(c.refunds, func() { from.Refund(key, l.now()) })
	}
	return err
}

// Test counts a connection test, which opens a room.
func (l *Limits) Test(c *Call) error { return l.take(l.tests, c.Room+c.Source()) }
