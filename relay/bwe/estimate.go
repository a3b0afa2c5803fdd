// Package bwe estimates the bitrate that a path can carry, from the delay of datagrams and the
// rate at which they arrive. An Estimator is for the path between two nodes: it limits the rate
// only after it has detected a queue. A Sender is for the path to a client: it allows only a rate
// that has arrived there before.
//
// Rates are in bytes per second. Times are in nanoseconds and are arguments.
package bwe

import "time"

// Sample is one datagram that arrived.
type Sample struct {
	Sent    int64 // by the sender's clock
	Arrived int64 // by the receiver's clock, of which only differences matter
	Size    int   // bytes, with headers
	// Held is true if the datagram may have waited on the sender after Sent. Then its delay
	// does not show the queue of the path.
	Held bool
}

// Estimator estimates one path. There is no limit until it detects a queue. Then it limits the
// rate to what arrives, or less until the queue is gone, and raises the limit slowly.
//
// The queue is the lowest delay in a report minus the lowest one of the last half minute. Jitter
// and the queues inside of QUIC delay some datagrams of a report, but a queue on the path delays
// all of them.
//
// The zero value is ready to use.
type Estimator struct {
	base     minWindow
	rate     rateMeter // of arrival
	pace     rateMeter // of sending
	newest   int64     // when the newest reported datagram was sent
	average  float64   // rate of arrival, averaged over a second
	queue    float64   // nanoseconds
	limit    float64   // a longer queue is overuse; higher if other senders keep the queue full
	cap      float64   // limit of the rate; 0 if there is none
	capacity float64   // rate that the path carried at the last overuse
	over     int       // consecutive reports of overuse
	// ignoreUntil is when the last decrease takes effect. Datagrams sent before do not change the
	// cap.
	ignoreUntil int64
	cutAt       int64 // last decrease
	fullAt      int64 // last decrease because of a queue
	lossy       bool
	cuts        int     // decreases since there was no queue
	bestAverage float64 // highest average of the last time, see bestFor
	lastReport  int64
	ready       bool
	limited     bool // the cap comes from Limit, and there was no queue since
	silence     silence
	transit     transit
	train       train
	proof       proof
}

// proof has the additional state for the path to a client. It is zero for a path between nodes.
type proof struct {
	start       float64 // the first cap
	least, most float64 // limits of the cap
	overused    bool    // there was a decrease
	probedUntil int64   // a queue in datagrams sent before may come from a probe or a scout
	late        int     // datagrams from which the last queue was computed
}

const (
	// A longer queue than queueLimit is overuse. Shorter ones come from jitter and bursts.
	queueLimit = 25e6
	// With a loss above shortLoss, shortQueue is overuse: the path drops what does not fit into a
	// short queue.
	shortQueue, shortLoss = 10e6, 0.05
	// queueLimitMax is the highest limit while other senders keep the queue full.
	queueLimitMax = 300e6
	// overReports is how many consecutive reports mean overuse. A single one can be a burst.
	overReports = 2
	// A queue longer than congestedAt is more than probes and bursts cause.
	congestedAt = 50e6
	// A queue of drainWithin/2 halves the rate. The new rate is between cutMost and cutLeast of the
	// capacity.
	drainWithin       = 400e6
	cutMost, cutLeast = 0.35, 0.9
	// The capacity is at least cutFloor of the average.
	cutFloor = 0.4
	// leastDrain is the minimum time until a decrease changes the queue.
	leastDrain = 100e6
	// If the queue remains after yieldAfter decreases, other senders cause it.
	yieldAfter = 3
	// bestFor is how many seconds the best average is remembered.
	bestFor = 20
	// A raised queue limit falls by the share relaxing per second.
	relaxing = 0.5
	// The cap grows by these shares per second, slowly after a decrease and later fast. Too high
	// a cap causes a queue of queueLimit for one round trip.
	slowGrowth, maxGrowth = 0.02, 0.6
	// equalGrowth is at most evenGrowth bytes per second and evenShare of the cap.
	evenGrowth, evenShare = 50_000, 0.2
	// minCap is enough for the audio of three speakers.
	minCap = 25_000
	// On a slow path, slackPackets of fullPacket bytes are not a queue, up to slackMost
	// nanoseconds.
	slackPackets, fullPacket, slackMost = 1.5, 1250, 120e6
	// One report of a queue longer than aFlood from a client is overuse, if at least floodSamples
	// datagrams waited. Fewer may have waited because the client was busy.
	aFlood       = 4 * queueLimit
	floodSamples = 5
	// averageOver is the time over which the rate of a client is averaged, in seconds.
	averageOver = 0.5
	// Without probes, the cap of a client is up to stretch times the average, because pictures
	// differ in size. Before the first overuse it is leap times the average.
	stretch, leap = 1.25, 1.5
	// After a decrease, stretch is reached only after stretchAfter.
	stretchAfter = 5e9
	// A rate above exceedShare of the cap exceeds it. Audio and retransmissions can cause that.
	exceedShare = 1.1
	// Rates below idleShare of the capacity do not show what the path carries.
	idleShare = 0.85
	// The budget for video is at least lastingShare of the capacity.
	lastingShare = 0.85
	// The cap is at most twice the rate plus headroom, so that an idle link can send a burst.
	headroom = 125_000
)

