package overload

import "time"

// SampleInterval is how often a Shedder expects a Sample.
const SampleInterval = 100 * time.Millisecond

const (
	// A queue that never falls below lateWait is a standing queue rather than a burst, as in CoDel (RFC 8289 section
	// 3.1). Below calmWait, which is several ticks of a media loop, the node keeps up.
	lateWait, calmWait = 50 * time.Millisecond, 20 * time.Millisecond
	// stepSamples is the number of samples over which a standing queue is observed before each step. Counting samples
	// instead of time ignores a pause of the process, however long.
	stepSamples = 3
	// No step is taken while the queue will be empty within drainTime, or shrinks by fastDrain seconds per second.
	drainTime, fastDrain = time.Second, 0.5
	// A wait that grows by fastGrowth seconds per second means twice the load that the node can carry. Halving the frame
	// rate is then not enough, and a lower resolution needs keyframes, which are behind the queue.
	fastGrowth = 0.5

	// trafficLimit is the share of the bandwidth that media may use. The rest is for signalling and link-layer headers.
	// Nothing is restored above calmTraffic.
	trafficLimit, calmTraffic = 0.95, 0.85
	// backlogLimit caps the modelled queue of the network, because a real one overflows.
	backlogLimit = 200 * time.Millisecond

	// A level is restored after restoreDelay without a queue, which is enough to see the effect of the previous one. A
	// level roughly doubles the load, so below ampleUsage it will fit, and quickRestoreDelay applies.
	restoreDelay, quickRestoreDelay = 1500 * time.Millisecond, 300 * time.Millisecond
	ampleUsage                      = 0.4
	// An attempt to restore a level has failed if the node must shed again within relapseWindow. It is retried with
	// exponential backoff, or as soon as the usage falls to reliefShare of what it was before the attempt.
	relapseWindow          = 10 * time.Second
	minBackoff, maxBackoff = 4 * time.Second, time.Minute
	reliefShare            = 0.7
	// sampleWeight averages the usage over about three samples.
	sampleWeight = 0.3
)

// Sample describes the packet path since the previous sample.
type Sample struct {
	Elapsed time.Duration
	// Wait is the minimum time that packets waited for the CPU.
	Wait time.Duration
	// Busy is the fraction of the time in which the packet path was running or waiting for the CPU.
	Busy float64
	// Traffic is the send rate as a fraction of the node's bandwidth, or 0 if the bandwidth is unknown.
	Traffic float64
}

// Shedder decides how much a node sheds. Only waiting packets make it shed; the usage only decides how soon it tries to
// restore a level. It does no I/O and reads no clock. The zero value is ready to use.
type Shedder struct {
	state         Shedding
	now           time.Duration // sum of Sample.Elapsed
	busy, traffic float64       // smoothed
	// backlog is how long packets would wait in front of a network that carries trafficLimit. The real queue is often in
	// a switch or a hypervisor, where the node cannot see it.
	backlog time.Duration

	queue    standingQueue
	calm     time.Duration    // time without a queue at this level
	restored bool             // the last change lowered the level
	attempts [numShed]attempt // by the level that was left
}

// attempt is the latest attempt to go from a level to the one below.
type attempt struct {
	at      time.Duration
	usage   float64       // before the attempt
	backoff time.Duration // 0 unless recent attempts have failed
}

// Add takes the next sample and returns what to shed.
func (s *Shedder) Add(in Sample) Shedding {
	s.now += in.Elapsed
	s.busy += (in.Busy - s.busy) * sampleWeight
	s.traffic += (in.Traffic - s.traffic) * sampleWeight
	s.backlog = min(max(s.backlog+time.Duration((in.Traffic/trafficLimit-1)*float64(in.Elapsed)), 0), backlogLimit)

	wait, cause := in.Wait, CPU
	if s.backlog > wait {
		wait, cause = s.backlog, Bandwidth
	}
	if s.calm += in.Elapsed; wait > calmWait || s.traffic > calmTraffic {
		s.calm = 0
	}
	if growth, ok := s.queue.persists(s.now, wait); ok {
		s.shed(cause, growth)
	} else if s.state.Level != ShedNothing {
		s.restore()
	}
	return s.state
}

func (s *Shedder) shed(cause Cause, growth float64) {
	if growth >= fastGrowth && s.state.Level != ShedNothing && !s.restored {
		s.state.Level = max(s.state.Level, ShedThumbnailMotion-1)
	}
	s.state = Shedding{min(s.state.Level+1, ShedVideo), cause}
	// Only the first step counts as a relapse. Further ones may be needed just to drain the queue.
	switch a := &s.attempts[s.state.Level]; {
	case s.now-a.at > relapseWindow:
		a.backoff = 0
	case s.restored:
		a.backoff = min(max(2*a.backoff, minBackoff), maxBackoff)
	}
	s.restored = false
}

func (s *Shedder) restore() {
	usage, delay := s.busy, restoreDelay
	if s.state.Cause == Bandwidth {
		usage = s.traffic
	}
	a := &s.attempts[s.state.Level]
	if max(s.busy, s.traffic) < ampleUsage {
		delay = quickRestoreDelay
	}
	if s.calm < delay || s.now-a.at < a.backoff && usage > reliefShare*a.usage {
		return
	}
	a.at, a.usage, s.calm, s.restored = s.now, usage, 0, true
	if s.state.Level--; s.state.Level == ShedNothing {
		s.state = Shedding{}
	}
}

// standingQueue observes a queue for stepSamples at a time.
type standingQueue struct {
	samples     int
	since, wait time.Duration // the first sample of the observation
}

// persists reports whether an observation has just ended with a queue that does not drain, and by how many seconds
// per second the wait has grown.
func (q *standingQueue) persists(now, wait time.Duration) (growth float64, ok bool) {
	before := *q
	switch {
	case wait < lateWait:
		q.samples = 0
	case q.samples == 0:
		*q = standingQueue{1, now, wait}
	case q.samples == stepSamples:
		*q = standingQueue{1, now, wait}
		growth = float64(wait-before.wait) / float64(now-before.since)
		return growth, -growth < min(float64(wait)/float64(drainTime), fastDrain)
	default:
		q.samples++
	}
	return 0, false
}
