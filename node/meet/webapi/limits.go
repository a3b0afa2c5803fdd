package webapi

import (
	"cmp"
	"time"

	meetpb "maille/proto/meet"
	"maille/relay/leaky"
)

// Rate limits of one node, in requests per second.
const (
	// Actions are limited per host, and per room and address for other participants. The burst is a show of hands
	// behind one NAT.
	actionRate  = 20
	actionBurst = 200
	// Ballots are limited per room and address. A ministry behind one NAT answers a poll within seconds.
	ballotRate  = 500
	ballotBurst = 2000
	// Chunks of attachments are limited per participant, whose page transfers up to 30 per second for each file.
	chunkRate  = 100
	chunkBurst = 200
	// Writes go through Raft, and are limited per owner.
	writeRate  = 1
	WriteBurst = 20
	// LimiterSize is the number of clients that a limiter tracks.
	LimiterSize = 50_000
)

// Limits is safe for concurrent use. Its methods return an error if the request must be refused.
type Limits struct {
	actions, ballots, chunks, writes leaky.Keyed
	now                              func() time.Time
	metrics                          *Metrics
}

// NewLimits returns limits that nobody has used yet.
func NewLimits(now func() time.Time, metrics *Metrics) *Limits {
	return &Limits{
		actions: leaky.Keyed{Rate: actionRate, Burst: actionBurst, MaxKeys: LimiterSize},
		ballots: leaky.Keyed{Rate: ballotRate, Burst: ballotBurst, MaxKeys: LimiterSize},
		chunks:  leaky.Keyed{Rate: chunkRate, Burst: chunkBurst, MaxKeys: LimiterSize},
		writes:  leaky.Keyed{Rate: writeRate, Burst: WriteBurst, MaxKeys: LimiterSize},
		now:     now, metrics: metrics,
	}
}

func (l *Limits) take(from *leaky.Keyed, key string) error {
	if from.Take(key, l.now()) {
		return nil
	}
	l.metrics.Count(EventRateLimited)
	return ErrRateLimited
}

// Action counts a request that uses the room.
func (l *Limits) Action(c *Call) error {
	if c.Role().Moderates() {
		return l.take(&l.actions, string(c.Pass.Attendee))
	}
	return l.take(&l.actions, c.Room+c.Source()) // a guest can have any number of pseudonyms
}

// Ballot counts a ballot, or an answer to a poll.
func (l *Limits) Ballot(c *Call) error { return l.take(&l.ballots, c.Room+c.Source()) }

// Chunk counts a request that uploads or downloads a part of an attachment.
func (l *Limits) Chunk(c *Call) error { return l.take(&l.chunks, string(c.Pass.Attendee)) }

// Write counts a write to the directory against a meeting's owner, or against a meeting that has none.
func (l *Limits) Write(m *meetpb.Meeting) error { return l.take(&l.writes, cmp.Or(m.Owner, m.Id)) }

// Test counts a connection test, which opens a room.
func (l *Limits) Test(c *Call) error { return l.take(&l.writes, "test "+c.Room+c.Source()) }