// Report updates the estimate from one report: the datagrams that arrived, and the share that was
// lost recently.
func (e *Estimator) Report(now int64, loss float64, samples []Sample) {
	least, newest, ok := e.take(now, samples)
	if !ok {
		return
	}
	e.newest = newest
	queue, excused := e.silence.excuse(now, e.pace.mean(), float64(least-e.base.add(now, least)), e.queue)
	e.queue = min(queue, e.transit.bound(now))
	if !e.ready {
		e.ready, e.limit, e.lastReport, e.cutAt, e.ignoreUntil = true, queueLimit, now, now, now
		e.cap = e.proof.start
		return
	}
	dt := min(float64(now-e.lastReport), 100e6) / 1e9
	e.updateAverage(now, dt, samples)
	e.lastReport = now
	e.bestAverage = max(e.bestAverage*(1-dt/bestFor), e.average)
	e.relax(dt)
	e.lossy = loss > shortLoss
	if !excused && !e.probed() {
		e.decide(now, dt)
	}
}

// probed reports whether the queue is one that a probe or a scout has left, and that drains by itself.
func (e *Estimator) probed() bool {
	return e.newest < e.proof.probedUntil && e.queue < probeExcused && !e.queueIsShort()
}

// updateAverage updates the average rate of arrival.
func (e *Estimator) updateAverage(now int64, dt float64, samples []Sample) {
	if e.proof.start == 0 {
		e.average += (e.rate.mean() - e.average) * min(dt, 1)
		return
	}
	// Clients report rarely, so the datagrams of one report are a burst. Average over more time.
	bytes := 0
	for _, s := range samples {
		bytes += s.Size
	}
	passed := max(float64(now-e.lastReport)/1e9, 0.01)
	e.average += (float64(bytes)/passed - e.average) * min(passed/averageOver, 1)
}

// take counts the datagrams, and returns the lowest delay and when the newest one was sent.
func (e *Estimator) take(now int64, samples []Sample) (least, newest int64, ok bool) {
	const none = 1<<63 - 1
	least, newest = none, -none
	oldest := int64(none)
	e.train = train{}
	for _, s := range samples {
		e.rate.add(s.Arrived, s.Size)
		e.pace.add(s.Sent, s.Size)
		delay := s.Arrived - s.Sent
		// Held datagrams count here, or the time in which only they arrive would be a silence.
		e.silence.came(s.Arrived, float64(delay-e.base.least()), s.Size)
		if !s.Held {
			e.train.came(s.Arrived, delay, s.Size)
			least = min(least, delay)
			newest, oldest = max(newest, s.Sent), min(oldest, s.Sent)
		}
	}
	if e.proof.start > 0 && least != none {
		// A report of a client covers a long time. Use only the second half for the queue.
		e.base.add(now, least)
		least = none
		e.proof.late = 0
		for _, s := range samples {
			if s.Sent >= oldest+(newest-oldest)/2 {
				least = min(least, s.Arrived-s.Sent)
				e.proof.late++
			}
		}
	}
	return least, newest, least != none
}

// relax lowers a raised queue limit after the queue of other senders is gone.
func (e *Estimator) relax(dt float64) {
	if e.queue < e.limit/2 {
		e.limit = max(e.limit*(1-relaxing*dt), queueLimit)
	}
}

