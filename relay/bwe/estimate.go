// Package bwe implements bandwidth estimation based on packet delay and receive rate. An Estimator handles the path
// between two nodes, and limits the rate only after it detects queueing. A Sender handles the path to a client, and
// allows only rates that the path has already delivered.
//
// Rates are in bytes per second. Times are in nanoseconds and are passed in as arguments.
package bwe

import (
	"cmp"
	"time"
)

// Sample describes one received datagram.
type Sample struct {
	Sent    int64 // on the sender's clock
	Arrived int64 // on the receiver's clock; only differences are meaningful
	Size    int   // bytes, including headers
	// Held is true if the sender may have buffered the datagram after the time in Sent. The datagram's delay then does
	// not reflect queueing on the path.
	Held bool
}

// Estimator estimates the bandwidth of one path. It sets no cap until it detects queueing. It then caps the send rate
// at the receive rate, or lower until the queue drains, and raises the cap slowly.
//
// The queueing delay is the minimum delay in a report minus the minimum delay over the last 30 seconds. The minimum is
// used because jitter and QUIC's internal queues delay only some of the datagrams in a report, whereas a queue on the
// path delays all of them.
//
// The zero value is ready to use.
type Estimator struct {
	base         minWindow
	rate         rateMeter // receive rate
	pace         rateMeter // send rate
	newest       int64     // send time of the newest reported datagram
	average      float64   // receive rate, averaged over one second
	queue        float64   // queueing delay in nanoseconds
	limit        float64   // overuse threshold for queue; raised if cross traffic keeps the queue full
	cap          float64   // rate limit; 0 if uncapped
	capacity     float64   // rate that the path delivered at the last overuse
	overuseCount int       // consecutive reports that indicate overuse
	// ignoreUntil is when the last rate decrease takes effect. Datagrams sent before then do not affect the cap.
	ignoreUntil int64
	cutAt       int64 // time of the last decrease
	fullAt      int64 // time of the last decrease caused by queueing
	lossy       bool
	delay       int64 // minimum of the last report
	reordering  int64 // see SetReordering
	reordered   reorderingReview
	review      decreaseReview
	cuts        int     // decreases since the queue last drained
	bestAverage float64 // highest recent average; see bestAverageDecay
	lastReport  int64
	ready       bool
	limited     bool // the cap was set by Limit, and no queueing has been detected since
	buffer      buffer
	stall       stallDetector
	transit     transit
	train       train
	client      clientState
}

// clientState holds the additional state for a path to a client. It is zero for a path between nodes.
type clientState struct {
	start            float64 // initial cap
	minRate, maxRate float64 // lower and upper bounds on the cap
	overused         bool    // the cap has been decreased at least once
	probedUntil      int64   // datagrams sent before this time may have queued behind a probe or scout
	queueSamples     int     // number of datagrams used for the last queue measurement
}

const (
	// A queueing delay above queueLimit indicates overuse. Shorter delays are caused by jitter and bursts.
	queueLimit = 25e6
	// If the loss exceeds shortLoss, the overuse threshold drops to shortQueue, because the path may have a shallow
	// buffer that is overflowing.
	shortQueue, shortLoss = 10e6, 0.05
	// queueLimitMax is the highest overuse threshold, used while cross traffic keeps the queue full.
	queueLimitMax = 300e6
	// overuseReports is the number of consecutive reports needed to declare overuse. A single report may just reflect a
	// burst.
	overuseReports = 2
	// A queueing delay above congestedQueue is too long to be explained by probes and bursts.
	congestedQueue = 50e6
	// A rate decrease is proportional to the queueing delay: a delay of drainTime/2 halves the rate. The new rate is
	// between minCutFactor and maxCutFactor times the capacity.
	drainTime                  = 400e6
	minCutFactor, maxCutFactor = 0.35, 0.9
	// The measured capacity is at least cutFloor times the average receive rate.
	cutFloor = 0.4
	// minDrainTime is the minimum time that a rate decrease needs to shorten the queue.
	minDrainTime = 100e6
	// A queue that persists after yieldAfter rate decreases is attributed to cross traffic.
	yieldAfter = 3
	// bestAverageDecay is the time constant, in seconds, with which bestAverage decays.
	bestAverageDecay = 20
	// A raised overuse threshold decays by the fraction relaxRate per second.
	relaxRate = 0.5
	// The cap grows by the fraction slowGrowth per second just after a decrease, and later by up to maxGrowth. If the
	// cap overshoots the capacity, the result is a queueing delay of queueLimit for one round trip.
	slowGrowth, maxGrowth = 0.02, 0.6
	// The additive increase is limited to maxAdditiveRate bytes per second and to maxAdditiveShare of the cap.
	maxAdditiveRate, maxAdditiveShare = 50_000, 0.2
	// minCap is enough for the audio of three speakers.
	minCap = 25_000
	// On a slow path, the time to transmit slackPackets packets of fullPacket bytes does not count as queueing delay,
	// up to maxSlack nanoseconds.
	slackPackets, fullPacket, maxSlack = 1.5, 1250, 120e6
	// On a path to a client, a single report indicates overuse if it shows a queueing delay above severeQueue for at
	// least severeQueueSamples datagrams. If fewer datagrams were delayed, the client may just have been busy.
	severeQueue        = 4 * queueLimit
	severeQueueSamples = 5
	// averageWindow is the time in seconds over which a client's receive rate is averaged.
	averageWindow = 0.5
	// Without probes, a client's cap rises to at most steadyGain times the average receive rate, to allow for varying
	// frame sizes. Before the first overuse, the factor is startupGain.
	steadyGain, startupGain = 1.25, 1.5
	// After a rate decrease, the gain applied to the average receive rate ramps up to steadyGain over gainRampTime.
	gainRampTime = 5e9
	// A send rate above exceedShare times the cap counts as exceeding the cap. Audio and retransmissions can cause
	// this.
	exceedShare = 1.1
	// Rates below idleShare times the capacity are too low to measure the capacity of the path.
	idleShare = 0.85
	// The video budget is at least sustainedShare times the capacity.
	sustainedShare = 0.85
	// The cap is at most twice the rate plus headroom, so that an idle link can send a burst.
	headroom = 125_000
)

