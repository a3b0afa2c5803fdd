package load

import (
	"fmt"
	"time"

	"maille/bench/load/result"
)

// Thresholds beyond which a run is tainted, meaning that its results are unreliable.
const (
	minIdle   = .05 // fraction of the machine's CPU time
	maxStolen = .02
	maxLate   = .01 // fraction of video frames and audio packets
	// maxWait is the longest time that received packets may wait to be read. With longer waits, kernel timestamps still
	// keep the measured latency accurate, but socket buffers fill up and NACKs are sent late.
	maxWait = 250 * time.Millisecond
)

// overload holds the signs of overload that the load generator observed in itself.
type overload struct {
	late, ticks int64         // video frames and audio packets: sent late, and in total
	wait        time.Duration // longest interval between socket reads
	overflowed  int           // datagrams dropped because a socket buffer was full
}

// taintReasons returns the reasons, if any, why the results of this process are unreliable.
func taintReasons(m result.Machine, s overload) []string {
	return append(machineReasons(m), s.reasons()...)
}

// machineReasons describes what disturbed the machine as a whole.
func machineReasons(m result.Machine) (out []string) {
	all := max(m.All.Seconds(), .01)
	if idle := m.Idle.Seconds() / all; idle < minIdle {
		out = append(out, fmt.Sprintf("%s (%.0f%% idle)", result.MachineOverloaded, 100*idle))
	}
	if stolen := m.Stolen.Seconds() / all; stolen > maxStolen {
		out = append(out, fmt.Sprintf("other virtual machines took %.0f%% of the CPU time %s",
			100*stolen, result.StealTime))
	}
	return out
}

// reasons describes how the load generator fell behind.
func (s overload) reasons() (out []string) {
	if float64(s.late) > maxLate*float64(s.ticks) {
		out = append(out, fmt.Sprintf("%d of %d video frames and audio packets %s", s.late, s.ticks, result.SentLate))
	}
	if s.wait > maxWait {
		out = append(out, fmt.Sprintf("received packets waited up to %s %s",
			s.wait.Round(time.Millisecond), result.ReadLate))
	}
	if s.overflowed > 0 {
		out = append(out, fmt.Sprintf("%d packets were dropped because %s", s.overflowed, result.BufferFull))
	}
	return out
}