// decrease lowers the cap. If that did not shorten the queue several times, other senders keep it
// full. They would take the whole path, so decrease then raises the queue limit and the cap
// instead.
func (e *Estimator) decrease(now int64) {
	e.limited, e.proof.overused = false, true
	e.cutAt, e.fullAt = now, now
	if !e.exceeded() {
		e.cuts++
	}
	if e.cuts > yieldAfter {
		e.cuts = 0
		e.limit = min(1.4*e.queue, queueLimitMax)
		e.cap = max(e.cap, 0.5*e.bestAverage)
		e.capacity = e.cap
		e.ignoreUntil = now
		return
	}
	e.measureCapacity()
	if e.proof.start > 0 {
		e.average = min(e.average, e.capacity) // the path carried more before
	}
	queue := e.expectedQueue(now)
	share := 1 - queue/drainWithin
	if e.limit > 2*queueLimit {
		share = cutLeast // other senders cause most of the queue
	}
	e.cap = max(e.capacity*min(max(share, cutMost), cutLeast), e.floor())
	// Ignore datagrams that are sent before the queue is gone.
	e.ignoreUntil = now + int64(min(max(queue, leastDrain), queueLimitMax))
}

// carried returns the current rate of arrival, which is the capacity while there is a queue. It
// has a minimum, because nothing arrives while a path pauses.
func (e *Estimator) carried() float64 { return max(e.recent(), cutFloor*e.average) }

// recent returns the recent rate of arrival. After a pause the datagrams that waited arrive at
// once, so the rate is then measured from the start of the pause.
func (e *Estimator) recent() float64 {
	recent := e.rate.recent()
	if rate, ok := e.silence.rate(); ok {
		return min(rate, recent)
	}
	return recent
}

// exceeded reports whether a client is sent more than the cap, which is possible for audio. Then
// a decrease cannot remove the queue or the loss.
func (e *Estimator) exceeded() bool {
	return e.proof.start > 0 && e.pace.mean() > exceedShare*e.cap
}

// measureCapacity sets the capacity to the current rate of arrival. If a client was sent little,
// and all of it arrived, the rate does not show the capacity. Then the delay has another reason,
// such as a busy client.
func (e *Estimator) measureCapacity() {
	carried := e.carried()
	sent := e.pace.recent()
	if e.proof.start > 0 && carried < idleShare*e.capacity && sent < idleShare*e.capacity && carried > 0.95*sent {
		carried = idleShare * e.capacity
	}
	if e.proof.start > 0 && e.train.narrow(e.average) {
		carried = min(carried, e.train.rate()) // the path has just become narrower
	}
	if e.proof.start > 0 {
		// A client can report that packets arrived in a shorter time than they did, so the
		// capacity is also limited by what was sent.
		carried = min(carried, max(e.cap, stretch*e.average, stretch*e.pace.mean()))
	}
	e.capacity = carried
}

// expectedQueue estimates the current queue. The last report is older by the time that the queue
// itself takes.
func (e *Estimator) expectedQueue(now int64) float64 {
	excess := 0.0
	if e.capacity > 0 {
		excess = max(e.pace.recent()/e.capacity-1, 0)
	}
	return e.queue + excess*float64(now-e.newest)
}

// decide raises or lowers the cap after a report.
func (e *Estimator) decide(now int64, dt float64) {
	limit := e.limit
	if e.lossy {
		limit = min(limit, shortQueue)
	}
	limit += e.slack(e.capacity)
	switch {
	case e.queue <= limit:
		e.over = 0
	case e.queue > aFlood && e.proof.late >= floodSamples,
		e.proof.start > 0 && e.train.narrow(e.average):
		e.over += overReports
	default:
		e.over++
	}
	if e.queue < queueLimit/2+e.slack(e.capacity) {
		e.cuts = 0 // the decrease has removed the queue
	}
	switch {
	case e.over >= overReports && e.newest >= e.ignoreUntil:
		e.decrease(now)
	case e.over >= overReports && e.cap > 1.1*e.recent():
		// The path has become narrower since the last decrease.
		e.measureCapacity()
		e.cap = max(e.capacity*cutMost, e.floor())
		e.ignoreUntil = max(e.ignoreUntil, now+int64(leastDrain))
	case e.cap > 0 && e.newest >= e.ignoreUntil && e.queueIsShort():
		e.raise(now, dt)
	}
}

