package path

import (
	"sync"
	"time"

	"maille/relay"
	"maille/relay/wire"
)

// Arrival reports are sent at intervals of ReportEvery, or as soon as reportFull unreported datagrams have arrived. A
// report costs about 100 bytes and wakes both nodes, so reports are at least minReportInterval apart.
const (
	ReportEvery       = int64(25 * time.Millisecond)
	reportFull        = 768
	minReportInterval = int64(5 * time.Millisecond)
	// At most maxReported datagrams are reported at one time, split across several reports. That is 80 ms at 2 Gbit/s,
	// and a quarter of the sequence numbers. The ring starts at minArrivals entries and grows with the rate.
	maxReported = 32 * wire.MaxReport
	minArrivals = 2 * wire.MaxReport
	// A datagram is included in every report for at least reportRepeatTime, so that lost reports are not mistaken for
	// lost media.
	reportRepeatTime = int64(80 * time.Millisecond)
	// maxPastReports limits how many reports repeat the same datagram.
	maxPastReports = 8
)

// Arrivals records received datagrams by link sequence number, and keeps each one until it has been included in enough
// reports.
type Arrivals struct {
	mu          sync.Mutex // guards the fields below
	ring        []arrival
	newest      uint16
	started     bool
	unreported  int    // datagrams received since the last report
	dueAt       int64  // when the next report is due
	reportedAt  int64  // when the last report was sent
	nextCheck   int64  // time of the caller's next scheduled call to Due
	firstSeq    uint16 // first sequence number of the next report
	lateCount   uint16 // datagrams that arrived too late for any report
	reports     [maxPastReports]pastReport
	reportCount int
	reordering  reordering
}

// pastReport records the end of a sent report's sequence number range and when the report was sent.
type pastReport struct {
	end uint16
	at  int64
}

type arrival struct {
	seq uint16
	got bool
	at  uint32
}

func ticks(at int64) uint32 { return uint32(at / wire.Tick) }

// Note records that datagram seq arrived at time at. It returns true if the reporting goroutine must be woken because a
// report is now due before nextCheck.
func (a *Arrivals) Note(seq uint16, at, now int64) (wake bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.started {
		a.started, a.newest, a.firstSeq, a.dueAt = true, seq, seq, now
		a.ring = make([]arrival, minArrivals)
	}
	if int16(seq-a.newest) > 0 {
		a.grow(int(seq-a.firstSeq) + 1)
		// The slots of skipped sequence numbers still hold entries from the previous pass through the ring.
		for q := a.newest + 1; q != seq && seq-q < uint16(len(a.ring)); q++ {
			a.ring[int(q)%len(a.ring)] = arrival{seq: q}
		}
		a.newest = seq
		if seq-a.firstSeq >= maxReported {
			a.firstSeq = seq - maxReported + 1
		}
	}
	if int16(seq-a.firstSeq) < 0 {
		a.lateCount++
	} else {
		a.ring[int(seq)%len(a.ring)] = arrival{seq: seq, got: true, at: ticks(at)}
	}
	a.unreported++
	switch a.unreported {
	case 1:
		a.dueAt = now + ReportEvery
	case reportFull:
		a.dueAt = max(now, a.reportedAt+minReportInterval)
	default:
		return false
	}
	if a.dueAt >= a.nextCheck {
		return false
	}
	a.nextCheck = a.dueAt
	return true
}

// grow makes the ring hold the given number of datagrams, up to maxReported.
func (a *Arrivals) grow(n int) {
	for len(a.ring) < min(n, maxReported) {
		old := a.ring
		a.ring = make([]arrival, 2*len(old))
		for _, e := range old {
			if e.got {
				a.ring[int(e.seq)%len(a.ring)] = e
			}
		}
	}
}

// Due returns when the next report is due. While datagrams are arriving, it returns a time within ReportEvery, so that
// Note rarely has to wake the reporting goroutine.
func (a *Arrivals) Due(now int64) (at int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case a.unreported > 0:
		at = a.dueAt
	case a.started && now-a.reportedAt < 2*ReportEvery:
		at = now + ReportEvery
	default:
		at = relay.Never
	}
	a.nextCheck = at
	return at
}

// NextReport returns the content of the next report. It repeats at least everything since the
// report before the last one, so that a single lost report loses no information.
func (a *Arrivals) NextReport(now int64, dst []wire.Arrival) (base, late uint16, list []wire.Arrival) {
	a.mu.Lock()
	defer a.mu.Unlock()
	base = a.firstSeq
	if n := a.newest - base; int(n) >= len(a.ring) {
		base = a.newest - uint16(len(a.ring)) + 1
	}
	list = dst[:0]
	for q := base; ; q++ {
		var r wire.Arrival
		if e := a.ring[int(q)%len(a.ring)]; e.got && e.seq == q {
			r = wire.Arrival{Got: true, At: e.at}
		}
		if list = append(list, r); q == a.newest {
			break
		}
	}
	old, repeatTime := 0, reportRepeatTime+a.repairWait(now)
	for old < a.reportCount && (now-a.reports[old].at >= repeatTime || a.reportCount == maxPastReports && old == 0) {
		a.firstSeq = a.reports[old].end
		old++
	}
	a.reportCount = copy(a.reports[:], a.reports[old:a.reportCount])
	a.reports[a.reportCount] = pastReport{a.newest + 1, now}
	a.reportCount++
	a.unreported, a.reportedAt = 0, now
	return base, a.lateCount, list
}