// Report updates the estimate from one feedback report, which consists of the recent loss fraction and the datagrams
// received.
func (e *Estimator) Report(now int64, loss float64, samples []Sample) {
	minDelay, newest, ok := e.addSamples(now, samples)
	if !ok {
		return
	}
	e.newest, e.delay = newest, minDelay
	e.reviewReordering(now, loss)
	base := e.base.add(now, minDelay)
	// The mean is zero during the first frame after a pause, and any receive rate would then count as a burst.
	pace := max(e.pace.mean(), e.pace.filling())
	queue, excused := e.stall.filter(now, pace, float64(e.withoutReordering(minDelay, samples)-base), e.queue)
	e.queue = min(queue, e.transit.bound(now))
	if !e.ready {
		e.ready, e.limit, e.lastReport, e.cutAt, e.ignoreUntil = true, queueLimit, now, now, now
		e.cap = e.client.start
		return
	}
	dt := min(float64(now-e.lastReport), 100e6) / 1e9
	e.updateAverage(now, dt, samples)
	e.lastReport = now
	e.bestAverage = max(e.bestAverage*(1-dt/bestAverageDecay), e.average)
	e.relax(dt)
	e.lossy = loss > shortLoss
	e.reviewDecrease(now, loss)
	if !excused && !e.probed() {
		e.decide(now, dt)
	}
}

// probed reports whether the current queue was caused by a probe or a scout, in which case it will drain without a rate
// decrease.
func (e *Estimator) probed() bool {
	return e.newest < e.client.probedUntil && e.queue < probeQueueTolerance && !e.queueIsShort()
}

// updateAverage updates the average receive rate.
func (e *Estimator) updateAverage(now int64, dt float64, samples []Sample) {
	if e.client.start == 0 {
		e.average += (e.rate.mean() - e.average) * min(dt, 1)
		return
	}
	// Clients report infrequently, so each report looks like a burst. Average over a longer period.
	bytes := 0
	for _, s := range samples {
		bytes += s.Size
	}
	elapsed := max(float64(now-e.lastReport)/1e9, 0.01)
	e.average += (float64(bytes)/elapsed - e.average) * min(elapsed/averageWindow, 1)
}

// addSamples records the samples and returns their minimum delay and latest send time.
func (e *Estimator) addSamples(now int64, samples []Sample) (minDelay, newest int64, ok bool) {
	const none = 1<<63 - 1
	minDelay, newest = none, -none
	oldest := int64(none)
	e.train = train{}
	for _, s := range samples {
		e.rate.add(s.Arrived, s.Size)
		e.pace.add(s.Sent, s.Size)
		delay := s.Arrived - s.Sent
		// Include held datagrams here. Otherwise a period in which only held datagrams arrive would look like a stall.
		e.stall.onReceived(s.Arrived, float64(delay-e.base.minimum()), s.Size)
		if !s.Held {
			e.train.onReceived(s.Arrived, delay, s.Size)
			minDelay = min(minDelay, delay)
			newest, oldest = max(newest, s.Sent), min(oldest, s.Sent)
		}
	}
	if e.client.start > 0 && minDelay != none {
		// A client's report covers a long period, so measure the queue from its second half only.
		e.base.add(now, minDelay)
		minDelay = none
		e.client.queueSamples = 0
		for _, s := range samples {
			if s.Sent >= oldest+(newest-oldest)/2 {
				minDelay = min(minDelay, s.Arrived-s.Sent)
				e.client.queueSamples++
			}
		}
	}
	return minDelay, newest, minDelay != none
}