// slack returns the delay of a few full packets on a slow path to a client, in nanoseconds.
func (e *Estimator) slack(rate float64) float64 {
	if e.proof.start == 0 || rate == 0 {
		return 0
	}
	return min(slackPackets*fullPacket/rate*1e9, slackMost)
}

// queueIsShort reports whether the cap may grow.
func (e *Estimator) queueIsShort() bool { return e.queue <= e.calmQueue()+e.slack(e.capacity) }

// calmQueue is the longest queue at which the cap may grow.
func (e *Estimator) calmQueue() float64 {
	if e.limit > 2*queueLimit {
		return 0.95 * e.limit
	}
	return e.limit / 2
}

// raise raises the cap: fast up to the last capacity, slowly above it, and faster after a longer
// time without a queue.
func (e *Estimator) raise(now int64, dt float64) {
	if e.proof.start > 0 && e.cap >= 0.95*e.capacity {
		e.followAverage(now)
		return
	}
	calm := float64(now-e.cutAt) / 1e9
	switch {
	case e.cap < 0.95*e.capacity:
		e.cap = min(e.cap*(1+2*dt), 0.95*e.capacity)
	case calm < 1.5:
		e.cap += (slowGrowth*e.cap + e.equalGrowth()) * dt
	default:
		e.cap += (min(0.05*calm, maxGrowth)*e.cap + e.equalGrowth()) * dt
	}
	// Whether the path carries a higher rate is unknown until it is used.
	if most := max(2*e.rate.mean()+headroom, 0.95*e.capacity); calm > 3 {
		e.cap = min(e.cap, most)
	}
}

// equalGrowth returns by how much the cap of every link grows per second. A decrease takes the
// same share of all caps. So of two links that share a path, the one with the lower cap catches
// up.
func (e *Estimator) equalGrowth() float64 {
	if e.proof.start > 0 {
		return 0
	}
	return min(evenGrowth, evenShare*e.cap)
}

// followAverage raises the cap of a client with the average rate of arrival. Before the first
// overuse it raises the cap more, so that a good path is used soon.
func (e *Estimator) followAverage(now int64) {
	if !e.proof.overused {
		e.raiseTo(leap * e.average)
		return
	}
	e.raiseTo((1 + (stretch-1)*min(float64(now-e.fullAt)/stretchAfter, 1)) * e.average)
}

// idle is called after a time in which nothing was sent, because the queue is gone then.
func (e *Estimator) idle() {
	e.queue, e.over = 0, 0
	e.raiseTo(0.95 * e.capacity)
}

// raiseTo raises the cap to a rate that has arrived.
func (e *Estimator) raiseTo(rate float64) {
	e.cap = min(max(e.cap, rate), e.proof.most)
}

// floor returns the lowest cap.
func (e *Estimator) floor() float64 {
	if e.proof.start > 0 {
		return e.proof.least
	}
	return minCap
}

// lastingCap returns the cap for after the queue is gone.
func (e *Estimator) lastingCap() float64 {
	return max(e.cap, min(lastingShare*e.capacity, e.proof.most))
}

// Cap returns the highest rate for the whole path, in bytes per second, or 0 if there is no limit.
func (e *Estimator) Cap() float64 { return e.cap }

// Queue returns the delay by the queue on the path.
func (e *Estimator) Queue() time.Duration { return time.Duration(e.queue) }

// Delivered returns the rate of arrival in bytes per second.
func (e *Estimator) Delivered() float64 { return e.rate.mean() }

// Limit sets the cap to the current rate of arrival. It is for congestion that causes no delay,
// such as loss by a policer.
func (e *Estimator) Limit(now int64) {
	if !e.ready {
		return
	}
	e.capacity = max(e.rate.mean(), e.floor())
	e.limited = e.limited || e.cap == 0
	if e.cutAt = now; e.cap == 0 || e.cap > e.capacity || e.proof.start == 0 {
		e.cap = e.capacity
	}
}

// Unlimit undoes Limit, unless a queue limited the path before or since.
func (e *Estimator) Unlimit() {
	if e.limited {
		e.cap, e.capacity, e.limited = 0, 0, false
	}
}
