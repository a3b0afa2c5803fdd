package load

import (
	"fmt"
	"time"

	"maille/bench/load/result"
)

// Limits for figures that can be trusted.
const (
	minIdle   = .05 // of the machine's processor time
	maxStolen = .02
	maxLate   = .01 // of pictures and audio packets
	// maxWait is how long received packets may wait. The kernel notes when they arrive, but their
	// buffers fill, and requests for missing packets come late.
	maxWait = 250 * time.Millisecond
)

// strain is what a process noticed about itself.
type strain struct {
	late, ticks int64         // pictures and audio packets
	wait        time.Duration // longest time between two reads of the sockets
	overflowed  int           // datagrams that found a full socket
}

// judge says why the figures of a process cannot be trusted.
func judge(m result.Machine, s strain) (tainted []string) {
	all := max(m.All.Seconds(), .01)
	idle, stolen := m.Idle.Seconds()/all, m.Stolen.Seconds()/all
	for _, c := range []struct {
		bad  bool
		text string
	}{
		{idle < minIdle, fmt.Sprintf("the machine was full, %.0f%% idle", 100*idle)},
		{stolen > maxStolen, fmt.Sprintf("other virtual machines took %.0f%% of the machine", 100*stolen)},
		{float64(s.late) > maxLate*float64(s.ticks), fmt.Sprintf("%d of %d pictures and audio packets were sent late", s.late, s.ticks)},
		{s.wait > maxWait, fmt.Sprintf("received packets waited for up to %s", s.wait.Round(time.Millisecond))},
		{s.overflowed > 0, fmt.Sprintf("%d packets found a full socket", s.overflowed)},
	} {
		if c.bad {
			tainted = append(tainted, c.text)
		}
	}
	return tainted
}