// relax lowers a raised overuse threshold once the queue caused by cross traffic has drained.
func (e *Estimator) relax(dt float64) {
	if e.queue < e.limit/2 {
		e.limit = max(e.limit*(1-relaxRate*dt), queueLimit)
	}
}

// decrease lowers the cap. If several decreases have failed to shorten the queue, cross traffic is keeping it full and
// would starve this flow. In that case decrease raises the overuse threshold and the cap instead.
func (e *Estimator) decrease(now int64) {
	e.startReview()
	e.limited, e.client.overused = false, true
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
	if e.client.start > 0 {
		e.average = min(e.average, e.capacity) // the old average still reflects the earlier, higher capacity
	}
	queue := e.expectedQueue(now)
	share := 1 - queue/drainTime
	if e.limit > 2*queueLimit {
		share = maxCutFactor // most of the queue is cross traffic
	}
	e.cap = max(e.capacity*min(max(share, minCutFactor), maxCutFactor), e.floor())
	// Ignore feedback on datagrams that are sent before the queue has drained.
	e.ignoreUntil = now + int64(min(max(queue, minDrainTime), queueLimitMax))
}

// carried returns the current receive rate, which equals the capacity while there is a queue. The result is at least
// cutFloor times the average rate, because the receive rate drops to zero while the path is stalled.
func (e *Estimator) carried() float64 { return max(e.recent(), cutFloor*e.average) }

// recent returns the recent receive rate. After a stall, the delayed datagrams arrive in a burst, so the rate is then
// measured from the start of the stall.
func (e *Estimator) recent() float64 {
	recent := e.rate.recent()
	if rate, ok := e.stall.rate(); ok {
		return min(rate, recent)
	}
	return recent
}

// exceeded reports whether the send rate to a client exceeds the cap, which can happen because audio is not
// rate-limited. In that case, lowering the cap cannot reduce the queue or the loss.
func (e *Estimator) exceeded() bool {
	return e.client.start > 0 && e.pace.mean() > exceedShare*e.cap
}

// measureCapacity sets the capacity to the current receive rate. If the send rate to a client was low and everything
// arrived, the receive rate does not reflect the capacity, and the delay has another cause, such as a busy client.
func (e *Estimator) measureCapacity() {
	carried := e.carried()
	sent := e.pace.recent()
	if e.client.start > 0 && carried < idleShare*e.capacity && sent < idleShare*e.capacity && carried > 0.95*sent {
		carried = idleShare * e.capacity
	}
	if e.client.start > 0 && e.train.capacityDropped(e.average) {
		carried = min(carried, e.train.rate()) // the capacity has just dropped
	}
	if e.client.start > 0 {
		// A client can report arrival times that are closer together than they really were, so also limit the capacity
		// by the send rate.
		carried = min(carried, max(e.cap, steadyGain*e.average, steadyGain*e.pace.mean()))
	}
	e.capacity = carried
}

// expectedQueue extrapolates the current queueing delay from the last report. That report is out of date, because the
// queue delayed it too.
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
	// Before the first decrease, the receive rate is what that decrease would take for the capacity.
	limit += e.slack(cmp.Or(e.capacity, max(e.average, e.rate.mean())))
	switch {
	case e.queue <= limit:
		e.overuseCount = 0
	case e.queue > severeQueue && e.client.queueSamples >= severeQueueSamples,
		e.client.start > 0 && e.train.capacityDropped(e.average):
		e.overuseCount += overuseReports
	default:
		e.overuseCount++
	}
	if e.queue < queueLimit/2+e.slack(e.capacity) {
		e.cuts = 0 // the decrease has drained the queue
	}
	switch {
	case e.overuseCount >= overuseReports && e.newest >= e.ignoreUntil:
		e.decrease(now)
	case e.overuseCount >= overuseReports && e.cap > 1.1*e.recent():
		// The capacity has dropped further since the last decrease.
		e.measureCapacity()
		e.cap = max(e.capacity*minCutFactor, e.floor())
		e.ignoreUntil = max(e.ignoreUntil, now+int64(minDrainTime))
	case e.cap > 0 && e.newest >= e.ignoreUntil && e.queueIsShort():
		e.raise(now, dt)
	}
}

// slack returns the time, in nanoseconds, to transmit a few full-size packets on a slow path to a client.
func (e *Estimator) slack(rate float64) float64 {
	if e.client.start == 0 || rate == 0 {
		return 0
	}
	return min(slackPackets*fullPacket/rate*1e9, maxSlack)
}

// queueIsShort reports whether the queue is short enough for the cap to grow.
func (e *Estimator) queueIsShort() bool { return e.queue <= e.growthThreshold()+e.slack(e.capacity) }

// growthThreshold returns the longest queueing delay at which the cap may grow.
func (e *Estimator) growthThreshold() float64 {
	if e.limit > 2*queueLimit {
		return 0.95 * e.limit
	}
	return e.limit / 2
}

// raise increases the cap. The cap grows quickly up to the last measured capacity and slowly beyond it, then
// accelerates for as long as no queue appears.
func (e *Estimator) raise(now int64, dt float64) {
	if e.client.start > 0 && e.cap >= 0.95*e.capacity {
		e.followAverage(now)
		return
	}
	sinceCut := float64(now-e.cutAt) / 1e9
	switch {
	case e.cap < 0.95*e.capacity:
		e.cap = min(e.cap*(1+2*dt), 0.95*e.capacity)
	case sinceCut < 1.5:
		e.cap += (slowGrowth*e.cap + e.additiveIncrease()) * dt
	default:
		e.cap += (min(0.05*sinceCut, maxGrowth)*e.cap + e.additiveIncrease()) * dt
	}
	// Do not raise the cap far above the rate in use, because higher rates are untested.
	if ceiling := max(2*e.rate.mean()+headroom, 0.95*e.capacity); sinceCut > 3 {
		e.cap = min(e.cap, ceiling)
	}
}

// additiveIncrease returns the amount by which every link's cap grows per second. Decreases are multiplicative, so when
// two links share a bottleneck, the one with the lower cap catches up (AIMD).
func (e *Estimator) additiveIncrease() float64 {
	if e.client.start > 0 {
		return 0
	}
	return min(maxAdditiveRate, maxAdditiveShare*e.cap)
}

// followAverage raises a client's cap in proportion to the average receive rate. It uses a higher gain before the first
// overuse, to ramp up quickly on a good path.
func (e *Estimator) followAverage(now int64) {
	if !e.client.overused {
		e.raiseTo(startupGain * e.average)
		return
	}
	e.raiseTo((1 + (steadyGain-1)*min(float64(now-e.fullAt)/gainRampTime, 1)) * e.average)
}

// idle is called when nothing has been sent for long enough that the queue must have drained.
func (e *Estimator) idle() {
	e.queue, e.overuseCount = 0, 0
	e.raiseTo(0.95 * e.capacity)
}

// raiseTo raises the cap to a rate that the path has delivered.
func (e *Estimator) raiseTo(rate float64) {
	e.cap = min(max(e.cap, rate), e.client.maxRate)
}

// floor returns the minimum cap.
func (e *Estimator) floor() float64 {
	if e.client.start > 0 {
		return e.client.minRate
	}
	return minCap
}

// sustainedCap returns the cap that will apply once the queue has drained.
func (e *Estimator) sustainedCap() float64 {
	return max(e.cap, min(sustainedShare*e.capacity, e.client.maxRate))
}

// Cap returns the rate limit for the whole path in bytes per second, or 0 if there is no limit.
func (e *Estimator) Cap() float64 { return e.cap }

// Queue returns the queueing delay on the path.
func (e *Estimator) Queue() time.Duration { return time.Duration(e.queue) }

// Delivered returns the receive rate in bytes per second.
func (e *Estimator) Delivered() float64 { return e.rate.mean() }

// Limit sets the cap to the current receive rate. It handles congestion that adds no delay, such as loss caused by a
// traffic policer.
func (e *Estimator) Limit(now int64) {
	if !e.ready {
		return
	}
	e.capacity = max(e.rate.mean(), e.floor())
	e.limited, e.buffer.depthAtLimit = e.limited || e.cap == 0, int64(e.queue)
	e.cutAt = now
	// A long queue only drains while the cap stays below the receive rate.
	mayRaise := e.client.start == 0 && e.queue <= congestedQueue
	if e.cap == 0 || e.cap > e.capacity || mayRaise {
		e.cap = e.capacity
	}
}

// Unlimit undoes Limit, unless queueing has also capped the path, before or after the call to Limit.
func (e *Estimator) Unlimit() {
	if e.limited {
		e.cap, e.capacity, e.limited = 0, 0, false
	}
}
